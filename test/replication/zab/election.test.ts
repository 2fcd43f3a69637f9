import { describe, expect, it } from 'vitest';
import { initialState } from '../../../src/entries/zab.ts';
import { entries } from '../../raft/script.ts';
import { Ensemble, FIVE, receivers, Server } from './script.ts';

function looking(...[id, options]: ConstructorParameters<typeof Server>): Server {
  const server = new Server(id, { log: [1, 1], ...options });
  server.timeOut();
  return server;
}

function joining(leader: string): Server {
  const server = new Server('a', { log: [1, 1] });
  server.settleOn(leader);
  return server;
}

describe('a server whose election timeout fires', () => {
  it('raises its round, votes for itself, notifies all voters, and stores nothing', () => {
    const done = new Server('a', { log: [1, 2, 2], term: 7, learners: ['x'] }).timeOut();
    const vote = { type: 'notification', round: 1, state: 'looking', leader: 'a', epoch: 2, index: 3 };
    expect(done.sent('notification')).toEqual([vote, vote]);
    expect(receivers(done)).toEqual(['b', 'c']);
    expect(done.writes).toEqual([]);
  });

  it('repeats its vote after a heartbeat interval, and not before', () => {
    const a = looking('a');
    expect(a.machine.wakeAt).toBe(a.now + 10);
    expect(receivers(a.pass(9))).toEqual([]);
    expect(receivers(a.passToWake())).toEqual(['b', 'c']);
  });

  it('starts the next round with a vote for itself if a round is undecided', () => {
    const a = looking('a', { members: FIVE });
    a.vote('e', 'e');
    expect(a.timeOut().sent('notification', 'b')).toMatchObject([{ round: 2, leader: 'a' }]);
  });

  it('does not raise its round beyond Number.MAX_SAFE_INTEGER', () => {
    const a = looking('a');
    a.vote('b', 'a', { round: Number.MAX_SAFE_INTEGER });
    expect(a.timeOut().sent('notification', 'b')).toMatchObject([{ round: Number.MAX_SAFE_INTEGER }]);
  });

  it('leads at once if it is the only voter', () => {
    expect(looking('a', { members: ['a'] }).state).toMatchObject({ role: 'leader', currentTerm: 2 });
  });

  it('does not start an election while its disk is stalled', () => {
    const a = new Server('a', { log: [1], stalledWriteMs: 50 });
    a.append('b', { entries: entries(1, 1) });
    expect(a.timeOut().messages).toEqual([]);
    expect(a.state).toMatchObject({ role: 'follower', leader: null });
  });

  it('asks the voters whether it was removed, if it is a learner', () => {
    const x = new Server('x', { log: [1], learners: ['x'] });
    expect(x.timeOut().sent('observerInfo')).toHaveLength(3);
    expect(x.state.role).toBe('follower');
  });

  it('receives a `removed` reply if it is no longer a member', () => {
    const a = new Server('a', { log: [1], committed: 1 });
    expect(a.receive('x', { type: 'observerInfo' }).sent('removed', 'x')).toHaveLength(1);
    expect(a.vote('x', 'x').sent('removed', 'x')).toHaveLength(1);
  });

  it('stops taking part in elections after a `removed` message', () => {
    const a = looking('a');
    a.receive('b', { type: 'removed', term: 1, index: 5 });
    a.vote('c', 'c');
    expect(a.state.role).toBe('follower');
    expect(a.machine.wakeAt).toBe(Infinity);
  });
});

describe('the order of votes', () => {
  it.each([
    ['a later epoch wins despite a shorter history', 'a', { epoch: 3, index: 1 }, 'a'],
    ['a longer history wins within an epoch', 'a', { epoch: 2, index: 3 }, 'a'],
    ['a greater id wins on equal histories', 'c', { epoch: 2, index: 2 }, 'c'],
    ['an earlier epoch loses despite a longer history', 'c', { epoch: 1, index: 9 }, 'b'],
    ['a shorter history loses within an epoch', 'c', { epoch: 2, index: 1 }, 'b'],
    ['a smaller id loses on equal histories', 'a', { epoch: 2, index: 2 }, 'b'],
  ])('%s (a vote for %s with zxid %o makes b vote for %s)', (_, leader, zxid, choice) => {
    const b = looking('b', { log: [1, 2] });
    b.vote(leader, leader, zxid);
    expect(b.choice).toBe(choice);
  });

  it('elects a server with a later epoch over a server with a longer log and a greater id', () => {
    const members = ['1', '2', '3'];
    const one = new Server('1', { members, log: [1, 1, 1, 1, 1, 2] });
    const ensemble = new Ensemble(one, new Server('3', { members, log: Array<number>(9).fill(1) }));
    ensemble.pass(300);
    expect(ensemble.leaders).toEqual(['1']);
  });

  it("a server corrects a vote that overstates the server's own log position", () => {
    const a = looking('a', { members: FIVE });
    a.vote('b', 'a', { index: 9 });
    expect(a.state.election.vote).toEqual({ leader: 'a', epoch: 1, index: 2 });
  });
});

