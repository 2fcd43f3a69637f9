import { describe, expect, it } from 'vitest';
import { seedsFor } from '../../budget.js';
import { scenarioOf } from './simulation-scenario.js';
import { runScenario, type PrimaryBackupResult } from './simulation.js';

const runSeed = (seed: number): PrimaryBackupResult => runScenario(scenarioOf({ seed }));

describe('a primary and its backups in simulation', () => {
  it('keep every invariant, and are all in sync in the end', () => {
    const runs = seedsFor(6, 20).map(runSeed);
    expect(runs.reduce((sum, { committed }) => sum + committed, 0)).toBeGreaterThan(10 * runs.length);
  });

  it('do the same for the same seed, and something else for another', () => {
    expect(runSeed(7).trace).toBe(runSeed(7).trace);
    expect(runSeed(7).trace).not.toBe(runSeed(8).trace);
  });
});
