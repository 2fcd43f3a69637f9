import { describe, expect, it } from 'vitest';
import { RECENT_BYTES } from '../../../src/replication/consensus/retention.js';
import { entries, Server, type Taken } from './script.js';

/** Which entries are in memory. */
function inMemory(server: Server): number[] {
  return server.state.log.entries.map(({ index }) => index);
}

const applied = (server: Server, index: number): Taken => server.command({ type: 'applied', index });

describe('the log in memory of a leader', () => {
  /** It has committed, stored and applied a large entry that only b has. */
  function leader(size: number): Server {
    const server = new Server('a').lead();
    applied(server, 1);
    server.command({ type: 'propose', id: 1, payloads: [new Uint8Array(size)] });
    server.stored();
    server.accept('b');
    applied(server, 2);
    return server;
  }

  it('keeps what a follower lacks', () => {
    expect(inMemory(leader(RECENT_BYTES))).toEqual([1, 2]);
  });

  it('loses what all have and have no use for, once that is much', () => {
    const server = leader(RECENT_BYTES);
    server.accept('c');
    expect(inMemory(server)).toEqual([]);
    expect(server.propose(1).sent('appendEntries', 'c')).toMatchObject([{ prevLogIndex: 2, entries: [{ index: 3 }] }]);
  });

  it('keeps what all have while that is little', () => {
    const server = leader(RECENT_BYTES / 2);
    server.accept('c');
    expect(inMemory(server)).toEqual([1, 2]);
  });

  it('keeps entries of older terms that its own disk is still writing: the journal does not have them yet', () => {
    const server = new Server('a', { log: [1], logMemoryBytes: 0, stalledWriteMs: 1000 });
    server.append('b', { entries: entries(1, 1) });
    server.passToWake();
    server.receive('c', { type: 'preVoteReply', term: 1, campaignTerm: 2, granted: true });
    server.receive('c', { type: 'requestVoteReply', term: 2, voteGranted: true });
    expect(server.state.role).toBe('leader');
    expect(inMemory(server)).toEqual([2, 3]);
  });
});

describe('the log in memory of a follower', () => {
  it('keeps what is not applied yet, and loses it then', () => {
    const server = new Server('a', { log: [1] });
    const large = { type: 'command', index: 2, term: 1, data: new Uint8Array(RECENT_BYTES) } as const;
    server.append('b', { entries: [large], leaderCommit: 1 });
    server.stored();
    server.append('b', { leaderCommit: 2 });
    expect(inMemory(server)).toEqual([1, 2]);
    applied(server, 1);
    expect(inMemory(server)).toEqual([]);
  });
});
