import { expect, it } from 'vitest';
import * as paxos from '../../../src/entries/paxos/core.ts';
import { seedsFor } from '../../support/budget.ts';
import { MultiPaxosStats } from './cluster.ts';
import { simulateMultiPaxos } from './simulation.ts';

it.each(seedsFor(2, 2))('a cluster of Multi-Paxos keeps every invariant, and recovers: seed %i', (seed) => {
  expect(() => simulateMultiPaxos({ seed }, paxos, new MultiPaxosStats())).not.toThrow();
});

it('a follower still gets a snapshot that is reported before its entries are marked as applied', () => {
  expect(() => simulateMultiPaxos({ seed: 58_989_019 })).not.toThrow();
});

it('a voter is elected although several removed members keep campaigning', () => {
  expect(() => simulateMultiPaxos({ seed: 58_989_203 })).not.toThrow();
});
