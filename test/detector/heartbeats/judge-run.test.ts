import { expect, it } from 'vitest';
import { classifyIncarnation } from '../../../src/detector/heartbeats/peer.ts';
import { runOf } from './any-message.ts';

const [first, second, third] = [runOf(2, 1), runOf(2, 2), runOf(2, 3)];
const beat = (run: string, sequence = 0) => ({ type: 'beat', run, sequence }) as const;
const stopping = (run: string) => ({ type: 'stopping', run }) as const;
const peerState = (
  condition: 'awaited' | 'trusted' | 'suspected' | 'stopped',
  run: string | null,
  ...retired: string[]
) => ({
  condition,
  run,
  retired: retired.map((run) => ({ run, lastDue: 50 })),
});

it.each([
  ['the current incarnation while trusted', peerState('trusted', second), beat(second), 'current'],
  ['the current incarnation while suspected', peerState('suspected', second), beat(second), 'current'],
  ["a peer's first incarnation", peerState('awaited', null), beat(second), 'begins'],
  ['an invalid gpid', peerState('awaited', null), beat('seven'), 'badRuns'],
  ['an incarnation newer than the trusted incarnation', peerState('trusted', second), beat(third), 'begins'],
  ['an incarnation older than the trusted incarnation', peerState('trusted', second), beat(first), 'older'],
  ['an incarnation older than the suspected incarnation', peerState('suspected', second), beat(first), 'begins'],
  ['a superseded incarnation', peerState('trusted', second, first), beat(first, 51), 'retired'],
  [
    "a superseded incarnation's old heartbeat while its successor is suspected",
    peerState('suspected', second, first),
    beat(first, 50),
    'retired',
  ],
  [
    "a superseded incarnation's much later heartbeat while its successor is suspected",
    peerState('suspected', second, first),
    beat(first, 51),
    'begins',
  ],
  [
    "a superseded incarnation's stop message while its successor is suspected",
    peerState('suspected', second, first),
    stopping(first),
    'retired',
  ],
  [
    "a heartbeat that was overtaken by its sender's stop message",
    peerState('stopped', second, second),
    beat(second, 50),
    'stale',
  ],
  [
    "a heartbeat sent long after its sender's stop message",
    peerState('stopped', second, second),
    beat(second, 51),
    'begins',
  ],
] as const)('classifies %s', (_, peer, message, verdict) => {
  expect(classifyIncarnation(peer, message)).toBe(verdict);
});
