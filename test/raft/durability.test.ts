import { describe, expect, it } from 'vitest';
import { initialState, replay, type RaftMessage } from '../../src/entries/raft.ts';
import { entries, entry, Server, type StepResult } from './script.ts';

describe('term and vote (figure 2: updated on stable storage before responding)', () => {
  const requestVote: RaftMessage = { type: 'requestVote', term: 4, lastLogIndex: 9, lastLogTerm: 3, transfer: false };

  it('are written as one record before a vote is sent', () => {
    const server = new Server('a', { log: [1] });
    const taken = server.receive('b', requestVote);
    expect(taken.writes).toEqual([{ type: 'hardState', term: 4, votedFor: 'b' }]);
    expect(taken.after('requestVoteReply')).toEqual([1]);
  });

  it('are written as one record before a candidate requests votes', () => {
    const server = new Server('a', { preVote: false });
    const taken = server.passToWake();
    expect(taken.writes).toEqual([{ type: 'hardState', term: 1, votedFor: 'a' }]);
    expect(taken.after('requestVote')).toEqual([1, 1]);
  });

  it('are durable before a refusal with the new term is sent', () => {
    const server = new Server('a', { log: [1, 2], term: 2 });
    const taken = server.receive('b', { ...requestVote, lastLogIndex: 1, lastLogTerm: 1 });
    expect(taken.sent('requestVoteReply')).toMatchObject([{ voteGranted: false, term: 4 }]);
    expect(taken.after('requestVoteReply')).toEqual([1]);
  });

  it('are written again before a vote is granted in an already stored term', () => {
    const server = new Server('a', { log: [1] });
    server.receive('b', { ...requestVote, lastLogIndex: 0, lastLogTerm: 0 });
    server.stored();
    const taken = server.receive('c', requestVote);
    expect(taken.sent('requestVoteReply')).toMatchObject([{ voteGranted: true, term: 4 }]);
    expect(taken.writes).toEqual([{ type: 'hardState', term: 4, votedFor: 'c' }]);
    expect(taken.after('requestVoteReply')).toEqual([2]);
  });

  it('are durable before replying to an append in a new term, even a heartbeat', () => {
    const server = new Server('a', { log: [1] });
    const taken = server.append('b', { term: 4, round: 1 });
    expect(taken.writes).toEqual([{ type: 'hardState', term: 4, votedFor: null }]);
    expect(taken.after('appendEntriesReply')).toEqual([1]);
  });

  it('delay outgoing messages only while their write is pending', () => {
    const server = new Server('a', { log: [1] });
    server.append('b', { term: 4 });
    expect(server.append('b', { round: 2 }).after('appendEntriesReply')).toEqual([1]);
    expect(server.receive('c', { ...requestVote, term: 3 }).after('requestVoteReply')).toEqual([1]);
    const preVote: RaftMessage = { ...requestVote, type: 'preVote' };
    expect(server.receive('c', preVote).after('preVoteReply')).toEqual([1]);
    server.stored(1);
    expect(server.append('b', { round: 3 }).after('appendEntriesReply')).toEqual([0]);
  });

  it('are written before the entries of their term', () => {
    const server = new Server('a', { log: [1] });
    const taken = server.append('b', { term: 4, entries: entries(1, 4) });
    expect(taken.writes).toEqual([{ type: 'hardState', term: 4, votedFor: null }, entry(2, 4)]);
  });

  it('are not written again when nothing changed', () => {
    const server = new Server('a', { log: [1] });
    server.append('b', { term: 4 });
    expect(server.append('b', { term: 4, round: 1 }).writes).toEqual([]);
  });

  it('are written with the vote cleared when a new term starts', () => {
    const server = new Server('a', { log: [1], term: 3, votedFor: 'b' });
    expect(server.append('c', { term: 4 }).writes).toEqual([{ type: 'hardState', term: 4, votedFor: null }]);
  });

  it('are unchanged by an append from a leader of the same term', () => {
    const server = new Server('a', { log: [1], term: 3, votedFor: 'b' });
    expect(server.append('b', { term: 3 }).writes).toEqual([]);
    expect(server.state.votedFor).toBe('b');
  });

  it('are restored from the last `hardState` record in the journal', () => {
    const options = { id: 'a' };
    const state = initialState(options);
    replay(state, { type: 'hardState', term: 3, votedFor: 'b' });
    replay(state, { type: 'hardState', term: 4, votedFor: null });
    expect(state).toMatchObject({ currentTerm: 4, votedFor: null });
  });

  it('are restored from a later journal entry if it has a higher term', () => {
    const options = { id: 'a' };
    const state = initialState(options);
    replay(state, { type: 'hardState', term: 3, votedFor: 'b' });
    replay(state, entry(1, 5));
    expect(state).toMatchObject({ currentTerm: 5, votedFor: null });
  });
});

