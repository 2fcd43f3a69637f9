import { expect, it } from 'vitest';
import { Peer } from '../../src/transport/stream/peer.ts';

it('a peer that reconnects or restarts has no id clash', () => {
  const peer = new Peer('a');
  expect([...'xxxyz'].map((incarnation) => peer.recordIncarnation(incarnation, 0))).not.toContain(true);
  expect(peer.status(0).problem).toBeUndefined();
});

it('an id clash is reported once while it lasts, and again after a pause of 10 seconds', () => {
  const peer = new Peer('a');
  const times = [0, 1, 2, 9000, 18_000, 28_000];
  expect(times.filter((now, at) => peer.recordIncarnation(`${at % 2}`, now))).toEqual([2, 28_000]);
});
