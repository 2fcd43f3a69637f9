import { expect, it } from 'vitest';
import { applyForcedPromotion } from '../../../src/services/primary-backup/forced-promotion.ts';
import { Cluster } from './script.ts';

it.each([
  ['an earlier', -1, 2],
  ['the same', 0, 2],
  ['a later', 1, undefined],
])('a forced promotion in %s epoch discards only commits made before the promotion', (_, offset, notedCommit) => {
  const cluster = Cluster.withPrimary('ab');
  const state = cluster.state('b');
  state.notedCommit = 2;
  state.store.record = { ...cluster.record, forced: cluster.record.epoch + offset };
  applyForcedPromotion(state);
  expect(state.notedCommit).toBe(notedCommit);
});
