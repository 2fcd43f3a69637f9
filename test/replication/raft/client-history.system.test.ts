import { describe, expect, it } from 'vitest';
import { checkLinearizability, keyValueModel } from '../../../src/entries/testing.js';
import { isThorough, seedsFor } from '../../support/budget.js';
import { clientHistory } from './client-history.js';
import * as raft from '../../../src/entries/raft.js';

const seeds = seedsFor(3, 100);

function violations(options: { localReads?: boolean; forgetful?: boolean }): number {
  const fixedSeeds = Array.from({ length: 20 }, (_, i) => i + 1); // not every seed shows the bug
  const verdicts = fixedSeeds.map((seed) => {
    return checkLinearizability(clientHistory({ protocol: raft, seed, ...options }), keyValueModel()).verdict;
  });
  return verdicts.filter((verdict) => verdict === 'violation').length;
}

describe('what clients of a simulated replicated map see', () => {
  it('is linearizable, whatever crashes, is cut off or slow, and whoever is a member or leads', () => {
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

  it.runIf(isThorough)('is not where servers answer reads from what they have themselves', () => {
    expect(violations({ localReads: true })).toBeGreaterThan(10);
  });

  it.runIf(isThorough)('is not where a write that was repeated is applied again', () => {
    expect(violations({ forgetful: true })).toBeGreaterThan(5);
  });
});