describe('an acknowledgement', () => {
  it('is sent after the last acknowledged entry is written', () => {
    const server = new Server('a', { log: [1] });
    const taken = server.append('b', { entries: entries(1, 1, 1, 1) });
    expect(taken.after('appendEntriesReply')).toEqual([3]);
    expect(taken.sent('appendEntriesReply')).toMatchObject([{ success: true, matchIndex: 4 }]);
  });

  it('waits for the pending write when entries arrive a second time', () => {
    const server = new Server('a', { log: [1] });
    const append = { prevLogIndex: 1, prevLogTerm: 1, entries: entries(1, 1) };
    server.append('b', append);
    server.append('b', { entries: entries(2, 1) });
    const again = server.append('b', append);
    expect(again.writes).toEqual([]);
    expect(again.after('appendEntriesReply')).toEqual([1]);
  });

  it('is sent immediately if the entries are already durable', () => {
    const server = new Server('a', { log: [1] });
    const append = { prevLogIndex: 1, prevLogTerm: 1, entries: entries(1, 1) };
    server.append('b', append);
    server.stored();
    expect(server.append('b', append).after('appendEntriesReply')).toEqual([0]);
  });

  /** Delivers one single-entry append per index, all in one turn. */
  function appendAtOnce(server: Server, ...indexes: readonly number[]): StepResult {
    const append = (index: number): RaftMessage => ({
      type: 'appendEntries',
      term: 1,
      prevLogIndex: index - 1,
      prevLogTerm: 1,
      entries: [entry(index, 1)],
      leaderCommit: 0,
      round: 0,
    });
    return server.step(...indexes.map((index) => ({ type: 'message', from: 'b', message: append(index) }) as const));
  }

  it('is sent once for all appends received in one batch', () => {
    const taken = appendAtOnce(new Server('a', { log: [1] }), 2, 3, 4);
    expect(taken.sent('appendEntriesReply')).toMatchObject([{ matchIndex: 4 }]);
    expect(taken.after('appendEntriesReply')).toEqual([3]);
  });

  it('reports the highest index in a batch of appends, even if it did not arrive last', () => {
    const taken = appendAtOnce(new Server('a', { log: [1] }), 2, 3, 2);
    expect(taken.sent('appendEntriesReply')).toMatchObject([{ matchIndex: 3 }]);
  });

  it("reports the newer leader's match index when two leaders append in one batch", () => {
    const append = { type: 'appendEntries', prevLogIndex: 1, prevLogTerm: 1, leaderCommit: 0, round: 0 } as const;
    const taken = new Server('a', { log: [1] }).step(
      { type: 'message', from: 'b', message: { ...append, term: 1, entries: entries(1, 1, 1, 1) } },
      { type: 'message', from: 'c', message: { ...append, term: 2, entries: entries(1, 2) } },
    );
    expect(taken.sent('appendEntriesReply', 'c')).toMatchObject([{ success: true, matchIndex: 2 }]);
  });

  it('is not sent if a higher term arrives in the same batch', () => {
    const server = new Server('a', { log: [1], checkQuorum: false });
    const append = {
      type: 'appendEntries',
      term: 1,
      prevLogIndex: 1,
      prevLogTerm: 1,
      leaderCommit: 0,
      round: 0,
    } as const;
    const requestVote = { type: 'requestVote', term: 5, lastLogIndex: 9, lastLogTerm: 4, transfer: false } as const;
    const taken = server.step(
      { type: 'message', from: 'b', message: { ...append, entries: entries(1, 1) } },
      { type: 'message', from: 'c', message: requestVote },
    );
    expect(taken.messages.map(({ to, message }) => [to, message.type])).toEqual([['c', 'requestVoteReply']]);
  });
});

