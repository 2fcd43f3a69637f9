import { describe, expect, it } from 'vitest';
import { initialState } from '../../../src/entries/zab.js';
import { entries } from '../raft/script.js';
import { Ensemble, FIVE, receivers, Server } from './script.js';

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

describe('a server that misses a leader', () => {
  it('raises its round, votes for itself, tells all voters, and stores nothing', () => {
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

  it('begins the next round with its own vote when one has led to nothing', () => {
    const a = looking('a', { members: FIVE });
    a.vote('e', 'e');
    expect(a.timeOut().sent('notification', 'b')).toMatchObject([{ round: 2, leader: 'a' }]);
  });

  it('stays at the last round that a number holds', () => {
    const a = looking('a');
    a.vote('b', 'a', { round: Number.MAX_SAFE_INTEGER });
    expect(a.timeOut().sent('notification', 'b')).toMatchObject([{ round: Number.MAX_SAFE_INTEGER }]);
  });

  it('leads at once if it is the only voter', () => {
    expect(looking('a', { members: ['a'] }).state).toMatchObject({ role: 'leader', currentTerm: 2 });
  });

  it('does not look while its disk hangs', () => {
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

  it('is told if it was removed, be it a voter or a learner', () => {
    const a = new Server('a', { log: [1], committed: 1 });
    expect(a.receive('x', { type: 'observerInfo' }).sent('removed', 'x')).toHaveLength(1);
    expect(a.vote('x', 'x').sent('removed', 'x')).toHaveLength(1);
  });

  it('looks no more once it is told so', () => {
    const a = looking('a');
    a.receive('b', { type: 'removed', term: 1, index: 5 });
    a.vote('c', 'c');
    expect(a.state.role).toBe('follower');
    expect(a.machine.wakeAt).toBe(Infinity);
  });
});

describe('the order of votes', () => {
  it.each([
    ['a later epoch, though shorter', 'a', { epoch: 3, index: 1 }, 'a'],
    ['a longer history of the same epoch', 'a', { epoch: 2, index: 3 }, 'a'],
    ['the same history and a greater id', 'c', { epoch: 2, index: 2 }, 'c'],
    ['an earlier epoch, though longer', 'c', { epoch: 1, index: 9 }, 'b'],
    ['a shorter history of the same epoch', 'c', { epoch: 2, index: 1 }, 'b'],
    ['the same history and a smaller id', 'a', { epoch: 2, index: 2 }, 'b'],
  ])('%s: a vote for %s at %o leaves b voting for %s', (_, leader, zxid, choice) => {
    const b = looking('b', { log: [1, 2] });
    b.vote(leader, leader, zxid);
    expect(b.choice).toBe(choice);
  });

  it('lets server 1 of epoch 2 lead, and not server 3 with nine entries of epoch 1', () => {
    const members = ['1', '2', '3'];
    const one = new Server('1', { members, log: [1, 1, 1, 1, 1, 2] });
    const ensemble = new Ensemble(one, new Server('3', { members, log: Array<number>(9).fill(1) }));
    ensemble.pass(300);
    expect(ensemble.leaders).toEqual(['1']);
  });

  it('does not let a vote for this server claim a history that it lacks', () => {
    const a = looking('a', { members: FIVE });
    a.vote('b', 'a', { index: 9 });
    expect(a.state.election.vote).toEqual({ leader: 'a', epoch: 1, index: 2 });
  });
});

describe('a server that looks', () => {
  it('spreads a better vote, also to a server that it does not know as a voter', () => {
    const done = looking('a', { members: FIVE }).vote('b', 'x', { index: 3 });
    expect(receivers(done)).toEqual(['b', 'c', 'd', 'e', 'x']);
    expect(done.sent('notification', 'c')).toMatchObject([{ leader: 'x', index: 3 }]);
  });

  it('waits for a better vote once a majority agrees, and no longer for hearing it again', () => {
    const c = looking('c');
    c.vote('a', 'c');
    c.pass(19);
    c.vote('a', 'c');
    expect(c.state.role).toBe('looking');
    c.passToWake();
    expect(c.state.role).toBe('elected');
  });

  it('does not wait when all agree', () => {
    const c = looking('c');
    c.vote('a', 'c');
    expect(c.vote('b', 'c').sent('notification', 'a')).toMatchObject([{ state: 'leading', leader: 'c' }]);
  });

  it('counts anew for a better vote that comes while it waits', () => {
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

  it('goes on counting a vote when an older one of the same server comes late', () => {
    const e = looking('e', { members: FIVE });
    e.vote('a', 'e');
    e.vote('a', 'a');
    e.vote('b', 'e');
    e.pass(30);
    expect(e.state.role).toBe('elected');
  });

  it('needs a majority of both sets of voters while they change', () => {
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

  it('tells its round to a server that looks in an earlier one, and to no other', () => {
    const a = looking('a');
    expect(a.vote('b', 'b', { round: 0 }).sent('notification', 'b')).toMatchObject([{ round: 1, leader: 'a' }]);
    expect(a.vote('b', 'c', { round: 0, state: 'following' }).messages).toEqual([]);
  });

  it('follows an established leader as soon as it hears one', () => {
    const a = looking('a');
    a.append('b');
    expect(a.state).toMatchObject({ role: 'follower', leader: 'b', election: { vote: null } });
    expect(a.pass(50).messages).toEqual([]);
  });
});

describe('a follower', () => {
  it('takes no part in an election while it hears its leader', () => {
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

  it('agrees, if it may not lead, to a vote for a history that is not behind its own', () => {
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

describe('a latecomer', () => {
  it('follows a server that says it has won, and takes its round', () => {
    const c = looking('c');
    expect(c.vote('a', 'a', { state: 'leading', round: 4 }).sent('followerInfo', 'a')).toHaveLength(1);
    expect(c.state).toMatchObject({ role: 'joining', election: { round: 4, vote: { leader: 'a' } } });
  });

  it.each([
    ['whose history is behind its own', 'a', 1],
    ['that names another one', 'b', 2],
  ])('does not follow a winner %s', (_, leader, index) => {
    const c = looking('c');
    expect(c.vote('a', leader, { state: 'leading', index }).messages).toEqual([]);
    expect(c.state.role).toBe('looking');
  });
});

describe('a server that has settled on another', () => {
  it('tells those that still look', () => {
    expect(joining('c').vote('b', 'b').sent('notification', 'b')).toMatchObject([{ state: 'following', leader: 'c' }]);
  });

  it('tells the winner its epoch each time that it asks', () => {
    expect(joining('c').vote('c', 'c', { state: 'leading' }).sent('followerInfo', 'c')).toHaveLength(1);
  });

  it('does not turn to a second winner', () => {
    const a = joining('c');
    a.vote('b', 'b', { state: 'leading' });
    expect(a.choice).toBe('c');
  });

  it('goes on waiting while that server has not counted its votes yet', () => {
    const a = joining('c');
    a.vote('c', 'c');
    expect(a.state.role).toBe('joining');
  });

  it.each([
    ['has begun another round', 'c', 2],
    ['votes for another server', 'b', 1],
  ])('stops waiting when that server %s', (_, leader, round) => {
    const a = joining('c');
    a.vote('c', leader, { round });
    expect(a.state.role).toBe('looking');
  });

  it('passes that server over for one round if it does not come to lead', () => {
    const a = joining('c');
    a.timeOut();
    a.vote('c', 'c');
    expect(a.choice).toBe('a');
    a.timeOut();
    a.vote('c', 'c');
    expect(a.choice).toBe('c');
  });

  it('tries to lead itself if its next choice does not come to lead either', () => {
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

  it.each([-1, 501, NaN])('is refused as %d', (finalizeWaitMs) => {
    expect(() => initialState({ id: 'a', finalizeWaitMs })).toThrow(/finalizeWaitMs/);
  });
});

describe('a follower without a leader', () => {
  it.each([
    ['looking', 'looking'],
    ['leading', 'joining'],
  ] as const)('that hears a %s server of an earlier round is %s, and keeps its round', (state, role) => {
    const a = new Server('a', { log: [1, 1] });
    a.state.election.round = 5;
    a.vote('b', 'b', { state, round: 2 });
    expect(a.state).toMatchObject({ role, election: { round: 5 } });
  });
});
