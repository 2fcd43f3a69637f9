import { describe, expect, it } from 'vitest';
import { Server, type Message, type ServerOptions } from './script.ts';

/** The accounted size of an entry with a one-byte payload. */
const ENTRY_BYTES = 65;

/** A leader whose followers are caught up, so appends are pipelined. */
function syncedLeader(options: ServerOptions = {}): Server {
  return new Server('a', options).lead();
}

function peer(server: Server, id: string) {
  return server.state.peers.find((other) => other.id === id)!;
}

function indexes(appends: readonly Message<'appendEntries'>[]): number[][] {
  return appends.map(({ entries }) => entries.map(({ index }) => index));
}

describe('flow control (`maxInflightBytes`)', () => {
  it('pauses appends at the limit, and resumes on an acknowledgement', () => {
    const server = syncedLeader({ maxInflightBytes: 2 * ENTRY_BYTES });
    expect(indexes(server.propose(1).sent('appendEntries', 'b'))).toEqual([[2]]);
    expect(indexes(server.propose(1).sent('appendEntries', 'b'))).toEqual([[3]]);
    expect(server.propose(1).sent('appendEntries', 'b')).toEqual([]);
    expect(indexes(server.accept('b', 2).sent('appendEntries', 'b'))).toEqual([[4]]);
  });

  it('sends a single append that exceeds the limit', () => {
    const server = syncedLeader({ maxInflightBytes: 1 });
    const payloads = [new Uint8Array(1000)];
    expect(server.command({ type: 'propose', id: 1, payloads }).sent('appendEntries', 'b')).toHaveLength(1);
    expect(server.propose(1).sent('appendEntries', 'b')).toEqual([]);
    expect(indexes(server.accept('b', 2).sent('appendEntries', 'b'))).toEqual([[3]]);
  });

  it('limits each follower independently', () => {
    const server = syncedLeader({ maxInflightBytes: ENTRY_BYTES });
    server.propose(1);
    server.accept('c', 2);
    const taken = server.propose(1);
    expect(taken.sent('appendEntries', 'b')).toEqual([]);
    expect(indexes(taken.sent('appendEntries', 'c'))).toEqual([[3]]);
  });

  it('still sends heartbeats at the limit', () => {
    const server = syncedLeader({ maxInflightBytes: 1 });
    server.propose(1);
    expect(server.passToWake().sent('appendEntries', 'b')).toMatchObject([{ entries: [], round: 1 }]);
  });

  it('does not count heartbeats towards the limit', () => {
    const server = syncedLeader({ maxInflightBytes: 1 });
    for (let i = 0; i < 3; i++) server.passToWake();
    expect(server.propose(1).sent('appendEntries', 'b')).toHaveLength(1);
  });

  it('releases the bytes of all appends that one reply covers', () => {
    const server = syncedLeader({ maxInflightBytes: 3 * ENTRY_BYTES });
    for (let i = 0; i < 4; i++) server.propose(1);
    expect(peer(server, 'b').inflightBytes).toEqual([ENTRY_BYTES, ENTRY_BYTES, ENTRY_BYTES]);
    expect(indexes(server.accept('b', 4).sent('appendEntries', 'b'))).toEqual([[5]]);
    expect(peer(server, 'b')).toMatchObject({ inflight: [5], inflightBytes: [ENTRY_BYTES] });
  });

  it('resets the in-flight bytes when the follower rejects an append', () => {
    const server = syncedLeader({ maxInflightBytes: ENTRY_BYTES, ordered: true });
    server.propose(1);
    const refusal = { success: false, prevLogIndex: 2, conflictTerm: 0, conflictIndex: 2, round: 0 } as const;
    const taken = server.receive('b', { type: 'appendEntriesReply', term: 1, ...refusal });
    expect(indexes(taken.sent('appendEntries', 'b'))).toEqual([[2]]);
    expect(peer(server, 'b').inflightBytes).toEqual([ENTRY_BYTES]);
  });

  it('also limits the number of appends to `maxInflightAppends`', () => {
    const server = syncedLeader({ maxInflightAppends: 2 });
    for (let i = 0; i < 5; i++) server.propose(1);
    expect(peer(server, 'b').inflight).toEqual([2, 3]);
  });

  it('defaults to 8 MiB', () => {
    expect(defaultLimit()).toBe(8 * 1024 * 1024);
  });
});

/** Measures the in-flight bytes at which a leader with the default limit stops sending. */
function defaultLimit(): number {
  const server = syncedLeader({ maxAppendBytes: 2 ** 20, maxInflightAppends: 1000, maxUncommittedBytes: 2 ** 30 });
  const payloads = [new Uint8Array(2 ** 20 - 64)];
  for (let i = 0; i < 20; i++) server.command({ type: 'propose', id: i, payloads });
  return peer(server, 'b').inflightBytes.reduce((sum, bytes) => sum + bytes, 0);
}
