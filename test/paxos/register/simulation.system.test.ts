import { describe, expect, it } from 'vitest';
import { hasDefaultSeeds } from '../../host/seeds.ts';
import { seedsFor } from '../../support/budget.ts';
import { simulateRegisters, type RegisterRun } from './register-simulation.ts';

// Skips the first two seeds, which `npm test` covers.
const seeds = seedsFor(12, 60).slice(2);

describe('register simulation with all kinds of faults', () => {
  it('is linearizable, makes progress after healing and garbage-collects deleted registers', () => {
    const runs: RegisterRun[] = [];
    for (const seed of seeds) runs.push(simulateRegisters({ seed }));
    const operations = runs.flatMap(({ history }) => history);
    const count = (outcome: string): number => operations.filter((operation) => operation.outcome === outcome).length;
    expect(count('ok')).toBeGreaterThan(60 * seeds.length);
    if (!hasDefaultSeeds) return;
    expect(count('unknown')).toBeGreaterThan(seeds.length);
    expect(runs.reduce((sum, { recoveries }) => sum + recoveries, 0)).toBeGreaterThan(seeds.length / 4);
  });

  it('is deterministic for a given seed', () => {
    expect(simulateRegisters({ seed: 7 }).trace).toBe(simulateRegisters({ seed: 7 }).trace);
  });
});