describe('a heartbeat', () => {
  it('is answered immediately with the durable index, excluding pending writes', () => {
    const server = new Server('a', { log: [1] });
    server.append('b', { entries: entries(1, 1, 1) });
    const taken = server.append('b', { round: 5 });
    expect(taken.sent('appendEntriesReply')).toMatchObject([{ success: true, matchIndex: 1, round: 5 }]);
    expect(taken.after('appendEntriesReply')).toEqual([0]);
    server.stored();
    expect(server.append('b', { round: 6 }).sent('appendEntriesReply')).toMatchObject([{ matchIndex: 3 }]);
  });

  it('is answered with a match index no higher than its `prevLogIndex`', () => {
    const server = new Server('a', { log: [1, 1, 1] });
    const taken = server.append('b', { prevLogIndex: 2, prevLogTerm: 1, round: 1 });
    expect(taken.sent('appendEntriesReply')).toMatchObject([{ success: true, matchIndex: 2 }]);
  });
});

describe('a late write confirmation (ABA)', () => {
  it('does not mark the replacement of an overwritten entry as durable', () => {
    const server = new Server('a', { log: [1] });
    server.append('b', { entries: entries(1, 1) }); // write 1: index 2 of term 1
    const replacing = server.append('c', { term: 3, prevLogIndex: 1, entries: entries(1, 3) }); // writes 2 and 3
    expect(replacing.after('appendEntriesReply')).toEqual([3]);
    server.stored(1);
    expect(server.state.storedIndex).toBe(1);
    expect(server.append('c', { round: 1 }).sent('appendEntriesReply')).toMatchObject([{ matchIndex: 1 }]);
    server.stored(2);
    expect(server.state.storedIndex).toBe(1);
    server.stored(3);
    expect(server.state.storedIndex).toBe(2);
  });

  it("does not mark a replaced entry as durable when only the batch's tail was replaced", () => {
    const server = new Server('a', { log: [1] });
    server.append('b', { entries: entries(1, 1, 1, 1) }); // writes 1 to 3: indexes 2 to 4
    server.append('c', { term: 3, prevLogIndex: 3, entries: entries(3, 3) }); // replaces index 4
    server.stored(3);
    expect(server.state.storedIndex).toBeLessThan(4);
    server.stored();
    expect(server.state.storedIndex).toBe(4);
  });

  it('`storedIndex` rolls back when a durable entry is replaced', () => {
    const server = new Server('a', { log: [1, 1, 1] });
    server.append('b', { term: 3, prevLogIndex: 1, entries: entries(1, 3) });
    expect(server.state.storedIndex).toBe(1);
  });

  it('changes nothing if it is a duplicate or out of date', () => {
    const server = new Server('a', { log: [1] });
    server.append('b', { entries: entries(1, 1) });
    server.stored();
    const before = structuredClone(server.state);
    server.stored(1);
    server.stored(0);
    expect(server.state).toEqual(before);
  });
});

