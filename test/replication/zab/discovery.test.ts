import { describe, expect, it } from 'vitest';
import { entries } from '../../raft/script.ts';
import { FIVE, receivers, Server } from './script.ts';

type Options = ConstructorParameters<typeof Server>[1];

function elected(options?: Options): Server {
  const server = new Server('a', { log: [1, 1], ...options });
  server.settleOn('a');
  return server;
}

function prospective(options?: Options): Server {
  const server = new Server('a', { log: [1, 2, 2], ...options });
  server.prospect();
  server.stored();
  return server;
}

describe('an elected server', () => {
  it.each([
    [3, 5, 4],
    [5, 3, 4],
    [4, 3, 5],
  ])('proposes epoch 6 when it has promised %d and its followers have promised %d and %d', (term, second, third) => {
    const a = elected({ members: FIVE, term });
    expect(a.followerInfo('b', second).messages).toEqual([]);
    const done = a.followerInfo('c', third);
    expect(done.sent('leaderInfo', 'e')).toEqual([
      { type: 'leaderInfo', newEpoch: 6, isHandover: false, epoch: 1, index: 2 },
    ]);
  });

  it('persists the new epoch and its own vote before sending `leaderInfo`', () => {
    const done = elected().followerInfo('b', 1);
    expect(done.writes).toEqual([{ type: 'hardState', term: 2, votedFor: 'a' }]);
    expect(done.after('leaderInfo')).toEqual([1, 1]);
  });

  it('counts a follower once', () => {
    const a = elected({ members: FIVE });
    a.followerInfo('b', 1);
    a.followerInfo('b', 1);
    expect(a.state.role).toBe('elected');
  });

  it("ignores a learner's `followerInfo`, including its epoch", () => {
    const a = elected({ learners: ['x'] });
    expect(a.followerInfo('x', 9).messages).toEqual([]);
    expect(a.followerInfo('b', 1).sent('leaderInfo', 'b')).toMatchObject([{ newEpoch: 2 }]);
  });

  it('proposes no epoch beyond Number.MAX_SAFE_INTEGER', () => {
    const a = elected();
    expect(a.followerInfo('b', Number.MAX_SAFE_INTEGER).writes).toEqual([]);
    expect(a.state.currentTerm).toBe(1);
  });

  it('starts a new election round if no majority sends `followerInfo`', () => {
    expect(elected().timeOut().sent('notification', 'b')).toMatchObject([{ state: 'looking', round: 2 }]);
  });

  it('ignores a late `ackEpoch` for an epoch that it proposed earlier', () => {
    const a = prospective();
    a.settleOn('a');
    a.ackEpoch('b');
    expect(a.state.role).toBe('elected');
  });
});