describe('a server in the `looking` state', () => {
  it('broadcasts a better vote to all voters and to the candidate', () => {
    const done = looking('a', { members: FIVE }).vote('b', 'x', { index: 3 });
    expect(receivers(done)).toEqual(['b', 'c', 'd', 'e', 'x']);
    expect(done.sent('notification', 'c')).toMatchObject([{ leader: 'x', index: 3 }]);
  });

  it('waits `finalizeWaitMs` once a majority agrees, and a duplicate vote does not extend it', () => {
    const c = looking('c');
    c.vote('a', 'c');
    c.pass(19);
    c.vote('a', 'c');
    expect(c.state.role).toBe('looking');
    c.passToWake();
    expect(c.state.role).toBe('elected');
  });

  it('decides immediately when all voters agree', () => {
    const c = looking('c');
    c.vote('a', 'c');
    expect(c.vote('b', 'c').sent('notification', 'a')).toMatchObject([{ state: 'leading', leader: 'c' }]);
  });

  it('restarts its tally if a better vote arrives during `finalizeWaitMs`', () => {
    const c = looking('c', { members: FIVE });
    for (const id of ['a', 'b']) c.vote(id, 'c');
    c.vote('e', 'e');
    c.pass(30);
    expect([c.state.role, c.choice]).toEqual(['looking', 'e']);
  });

  it.each([
    ['a vote for another server', (c: Server) => c.vote('a', 'a')],
    ['a vote of an earlier round', (c: Server) => c.vote('a', 'c', { round: 0 })],
    ['the vote of a learner', (c: Server) => c.vote('x', 'c')],
  ])('does not count %s', (_, hear) => {
    const c = looking('c', { learners: ['x'] });
    hear(c);
    c.pass(30);
    expect(c.state.role).toBe('looking');
    expect(c.state.votes).not.toHaveProperty('x');
  });

  it("keeps counting a vote when the same server's older vote arrives late", () => {
    const e = looking('e', { members: FIVE });
    e.vote('a', 'e');
    e.vote('a', 'a');
    e.vote('b', 'e');
    e.pass(30);
    expect(e.state.role).toBe('elected');
  });

  it('needs a majority of both voter sets in a joint configuration', () => {
    const c = looking('c', { outgoing: ['c', 'd', 'e'] });
    for (const id of ['a', 'b']) c.vote(id, 'c');
    c.pass(30);
    expect(c.state.role).toBe('looking');
    c.vote('d', 'c');
    c.pass(30);
    expect(c.state.role).toBe('elected');
  });

  it('clears its tally for a later round', () => {
    const e = looking('e', { members: FIVE });
    e.vote('a', 'e');
    e.vote('b', 'e', { round: 5 });
    e.pass(30);
    expect(e.state).toMatchObject({ role: 'looking', election: { round: 5 } });
  });

  it('answers a notification from an earlier round only if its sender is also `looking`', () => {
    const a = looking('a');
    expect(a.vote('b', 'b', { round: 0 }).sent('notification', 'b')).toMatchObject([{ round: 1, leader: 'a' }]);
    expect(a.vote('b', 'c', { round: 0, state: 'following' }).messages).toEqual([]);
  });

  it('follows an established leader as soon as it receives an append', () => {
    const a = looking('a');
    a.append('b');
    expect(a.state).toMatchObject({ role: 'follower', leader: 'b', election: { vote: null } });
    expect(a.pass(50).messages).toEqual([]);
  });
});

describe('a follower', () => {
  it('ignores elections while its leader is alive', () => {
    const a = new Server('a', { log: [1] });
    a.append('b');
    a.now += 99;
    expect(a.vote('c', 'c', { round: 9 }).messages).toEqual([]);
    expect(a.state.leader).toBe('b');
  });

  it('joins the round of another server once its leader is silent', () => {
    const a = new Server('a', { log: [1] });
    a.append('b');
    a.now += 100;
    a.vote('c', 'c', { round: 9 });
    expect(a.state).toMatchObject({ role: 'looking', leader: null, election: { round: 9, vote: { leader: 'c' } } });
  });

  it('does not answer while it knows no members', () => {
    expect(new Server('a', { members: [] }).vote('c', 'c').sent('notification')).toEqual([]);
  });

  it('that is a learner ignores candidates whose log is behind its own', () => {
    const x = new Server('x', { log: [1, 1], learners: ['x'] });
    expect(x.vote('a', 'a').sent('notification', 'a')).toMatchObject([{ state: 'following', leader: 'a' }]);
    expect(x.vote('a', 'a', { state: 'leading' }).sent('followerInfo', 'a')).toHaveLength(1);
    expect(x.vote('a', 'a', { index: 1 }).messages).toEqual([]);
    expect(x.state.role).toBe('follower');
  });
});

