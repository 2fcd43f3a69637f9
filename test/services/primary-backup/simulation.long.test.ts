import { describe, expect, it } from 'vitest';
import { hasDefaultSeeds } from '../../host/seeds.ts';
import { seedsFor } from '../../support/budget.ts';
import { scenarioOf } from './simulation-scenario.ts';
import { runScenario, type PrimaryBackupResult } from './simulation.ts';

const seeds = seedsFor(60, 600);

const runSeed = (seed: number): PrimaryBackupResult => runScenario(scenarioOf({ seed }));

describe('a primary and its backups in simulation', () => {
  it(`keep every invariant, and end up in sync, for ${seeds.length} seeds`, { timeout: 240_000 }, () => {
    const runs = seeds.map(runSeed);
    const mean = (name: keyof PrimaryBackupResult): number =>
      runs.reduce((sum, run) => sum + Number(run[name]), 0) / seeds.length;
    if (!hasDefaultSeeds) return;
    // Check that the runs made progress: a cluster that is always down violates no invariant.
    const least = {
      elections: 2,
      committed: 25,
      installed: 0.1,
      changes: 0.4,
      transfers: 0.2,
      updates: 2,
      recoverable: 0.8,
    };
    const own = { promotions: 0.5, hiddenWrites: 0.2, calls: 4, lost: 0.05, rewinds: 0 };
    for (const [name, value] of Object.entries({ ...least, ...own }))
      expect(mean(name as keyof PrimaryBackupResult), name).toBeGreaterThan(value);
  });
});
