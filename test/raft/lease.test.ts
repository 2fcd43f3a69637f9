import { describe, expect, it } from 'vitest';
import { configurationOf, Group, Server, type ServerOptions, type StepResult } from './script.ts';

const LEASES = { leaseReads: true, maxClockDrift: 0 };

/** A leader whose followers have all of its log and have answered no heartbeat yet. */
function leader(options: ServerOptions = {}): Server {
  return new Server('a', { ...LEASES, ...options }).lead();
}

/** A leader whose lease starts now, granted by replies from the given followers. */
function leaseholder(options: ServerOptions = {}, from: readonly string[] = ['b']): Server {
  const server = leader(options);
  server.passToWake();
  for (const id of from) server.accept(id, 1, server.state.round);
  return server;
}

function read(server: Server): StepResult {
  return server.command({ type: 'read', id: 1 });
}

/** Whether a read is answered without contacting a follower. */
function answersAtOnce(server: Server): boolean {
  const taken = read(server);
  expect(taken.outputsOf('readable').length + taken.sent('appendEntries', 'b').length).toBe(1);
  return taken.outputsOf('readable').length === 1;
}

describe('a lease (thesis, section 6.4.1)', () => {
  it('answers reads at once, with the commit index', () => {
    const server = leaseholder();
    expect(read(server).outputs).toEqual([{ type: 'readable', id: 1, index: 1 }]);
  });

  it('answers reads at once while a later round is in flight', () => {
    const server = leaseholder();
    server.passToWake();
    expect(read(server).outputsOf('readable')).toHaveLength(1);
  });

  it('is not used without `leaseReads`, so each read waits for a heartbeat round', () => {
    expect(answersAtOnce(leaseholder({ leaseReads: false }))).toBe(false);
  });

  it('does not start until a heartbeat round is answered', () => {
    const server = leader();
    expect(answersAtOnce(server)).toBe(false);
    server.passToWake();
    expect(answersAtOnce(server)).toBe(false);
  });

  it('needs a majority', () => {
    const members = ['a', 'b', 'c', 'd', 'e'];
    expect(answersAtOnce(leaseholder({ members }, ['b']))).toBe(false);
    expect(answersAtOnce(leaseholder({ members }, ['b', 'c']))).toBe(true);
  });

  it('is not granted by replies from learners', () => {
    expect(answersAtOnce(leaseholder({ learners: ['d', 'e'] }, ['d', 'e']))).toBe(false);
  });

  it('lasts an election timeout from when the round was sent, not from when it was answered', () => {
    const server = leader();
    server.passToWake();
    const sent = server.now;
    server.now = sent + 60;
    server.accept('b', 1, server.state.round);
    server.now = sent + 99;
    expect(answersAtOnce(server)).toBe(true);
    server.now = sent + 100;
    expect(answersAtOnce(server)).toBe(false);
  });

  it.each([
    [0.25, 80],
    [1, 50],
  ])('is shortened by `maxClockDrift`: with %d it lasts %d ms instead of 100', (maxClockDrift, lasts) => {
    const server = leaseholder({ maxClockDrift });
    const sent = server.now;
    server.now = sent + lasts - 0.1;
    expect(answersAtOnce(server)).toBe(true);
    server.now = sent + lasts;
    expect(answersAtOnce(server)).toBe(false);
  });

  it('starts at the last round that a majority answered, not at the newest reply', () => {
    const server = leader({ members: ['a', 'b', 'c', 'd', 'e'] });
    server.passToWake();
    const [first, sent] = [server.state.round, server.now];
    server.passToWake();
    server.accept('b', 1, server.state.round);
    server.accept('c', 1, first);
    server.now = sent + 100;
    expect(answersAtOnce(server)).toBe(false);
  });

  it('is extended by each answered round, and unaffected by late replies to older rounds', () => {
    const server = leaseholder();
    const first = server.state.round;
    server.passToWake();
    const sent = server.now;
    server.accept('b', 1, server.state.round);
    server.accept('c', 1, first);
    server.now = sent + 99;
    expect(answersAtOnce(server)).toBe(true);
  });

  it('is also granted by a heartbeat round that a read triggered', () => {
    const server = leader();
    const { round } = read(server).sent('appendEntries', 'b')[0]!;
    server.accept('b', 1, round);
    expect(answersAtOnce(server)).toBe(true);
  });

  it('answers no read before an entry of the term is committed', () => {
    const server = new Server('a', { ...LEASES, log: [1], committed: 1 });
    server.elect();
    server.stored();
    server.passToWake();
    server.accept('b', 1, server.state.round);
    expect(read(server).outputsOf('readable')).toEqual([]);
    expect(server.accept('b', 2).outputsOf('readable')).toMatchObject([{ index: 2 }]);
  });

  it('answers the reads of other servers, too', () => {
    const server = leaseholder();
    const taken = server.receive('c', { type: 'readIndex', term: 1, incarnation: 1, ask: 1 });
    expect(taken.messages.map(({ to, message }) => [to, message.type])).toEqual([['c', 'readIndexReply']]);
  });

  it('needs both majorities in a joint configuration', () => {
    const server = leader({ members: ['a', 'b', 'c'], learners: ['d', 'e'] });
    const { voters } = configurationOf(['a', 'd', 'e']);
    server.change({ type: 'set', voters, learners: [] });
    server.stored();
    server.passToWake();
    for (const id of ['b', 'c']) server.accept(id, 1, server.state.round);
    expect(answersAtOnce(server)).toBe(false);
  });

  it('tracks at most 64 rounds, however many reads are pending', () => {
    const server = leader();
    for (let i = 0; i < 500; i++) read(server);
    expect(server.state.rounds.length).toBeLessThanOrEqual(64);
    server.accept('b', 1, server.state.round);
    expect(server.state.rounds).toEqual([]);
    expect(answersAtOnce(server)).toBe(true);
  });

  it('is not needed for reads in a single-node cluster', () => {
    const server = new Server('a', { ...LEASES, members: ['a'] });
    server.passToWake();
    server.stored();
    expect(read(server).outputsOf('readable')).toHaveLength(1);
  });
});

