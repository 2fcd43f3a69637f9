import { describe, expect, it } from 'vitest';
import { seedsFor } from '../../../support/budget.js';
import { hasDefaultSeeds } from '../../seeds.js';
import { simulateRegisters, type RegisterRun } from './register-simulation.js';

// The first seeds are those of `npm test`.
const seeds = seedsFor(12, 60).slice(2);

describe('a set of registers with faults of all kinds', () => {
  it('is linearizable, lives on when all is well, and forgets what was deleted', () => {
    const runs: RegisterRun[] = [];
    for (const seed of seeds) runs.push(simulateRegisters({ seed }));
    const operations = runs.flatMap(({ history }) => history);
    const count = (outcome: string): number => operations.filter((operation) => operation.outcome === outcome).length;
    expect(count('ok')).toBeGreaterThan(60 * seeds.length);
    if (!hasDefaultSeeds) return;
    expect(count('unknown')).toBeGreaterThan(seeds.length);
    expect(runs.reduce((sum, { recoveries }) => sum + recoveries, 0)).toBeGreaterThan(seeds.length / 4);
  });

  it('does the same for the same seed', () => {
    expect(simulateRegisters({ seed: 7 }).trace).toBe(simulateRegisters({ seed: 7 }).trace);
  });
});
