import { describe, expect, it } from 'vitest';
import { RECENT_BYTES } from '../../src/host/consensus/retention.ts';
import { entries, Server, type StepResult } from './script.ts';

/** The indexes of the entries in memory. */
function inMemory(server: Server): number[] {
  return server.state.log.entries.map(({ index }) => index);
}

const applied = (server: Server, index: number): StepResult => server.command({ type: 'applied', index });

describe("a leader's in-memory log", () => {
  /** A leader that has committed, stored and applied a large entry, which `c` lacks. */
  function leader(size: number): Server {
    const server = new Server('a').lead();
    applied(server, 1);
    server.command({ type: 'propose', id: 1, payloads: [new Uint8Array(size)] });
    server.stored();
    server.accept('b');
    applied(server, 2);
    return server;
  }

  it('keeps entries that a follower lacks', () => {
    expect(inMemory(leader(RECENT_BYTES))).toEqual([1, 2]);
  });

  it('evicts fully replicated, applied entries once they exceed RECENT_BYTES', () => {
    const server = leader(RECENT_BYTES);
    server.accept('c');
    expect(inMemory(server)).toEqual([]);
    expect(server.propose(1).sent('appendEntries', 'c')).toMatchObject([{ prevLogIndex: 2, entries: [{ index: 3 }] }]);
  });

  it('keeps fully replicated entries below RECENT_BYTES', () => {
    const server = leader(RECENT_BYTES / 2);
    server.accept('c');
    expect(inMemory(server)).toEqual([1, 2]);
  });

  it('keeps entries of older terms until they are written to the journal', () => {
    const server = new Server('a', { log: [1], logMemoryBytes: 0, stalledWriteMs: 1000 });
    server.append('b', { entries: entries(1, 1) });
    server.passToWake();
    server.receive('c', { type: 'preVoteReply', term: 1, campaignTerm: 2, granted: true });
    server.receive('c', { type: 'requestVoteReply', term: 2, voteGranted: true });
    expect(server.state.role).toBe('leader');
    expect(inMemory(server)).toEqual([2, 3]);
  });
});

describe("a follower's in-memory log", () => {
  it('keeps entries until they are handed to the state machine', () => {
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