describe('lease revocation', () => {
  it('a leader does not use its lease during a leadership transfer', () => {
    const server = leaseholder();
    server.propose(1); // the successor lacks it, and is not told to campaign yet
    server.command({ type: 'transfer', id: 1, to: 'b' });
    expect(read(server).outputsOf('readable')).toEqual([]);
  });

  it('sending `timeoutNow` revokes the lease for the rest of the term', () => {
    const server = leaseholder();
    server.command({ type: 'transfer', id: 1, to: 'c' });
    for (let beat = 0; beat < 12; beat++) {
      server.pass(10);
      server.accept('b', 1, server.state.round);
    }
    expect(server.state).toMatchObject({ role: 'leader', transfer: null });
    expect(answersAtOnce(server)).toBe(false);
  });

  it('the lease resumes if a transfer times out before `timeoutNow` is sent', () => {
    const server = leaseholder();
    server.propose(1);
    server.stored();
    server.command({ type: 'transfer', id: 1, to: 'c' }); // `c` never catches up
    for (let beat = 0; beat < 12; beat++) {
      server.pass(10);
      server.accept('b', 2, server.state.round);
    }
    expect(answersAtOnce(server)).toBe(true);
  });

  it('stepping down clears the lease, and the next term must acquire a new one', () => {
    const server = leaseholder();
    server.passToWake(); // a round that nobody answers
    server.append('b', { term: 2, prevLogIndex: 1, prevLogTerm: 1 });
    expect(server.state).toMatchObject({ leaseUntil: -Infinity, rounds: [] });
    server.lead();
    expect(answersAtOnce(server)).toBe(false);
    server.passToWake();
    server.accept('b', server.state.log.lastIndex, server.state.round);
    expect(answersAtOnce(server)).toBe(true);
  });

  it('a lease revoked by a transfer can be acquired again in a later term', () => {
    const server = leaseholder();
    server.command({ type: 'transfer', id: 1, to: 'b' });
    server.append('b', { term: 2, prevLogIndex: 1, prevLogTerm: 1 });
    server.lead();
    server.passToWake();
    server.accept('b', server.state.log.lastIndex, server.state.round);
    expect(answersAtOnce(server)).toBe(true);
  });
});

