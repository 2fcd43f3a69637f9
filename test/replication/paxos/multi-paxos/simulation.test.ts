import { describe, expect, it } from 'vitest';
import * as paxos from '../../../../src/entries/paxos/core.js';
import { budget } from '../../../budget.js';
import { Seen } from './cluster.js';
import { simulateMultiPaxos } from './simulation.js';

const SEEDS = budget(15, 60);

describe('a cluster of Multi-Paxos', () => {
  it(`keeps every invariant, and recovers, for ${SEEDS} seeds`, () => {
    const seen = new Seen();
    for (let seed = 1; seed <= SEEDS; seed++) simulateMultiPaxos({ seed }, paxos, seen);
    expect(seen.elections).toBeGreaterThan(2.5 * SEEDS);
    expect(seen.chosen).toBeGreaterThan(50 * SEEDS);
    expect(seen.noops).toBeGreaterThan(0);
    expect(seen.reads).toBeGreaterThan(16 * SEEDS);
    expect(seen.changes).toBeGreaterThan(SEEDS / 2);
    expect(seen.snapshots).toBeGreaterThan(8 * SEEDS);
    expect(seen.installed).toBeGreaterThan(SEEDS / 6);
    expect(seen.recovered).toBeGreaterThan(SEEDS / 2);
  });
});
