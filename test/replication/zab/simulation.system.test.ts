import { describe, expect, it } from 'vitest';
import { checkLinearizability, keyValueModel } from '../../../src/entries/testing.ts';
import * as zab from '../../../src/entries/zab.ts';
import { hasDefaultSeeds } from '../../host/seeds.ts';
import { clientHistory } from '../../raft/client-history.ts';
import { runScenario, type RunResult } from '../../raft/raft-simulation.ts';
import { seedsFor } from '../../support/budget.ts';
import { zabRunOf } from './scenario.ts';

const seeds = seedsFor(6, 400);

function runSeed(seed: number): RunResult {
  return runScenario(...zabRunOf({ seed }));
}

describe('Zab in simulation', () => {
  it(`keeps every invariant, primary order among them, and recovers, for ${seeds.length} seeds`, () => {
    const runs = seeds.map(runSeed);
    if (!hasDefaultSeeds) return;
    // The faults must have left something to check: a cluster that is always down violates nothing.
    const least = {
      elections: 3,
      committed: 40,
      installed: 0.25,
      changes: 0.5,
      transfers: 0.4,
      recoverable: 0.8,
      updates: 10,
      overloads: 0.1,
    };
    for (const [name, mean] of Object.entries(least)) {
      const total = runs.reduce((sum, run) => sum + Number(run[name as keyof RunResult]), 0);
      expect(total, name).toBeGreaterThan(mean * seeds.length);
    }
  });

  it('produces the same trace for the same seed, and a different trace for another', () => {
    expect(runSeed(7).trace).toBe(runSeed(7).trace);
    expect(runSeed(7).trace).not.toBe(runSeed(8).trace);
  });

  it('is linearizable under crashes, partitions, delays, and membership and leader changes', () => {
    const few = seedsFor(2, 60);
    const outcomes = { ok: 0, failed: 0, unknown: 0 };
    for (const seed of few) {
      const history = clientHistory({ protocol: zab, seed });
      for (const { outcome } of history) outcomes[outcome]++;
      expect(checkLinearizability(history, keyValueModel()).verdict, `seed ${seed}`).toBe('ok');
    }
    expect(outcomes.ok).toBeGreaterThan(100 * few.length);
    expect(Math.min(outcomes.failed, outcomes.unknown)).toBeGreaterThan(few.length);
  });
});