describe('a server that receives `leaderInfo`', () => {
  it('persists a higher epoch, then replies with its last zxid', () => {
    const done = new Server('b', { log: [1, 2], term: 3 }).leaderInfo('a', 4, { index: 7 });
    expect(done.writes).toEqual([{ type: 'hardState', term: 4, votedFor: 'a' }]);
    expect(done.sent('ackEpoch', 'a')).toEqual([{ type: 'ackEpoch', newEpoch: 4, epoch: 2, index: 2 }]);
    expect(done.after('ackEpoch')).toEqual([1]);
  });

  it('persists a promise for its current epoch if it has not promised that epoch yet', () => {
    const done = new Server('b', { log: [1], term: 4 }).leaderInfo('a', 4);
    expect(done.writes).toEqual([{ type: 'hardState', term: 4, votedFor: 'a' }]);
  });

  it('acknowledges the same proposer again after a restart, without another write', () => {
    const done = new Server('b', { log: [1], term: 4, votedFor: 'a' }).leaderInfo('a', 4);
    expect(done.sent('ackEpoch', 'a')).toHaveLength(1);
    expect(done.writes).toEqual([]);
  });

  it.each([
    ['the same epoch to another server', 'c', 4],
    ['an earlier epoch to another server', 'c', 3],
    ['an earlier epoch to the same server', 'a', 3],
  ])('does not promise %s, and replies with its accepted epoch', (_, from, epoch) => {
    const b = new Server('b', { log: [1], term: 4, votedFor: 'a' });
    const done = b.leaderInfo(from, epoch);
    expect(done.messages).toMatchObject([{ to: from, message: { type: 'followerInfo', acceptedEpoch: 4 } }]);
    expect(b.state).toMatchObject({ currentTerm: 4, votedFor: 'a' });
  });

  it('sends no `ackEpoch` for an older epoch, even if it has made no promise in the current epoch', () => {
    expect(new Server('b', { log: [1], term: 4 }).leaderInfo('a', 3).sent('ackEpoch')).toEqual([]);
  });

  it('does not promise an epoch whose leader it knows', () => {
    const b = new Server('b', { log: [1], checkQuorum: false });
    b.append('c', { term: 4 });
    expect(b.leaderInfo('a', 4).sent('ackEpoch')).toEqual([]);
  });

  it('rejects further entries from the previous leader', () => {
    const b = new Server('b', { log: [1] });
    b.leaderInfo('a', 2);
    const done = b.append('c', { term: 1, entries: entries(1, 1) });
    expect(done.sent('appendEntriesReply')).toMatchObject([{ success: false, term: 2 }]);
    expect(b.terms).toEqual([1]);
  });

  it('restarts its election timer with a full timeout', () => {
    const b = new Server('b', { log: [1] });
    b.pass(99);
    b.leaderInfo('a', 2);
    expect(b.state.role).toBe('joining');
    expect(b.state.timers.election).toBeGreaterThanOrEqual(199);
  });

  it('promises nothing while it has a live leader, which may hold a lease', () => {
    const b = new Server('b', { log: [1], leaseReads: true });
    b.append('c');
    b.now += 99;
    expect(b.leaderInfo('a', 2)).toMatchObject({ writes: [], messages: [] });
  });

  it('promises nothing just after its start, since it may have granted a lease before', () => {
    expect(new Server('b', { log: [1], leaseReads: true }).leaderInfo('a', 2).messages).toEqual([]);
  });

  it('sends `ackEpoch` and steps down as leader if the message has `isHandover`', () => {
    const b = new Server('b', { log: [1] }).lead();
    expect(b.leaderInfo('a', 3, { isHandover: true }).sent('ackEpoch')).toHaveLength(1);
    expect(b.state).toMatchObject({ role: 'joining', peers: [], timers: { heartbeat: Infinity } });
  });

  it('does not reply while its member list is empty, since its journal may have been lost', () => {
    expect(new Server('b', { members: [] }).leaderInfo('a', 2).messages).toEqual([]);
  });

  it('ignores a proposer whose log ends before the index at which this server joined', () => {
    const b = new Server('b');
    b.append('c', { term: 3, leaderCommit: 9, entries: entries(0, 1) });
    b.now += 100;
    expect(b.leaderInfo('a', 4, { epoch: 3, index: 8 }).messages).toEqual([]);
    expect(b.leaderInfo('a', 4, { epoch: 3, index: 9 }).sent('ackEpoch')).toHaveLength(1);
  });

  it('does not restart its election timer if it was removed', () => {
    const b = new Server('b', { log: [1] });
    b.receive('c', { type: 'removed', term: 1, index: 5 });
    b.leaderInfo('a', 2);
    expect(b.machine.wakeAt).toBe(Infinity);
  });
});

