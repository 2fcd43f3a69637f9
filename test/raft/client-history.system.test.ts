import { describe, expect, it } from 'vitest';
import * as raft from '../../src/entries/raft.ts';
import { checkLinearizability, keyValueModel } from '../../src/entries/testing.ts';
import { isThorough, seedsFor } from '../support/budget.ts';
import { clientHistory } from './client-history.ts';

const seeds = seedsFor(3, 100);

function violations(options: { localReads?: boolean; forgetful?: boolean }): number {
  const fixedSeeds = Array.from({ length: 20 }, (_, i) => i + 1); // not every seed shows the bug
  const verdicts = fixedSeeds.map((seed) => {
    return checkLinearizability(clientHistory({ protocol: raft, seed, ...options }), keyValueModel()).verdict;
  });
  return verdicts.filter((verdict) => verdict === 'violation').length;
}

describe('the client history of a simulated replicated map', () => {
  it('is linearizable under crashes, partitions, delays, and membership and leader changes', () => {
    const outcomes = { ok: 0, failed: 0, unknown: 0 };
    for (const seed of seeds) {
      const history = clientHistory({ protocol: raft, seed });
      for (const { outcome } of history) outcomes[outcome]++;
      const { verdict } = checkLinearizability(history, keyValueModel());
      expect({ seed, verdict }).toEqual({ seed, verdict: 'ok' });
    }
    expect(outcomes.ok).toBeGreaterThan(100 * seeds.length);
    expect(outcomes.failed).toBeGreaterThan(seeds.length);
    expect(outcomes.unknown).toBeGreaterThan(seeds.length);
  });

  it.runIf(isThorough)('is not linearizable if servers answer reads from local state', () => {
    expect(violations({ localReads: true })).toBeGreaterThan(10);
  });

  it.runIf(isThorough)('is not linearizable if a retried write is applied twice', () => {
    expect(violations({ forgetful: true })).toBeGreaterThan(5);
  });
});
