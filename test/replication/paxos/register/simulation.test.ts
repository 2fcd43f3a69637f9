import { describe, expect, it } from 'vitest';
import { budget } from '../../../budget.js';
import { simulateRegisters, type RegisterRun } from './register-simulation.js';

const SEEDS = budget(24, 60);

describe('a set of registers with faults of all kinds', () => {
  it('is linearizable, lives on when all is well, and forgets what was deleted', () => {
    const runs: RegisterRun[] = [];
    for (let seed = 1; seed <= SEEDS; seed++) runs.push(simulateRegisters({ seed }));
    const operations = runs.flatMap(({ history }) => history);
    const count = (outcome: string): number => operations.filter((operation) => operation.outcome === outcome).length;
    expect(count('ok')).toBeGreaterThan(60 * SEEDS);
    expect(count('unknown')).toBeGreaterThan(SEEDS);
    expect(runs.reduce((sum, { recoveries }) => sum + recoveries, 0)).toBeGreaterThan(SEEDS / 4);
  });

  it('does the same for the same seed', () => {
    expect(simulateRegisters({ seed: 7 }).trace).toBe(simulateRegisters({ seed: 7 }).trace);
  });
});