describe('a leader', () => {
  it('is not disturbed by a vote, even without checkQuorum', () => {
    const a = new Server('a', { log: [1], checkQuorum: false }).lead();
    expect(a.vote('c', 'c', { round: 9 }).messages).toEqual([]);
    expect(a.state.role).toBe('leader');
  });
});

describe('a server that joins an election late', () => {
  it('follows a server in the `leading` state, and adopts its round', () => {
    const c = looking('c');
    expect(c.vote('a', 'a', { state: 'leading', round: 4 }).sent('followerInfo', 'a')).toHaveLength(1);
    expect(c.state).toMatchObject({ role: 'joining', election: { round: 4, vote: { leader: 'a' } } });
  });

  it.each([
    ['whose history is behind its own', 'a', 1],
    ['whose vote names a different server', 'b', 2],
  ])('does not follow a winner %s', (_, leader, index) => {
    const c = looking('c');
    expect(c.vote('a', leader, { state: 'leading', index }).messages).toEqual([]);
    expect(c.state.role).toBe('looking');
  });
});

describe('a server that has chosen another server as leader', () => {
  it('reports its choice to servers that are still `looking`', () => {
    expect(joining('c').vote('b', 'b').sent('notification', 'b')).toMatchObject([{ state: 'following', leader: 'c' }]);
  });

  it("answers the winner's `leading` notification with `followerInfo`", () => {
    expect(joining('c').vote('c', 'c', { state: 'leading' }).sent('followerInfo', 'c')).toHaveLength(1);
  });

  it('does not switch to a second server that claims to have won', () => {
    const a = joining('c');
    a.vote('b', 'b', { state: 'leading' });
    expect(a.choice).toBe('c');
  });

  it('keeps waiting while the chosen server is still counting votes', () => {
    const a = joining('c');
    a.vote('c', 'c');
    expect(a.state.role).toBe('joining');
  });

  it.each([
    ['has begun another round', 'c', 2],
    ['votes for another server', 'b', 1],
  ])('returns to `looking` when the chosen server %s', (_, leader, round) => {
    const a = joining('c');
    a.vote('c', leader, { round });
    expect(a.state.role).toBe('looking');
  });

  it('skips the chosen server for one round if it fails to become leader', () => {
    const a = joining('c');
    a.timeOut();
    a.vote('c', 'c');
    expect(a.choice).toBe('a');
    a.timeOut();
    a.vote('c', 'c');
    expect(a.choice).toBe('c');
  });

  it('tries to lead itself if the same winner fails again after a round without a winner', () => {
    const a = joining('c');
    a.timeOut();
    a.settleOn('c');
    expect(a.timeOut().sent('notification', 'b')).toMatchObject([{ state: 'leading', leader: 'a' }]);
  });

  it('tries to lead itself if its second choice also fails to become leader', () => {
    const a = joining('c');
    a.settleOn('b');
    expect(a.timeOut().sent('notification', 'b')).toMatchObject([{ state: 'leading', leader: 'a' }]);
  });
});

describe('finalizeWaitMs', () => {
  it('is 200 ms by default', () => {
    const c = looking('c', { electionTimeoutMs: 1000 });
    c.vote('a', 'c');
    expect(c.state.election.decideAt).toBe(c.now + 200);
  });

  it.each([-1, 501, NaN])('rejects the value %d', (finalizeWaitMs) => {
    expect(() => initialState({ id: 'a', finalizeWaitMs })).toThrow(/finalizeWaitMs/);
  });
});

describe('a follower without a leader', () => {
  it.each([
    ['looking', 'looking'],
    ['leading', 'joining'],
  ] as const)('ignores the older round number in a `%s` notification, and takes the role `%s`', (state, role) => {
    const a = new Server('a', { log: [1, 1] });
    a.state.election.round = 5;
    a.vote('b', 'b', { state, round: 2 });
    expect(a.state).toMatchObject({ role, election: { round: 5 } });
  });
});
