import { expect, it } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { findPrimary, type KnownServer } from '../../../src/services/replicas/primary.ts';

const SLOW = new QuorateError('timeout', 'no answer');

function writable(name: string, timeline: number, failure: Error): KnownServer {
  const sample = {
    isWritable: true,
    writer: String(timeline),
    timeline,
    position: [],
    history: [],
    serverTimeMs: 0,
    sentAt: 0,
    answeredAt: 0,
  };
  return { name, isReplicaOnly: false, sample, failure, steadySince: 0, writableSince: 0 };
}

it('the router does not fall back to a slow former primary when the new primary fails', () => {
  const servers = [writable('old', 1, SLOW), writable('new', 2, new Error('down'))];
  expect(findPrimary(servers)).toEqual(expect.stringContaining('no reachable server takes writes'));
});

it('when all servers time out, the server on the newest timeline is the primary', () => {
  const servers = [writable('a', 1, SLOW), writable('b', 3, SLOW), writable('c', 2, SLOW)];
  expect(findPrimary(servers)).toBe(servers[1]);
});
