import { describe, expect, it } from 'vitest';
import * as paxos from '../../../src/entries/paxos/core.ts';
import { hasDefaultSeeds } from '../../host/seeds.ts';
import { seedsFor } from '../../support/budget.ts';
import { MultiPaxosStats } from './cluster.ts';
import { simulateMultiPaxos } from './simulation.ts';

// Skips the first two seeds, which `npm test` covers.
const seeds = seedsFor(12, 60).slice(2);

describe('Multi-Paxos simulation', () => {
  it(`keeps every invariant, and recovers, for ${seeds.length} seeds`, () => {
    const seen = new MultiPaxosStats();
    for (const seed of seeds) simulateMultiPaxos({ seed }, paxos, seen);
    if (!hasDefaultSeeds) return;
    expect(seen.elections).toBeGreaterThan(2.5 * seeds.length);
    expect(seen.chosen).toBeGreaterThan(50 * seeds.length);
    expect(seen.noops).toBeGreaterThan(0);
    expect(seen.reads).toBeGreaterThan(16 * seeds.length);
    expect(seen.changes).toBeGreaterThan(seeds.length / 2);
    expect(seen.snapshots).toBeGreaterThan(8 * seeds.length);
    expect(seen.installed).toBeGreaterThan(seeds.length / 6);
    expect(seen.recovered).toBeGreaterThan(seeds.length / 2);
  });
});
