import { describe, expect, it } from 'vitest';
import { Server, type Message, type StepResult } from './script.ts';

/** A leader with two entries in flight to each of its caught-up followers. */
function leader(): Server {
  const server = new Server('a').lead();
  server.propose(1);
  server.propose(1);
  return server;
}

function unreachable(server: Server, peer = 'b'): StepResult {
  return server.command({ type: 'unreachable', peer });
}

function indexes(appends: readonly Message<'appendEntries'>[]): number[][] {
  return appends.map(({ entries }) => entries.map(({ index }) => index));
}

describe('a follower that cannot be reached', () => {
  it('is probed from its match index, since in-flight entries may be lost', () => {
    const server = leader();
    expect(indexes(unreachable(server).sent('appendEntries', 'b'))).toEqual([[2, 3]]);
    expect(server.state.peers[0]).toMatchObject({ flow: 'probe', nextIndex: 2, inflight: [3] });
  });

  it('is not probed again on each `unreachable` command, which would cause a busy loop', () => {
    const server = leader();
    unreachable(server);
    for (let i = 0; i < 3; i++) expect(unreachable(server).messages).toEqual([]);
  });

  it('returns to normal replication once it replies', () => {
    const server = leader();
    unreachable(server);
    server.accept('b', 3);
    expect(server.state.peers[0]).toMatchObject({ flow: 'replicate', nextIndex: 4 });
  });

  it('does not affect replication to other followers', () => {
    const server = leader();
    unreachable(server);
    expect(server.state.peers[1]).toMatchObject({ id: 'c', flow: 'replicate', inflight: [2, 3] });
  });

  it('`unreachable` is ignored for an unknown peer, and on a non-leader', () => {
    const server = leader();
    expect(unreachable(server, 'x').messages).toEqual([]);
    expect(unreachable(new Server('a', { log: [1] })).messages).toEqual([]);
  });
});

describe('a lost snapshot chunk', () => {
  /** A leader that has sent `b` the first chunk of a snapshot. */
  function sending(): Server {
    const server = new Server('a', { log: [1, 1], committed: 2 });
    server.command({ type: 'snapshot', index: 2 });
    server.command({ type: 'compacted', index: 2, firstIndex: 3 });
    server.elect();
    server.stored();
    server.accept('c', 3);
    const refusal = { success: false, prevLogIndex: 2, conflictTerm: 0, conflictIndex: 1, round: 0 } as const;
    const term = server.state.currentTerm;
    const asked = server.receive('b', { type: 'appendEntriesReply', term, ...refusal });
    expect(asked.outputsOf('readSnapshot')).toHaveLength(1);
    const piece = { to: 'b', index: 2, offset: 0, data: Uint8Array.of(1), done: false };
    expect(server.command({ type: 'snapshotRead', ...piece }).sent('installSnapshot', 'b')).toHaveLength(1);
    return server;
  }

  it('is sent again at the next heartbeat, not a whole election timeout later', () => {
    const server = sending();
    expect(server.pass(10).outputsOf('readSnapshot')).toEqual([]);
    expect(server.command({ type: 'snapshotFailed', peer: 'b' }).outputsOf('readSnapshot')).toEqual([]);
    expect(server.pass(10).outputsOf('readSnapshot')).toMatchObject([{ to: 'b', offset: 0 }]);
  });

  it('is also resent after an `unreachable` command for its receiver', () => {
    const server = sending();
    expect(unreachable(server).messages).toEqual([]);
    expect(server.pass(10).outputsOf('readSnapshot')).toMatchObject([{ to: 'b', index: 2, offset: 0 }]);
  });

  it('is not read again while a read is pending', () => {
    const server = sending();
    server.command({ type: 'snapshotFailed', peer: 'b' });
    server.pass(10);
    server.command({ type: 'snapshotFailed', peer: 'b' });
    expect(server.pass(10).outputsOf('readSnapshot')).toEqual([]);
  });

  it('`snapshotFailed` is ignored for a peer that is not receiving a snapshot', () => {
    const server = sending();
    for (const peer of ['c', 'x']) expect(server.command({ type: 'snapshotFailed', peer }).outputs).toEqual([]);
    expect(server.state.peers[1]).toMatchObject({ id: 'c', flow: 'replicate' });
  });
});

describe('the forgetLeader command', () => {
  const log = { lastLogIndex: 1, lastLogTerm: 1 };

  /** A follower that has just received a heartbeat from its leader, `a`. */
  function follower(): Server {
    const server = new Server('b', { log: [1] });
    server.append('a', { round: 1 });
    return server;
  }

  it('emits `role` with no leader', () => {
    const taken = follower().command({ type: 'forgetLeader' });
    expect(taken.outputs).toEqual([{ type: 'role', role: 'follower', term: 1, leader: null }]);
  });

  it('lets the follower grant votes and pre-votes immediately', () => {
    const server = follower();
    server.command({ type: 'forgetLeader' });
    const asked = server.receive('c', { type: 'preVote', term: 2, ...log });
    expect(asked.sent('preVoteReply')).toMatchObject([{ granted: true }]);
    const voted = server.receive('c', { type: 'requestVote', term: 2, ...log, transfer: false });
    expect(voted.sent('requestVoteReply')).toMatchObject([{ voteGranted: true }]);
  });

  it('leaves the election timer unchanged', () => {
    const server = follower();
    const { election } = server.state.timers;
    expect(server.command({ type: 'forgetLeader' }).messages).toEqual([]);
    expect(server.state.timers.election).toBe(election);
  });

  it("keeps the follower's vote and term", () => {
    const server = new Server('b', { log: [1], term: 3, votedFor: 'a' });
    server.append('a');
    server.command({ type: 'forgetLeader' });
    expect(server.state).toMatchObject({ currentTerm: 3, votedFor: 'a' });
  });

  it('refuses reads that were waiting for that leader', () => {
    const server = follower();
    server.command({ type: 'read', id: 1 });
    expect(server.command({ type: 'forgetLeader' }).outputsOf('refused')).toMatchObject([{ id: 1, leader: null }]);
  });

  it("is undone by the leader's next append", () => {
    const server = follower();
    server.command({ type: 'forgetLeader' });
    server.append('a', { round: 2 });
    expect(server.state).toMatchObject({ leader: 'a', leaderContact: server.now });
  });

  it('is ignored by a leader', () => {
    const server = new Server('a').lead();
    server.command({ type: 'forgetLeader' });
    expect(server.state).toMatchObject({ role: 'leader', leader: 'a' });
  });
});