describe('a prospective leader', () => {
  it('leads once a majority has promised, and appends NEWLEADER to its history', () => {
    const a = prospective({ members: FIVE });
    a.ackEpoch('b');
    a.ackEpoch('b');
    expect(a.state.role).toBe('prospective');
    expect(a.ackEpoch('c', { epoch: 1, index: 9 }).writes).toEqual([{ type: 'noop', index: 4, term: 3, data: null }]);
    expect(a.state.role).toBe('leader');
  });

  it('does not count `followerInfo` as a promise', () => {
    const a = prospective({ members: FIVE });
    a.ackEpoch('e');
    expect(a.state.role).toBe('prospective');
  });

  it.each([
    ['a follower with a longer history', 'b', { index: 4 }],
    ['a follower whose history has a later epoch', 'b', { epoch: 3, index: 2 }],
    ['the promise of an earlier epoch', 'b', { newEpoch: 2 }],
    ['the promise of a later epoch', 'b', { newEpoch: 9 }],
    ['the promise of a learner', 'x', {}],
  ])('does not count %s', (_, from, answer) => {
    const a = prospective({ learners: ['x'], term: 3 });
    a.ackEpoch(from, answer);
    expect(a.state.role).toBe('prospective');
    expect(a.state.votes).not.toHaveProperty('x');
  });

  it('becomes leader with a majority of promises, even if a minority has a newer history', () => {
    const a = prospective();
    a.ackEpoch('b', { index: 4 });
    a.ackEpoch('c');
    expect(a.state.role).toBe('leader');
  });

  it('gives up when a majority has a newer history', () => {
    const a = prospective();
    for (const id of ['b', 'c']) a.ackEpoch(id, { index: 4 });
    expect(a.state).toMatchObject({ role: 'follower', leader: null });
  });

  it('needs a majority of both voter sets in a joint configuration', () => {
    const a = prospective({ outgoing: ['a', 'd', 'e'] });
    for (const id of ['b', 'c']) a.ackEpoch(id);
    expect(a.state.role).toBe('prospective');
    a.ackEpoch('d');
    expect(a.state.role).toBe('leader');
  });

  it('resends `leaderInfo` to voters that have not replied', () => {
    const a = prospective({ members: FIVE });
    a.ackEpoch('c');
    expect(receivers(a.passToWake())).toEqual(['b', 'd', 'e']);
  });

  it('proposes a higher epoch and recounts if a late follower has promised a newer epoch', () => {
    const a = prospective({ members: FIVE });
    a.ackEpoch('b');
    expect(a.followerInfo('e', 8).sent('leaderInfo', 'b')).toMatchObject([{ newEpoch: 9 }]);
    a.ackEpoch('c');
    expect(a.state.role).toBe('prospective');
  });

  it('keeps its epoch when a follower reports the same epoch', () => {
    expect(prospective().followerInfo('b', 3).writes).toEqual([]);
  });

  it('refuses proposals', () => {
    expect(prospective().propose(1).outputsOf('refused')).toMatchObject([{ reason: 'notLeader' }]);
  });

  it('starts its epoch only once, despite later replies', () => {
    const a = prospective();
    a.ackEpoch('b');
    for (const id of ['b', 'c']) a.ackEpoch(id);
    a.followerInfo('c', 9);
    expect(a.terms).toEqual([1, 2, 2, 3]);
    expect(a.state.role).toBe('leader');
  });
});

describe('the successor in a leadership transfer', () => {
  it('proposes the next epoch with `isHandover`, skipping the election', () => {
    const b = new Server('b', { log: [1] });
    b.append('a');
    const proposed = [{ newEpoch: 2, isHandover: true }];
    expect(b.receive('a', { type: 'timeoutNow', term: 1 }).sent('leaderInfo', 'c')).toMatchObject(proposed);
    expect(b.passToWake().sent('leaderInfo', 'c')).toMatchObject(proposed);
  });

  it('does not take over until its log reaches the index at which it joined', () => {
    const b = new Server('b');
    b.append('a', { term: 3, leaderCommit: 9, entries: entries(0, 1) });
    expect(b.receive('a', { type: 'timeoutNow', term: 3 }).messages).toEqual([]);
  });
});