describe('a follower whose leader may hold a lease', () => {
  const log = { lastLogIndex: 9, lastLogTerm: 9 };

  /** A follower that has just received a heartbeat from its leader, `a`. */
  function follower(options: ServerOptions = {}): Server {
    const server = new Server('b', { ...LEASES, log: [1], ...options });
    server.now = 150;
    server.append('a', { round: 1 });
    return server;
  }

  it('votes for nobody in a higher term for an election timeout', () => {
    const server = follower();
    server.now += 99;
    const request = { type: 'requestVote', term: 2, ...log, transfer: false } as const;
    expect(server.receive('c', request).messages).toEqual([]);
    expect(server.state.currentTerm).toBe(1);
    server.now += 1;
    expect(server.receive('c', request).sent('requestVoteReply')).toMatchObject([{ voteGranted: true }]);
  });

  it('still withholds its vote after learning the higher term from another message', () => {
    const server = follower();
    server.receive('c', { type: 'preVoteReply', term: 2, campaignTerm: 2, granted: false });
    expect(server.state).toMatchObject({ currentTerm: 2, votedFor: null });
    const request = { type: 'requestVote', term: 2, ...log, transfer: false } as const;
    expect(server.receive('c', request).sent('requestVoteReply')).toMatchObject([{ voteGranted: false }]);
    server.now += 100;
    expect(server.receive('c', request).sent('requestVoteReply')).toMatchObject([{ voteGranted: true }]);
  });

  it('does not campaign itself for an election timeout', () => {
    for (let seed = 0; seed < 50; seed++) {
      const server = follower({ seed });
      expect(server.machine.wakeAt - server.now).toBeGreaterThanOrEqual(100);
    }
  });

  it('withholds its vote for an election timeout after a restart', () => {
    const restarted = new Server('b', { ...LEASES, log: [1] });
    restarted.now = 99;
    const request = { type: 'requestVote', term: 2, ...log, transfer: false } as const;
    expect(restarted.receive('c', request).messages).toEqual([]);
    expect(restarted.receive('c', { type: 'preVote', term: 2, ...log }).sent('preVoteReply')).toMatchObject([
      { granted: false },
    ]);
    restarted.now = 100;
    expect(restarted.receive('c', request).sent('requestVoteReply')).toMatchObject([{ voteGranted: true }]);
  });

  it('votes immediately after a restart if `leaseReads` is off', () => {
    const restarted = new Server('b', { log: [1] });
    const taken = restarted.receive('c', { type: 'requestVote', term: 2, ...log, transfer: false });
    expect(taken.sent('requestVoteReply')).toMatchObject([{ voteGranted: true }]);
  });

  it('ignores the `forgetLeader` command', () => {
    const server = follower();
    server.command({ type: 'forgetLeader' });
    expect(server.state.leader).toBe('a');
    const request = { type: 'requestVote', term: 2, ...log, transfer: false } as const;
    expect(server.receive('c', request).messages).toEqual([]);
  });

  it('elects no new leader before the lease expires', () => {
    const group = new Group(...['a', 'b', 'c'].map((id) => new Server(id, LEASES)));
    const [a, b, c] = [...group.servers.values()];
    group.campaign('a');
    group.heartbeat('a');
    for (const server of [b!, c!]) server.now = a!.now;
    group.heartbeat('a'); // the last heartbeat to arrive
    const sent = a!.now;
    for (const server of [b!, c!]) server.now = sent;
    expect(a!.state.leaseUntil).toBe(sent + 100);
    group.isolate('a');
    for (let ms = 0; ms < 400; ms++) {
      for (const server of [a!, b!, c!]) server.now = sent + ms;
      for (const server of [b!, c!]) group.settle(server.id, server.step({ type: 'wake' }));
      const elected = [b!, c!].some(({ state }) => state.role === 'leader');
      if (elected) expect(a!.state.leaseUntil).toBeLessThanOrEqual(a!.now);
      if (elected) return;
    }
    expect.unreachable('somebody is elected in the end');
  });
});