describe('write numbers', () => {
  it('begin with 1 in each incarnation', () => {
    const server = new Server('a', { log: [1, 1, 1], term: 4, votedFor: 'a' });
    expect(server.append('b', { entries: entries(3, 4) }).after('appendEntriesReply')).toEqual([1]);
  });

  it('are never used twice, not even for the same index', () => {
    const server = new Server('a', { log: [1] });
    const first = server.append('b', { entries: entries(1, 1) });
    const second = server.append('b', { term: 2, prevLogIndex: 1, entries: entries(1, 2) });
    expect(first.after('appendEntriesReply')).toEqual([1]);
    expect(second.after('appendEntriesReply')).toEqual([3]); // write 2 stores the term
    expect(server.state.writeCount).toBe(3);
  });
});

describe('stalled disk detection', () => {
  /** Runs up to `count` heartbeats that the followers answer, without completing any write. */
  function runHeartbeats(server: Server, count: number): void {
    for (let beat = 0; beat < count && server.state.role === 'leader'; beat++) {
      server.pass(10);
      if (server.state.role === 'leader') for (const id of ['b', 'c']) server.accept(id, 0);
    }
  }

  it('a leader steps down when a write takes `stalledWriteMs`', () => {
    const server = new Server('a', { stalledWriteMs: 50 });
    server.elect();
    runHeartbeats(server, 4);
    expect(server.state.role).toBe('leader');
    runHeartbeats(server, 1);
    expect(server.state).toMatchObject({ role: 'follower', leader: null });
  });

  it('a leader with a stalled disk stops sending heartbeats', () => {
    const server = new Server('a', { stalledWriteMs: 50 });
    server.elect();
    server.now += 50;
    expect(server.step({ type: 'wake' }).messages).toEqual([]);
  });

  it('a server with a stalled disk does not campaign', () => {
    const server = new Server('a', { stalledWriteMs: 50 });
    server.elect();
    runHeartbeats(server, 5);
    for (let i = 0; i < 3; i++) expect(server.passToWake().messages).toEqual([]);
    expect(server.state).toMatchObject({ role: 'follower', currentTerm: 1 });
  });

  it('a server campaigns again once the stalled write completes', () => {
    const server = new Server('a', { stalledWriteMs: 50 });
    server.elect();
    runHeartbeats(server, 5);
    server.stored();
    expect(server.passToWake().sent('preVote')).toHaveLength(2);
  });

  it('a slow disk that completes each write in time is not stalled', () => {
    const server = new Server('a', { stalledWriteMs: 50 });
    server.elect();
    for (let i = 0; i < 10; i++) {
      runHeartbeats(server, 4);
      server.stored();
      server.propose(i);
    }
    expect(server.state.role).toBe('leader');
  });

  it('a disk with a long backlog is not stalled while it makes progress', () => {
    const server = new Server('a', { stalledWriteMs: 50 });
    server.elect();
    server.stored();
    const written = server.state.writeCount;
    for (let i = 1; i <= 10; i++) server.propose(i);
    for (let i = 1; i <= 9; i++) {
      runHeartbeats(server, 4);
      server.stored(written + i);
    }
    expect(server.state.role).toBe('leader');
    runHeartbeats(server, 4);
    expect(server.state.role).toBe('leader');
    runHeartbeats(server, 1);
    expect(server.state.role).toBe('follower');
  });

  it('idle time does not count towards `stalledWriteMs`', () => {
    const server = new Server('a', { stalledWriteMs: 50 });
    server.elect();
    server.stored();
    runHeartbeats(server, 20);
    server.propose(1);
    runHeartbeats(server, 4);
    expect(server.state.role).toBe('leader');
    runHeartbeats(server, 1);
    expect(server.state.role).toBe('follower');
  });

  it('the only voter keeps leading despite a stalled disk', () => {
    const server = new Server('a', { members: ['a'], learners: ['b'], stalledWriteMs: 50, maxUncommittedBytes: 150 });
    server.passToWake();
    server.stored();
    server.propose(1);
    for (let beat = 0; beat < 30; beat++) server.pass(10);
    expect(server.state.role).toBe('leader');
    // Pending entries still count towards the limit.
    expect(server.propose(2).outputsOf('refused')).toMatchObject([{ reason: 'overloaded' }]);
  });
});
