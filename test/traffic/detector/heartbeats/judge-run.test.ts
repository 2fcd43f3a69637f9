import { expect, it } from 'vitest';
import { judgeRun } from '../../../../src/traffic/detector/heartbeats/peer.js';
import { runOf } from './any-message.js';

const [first, second, third] = [runOf(2, 1), runOf(2, 2), runOf(2, 3)];
const beat = (run: string, sequence = 0) => ({ type: 'beat', run, sequence }) as const;
const stopping = (run: string) => ({ type: 'stopping', run }) as const;
const known = (
  condition: 'awaited' | 'trusted' | 'suspected' | 'stopped',
  run: string | null,
  ...retired: string[]
) => ({
  condition,
  run,
  retired: retired.map((run) => ({ run, lastDue: 50 })),
});

it.each([
  ['the run that is known', known('trusted', second), beat(second), 'current'],
  ['the run that is known, and suspected', known('suspected', second), beat(second), 'current'],
  ['the first run of a peer', known('awaited', null), beat(second), 'begins'],
  ['what is no run', known('awaited', null), beat('seven'), 'badRuns'],
  ['a later run than one that is trusted', known('trusted', second), beat(third), 'begins'],
  ['an earlier run than one that is trusted', known('trusted', second), beat(first), 'older'],
  ['an earlier run than one that is suspected', known('suspected', second), beat(first), 'begins'],
  ['a run that another one took the place of', known('trusted', second, first), beat(first, 51), 'retired'],
  [
    'the same, when that one is suspected and this one was due long before',
    known('suspected', second, first),
    beat(first, 50),
    'retired',
  ],
  ['the same, when it was sent long after', known('suspected', second, first), beat(first, 51), 'begins'],
  ['the same, when it only says that it stops', known('suspected', second, first), stopping(first), 'retired'],
  ['a run that said it stops, and is overtaken by that', known('stopped', second, second), beat(second, 50), 'stale'],
  ['a run that said it stops, and beats on long after', known('stopped', second, second), beat(second, 51), 'begins'],
] as const)('judges %s', (_, peer, message, verdict) => {
  expect(judgeRun(peer, message)).toBe(verdict);
});
