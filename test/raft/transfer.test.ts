import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../src/entries/core.ts';
import { Group, Server, type ServerOptions, type StepResult } from './script.ts';

/** A leader with a stored log, whose followers have all of it. */
function leader(options: ServerOptions = {}): Server {
  return new Server('a', options).lead();
}

function transfer(server: Server, to: NodeId | null, id = 7): StepResult {
  return server.command({ type: 'transfer', id, to });
}

function timeoutNowRecipients(taken: StepResult): NodeId[] {
  return taken.messages.filter(({ message }) => message.type === 'timeoutNow').map(({ to }) => to);
}

/** A follower that has just received a heartbeat from its leader, `a`. */
function follower(id: NodeId, options: ServerOptions = {}): Server {
  const server = new Server(id, { log: [1], ...options });
  server.append('a', { round: 1 });
  return server;
}

describe('a leader transferring leadership (thesis, section 3.10)', () => {
  it('sends `timeoutNow` immediately to an up-to-date successor', () => {
    expect(timeoutNowRecipients(transfer(leader(), 'b'))).toEqual(['b']);
  });

  it('picks the follower that replied most recently when logs are equally long', () => {
    const server = leader({ members: ['a', 'b', 'c', 'd'] });
    server.now += 5;
    server.accept('c');
    expect(timeoutNowRecipients(transfer(server, null))).toEqual(['c']);
  });

  it("waits for the successor's log to catch up before sending `timeoutNow`", () => {
    const server = leader();
    server.propose(1);
    expect(timeoutNowRecipients(transfer(server, 'b'))).toEqual([]);
    expect(timeoutNowRecipients(server.accept('c'))).toEqual([]);
    expect(timeoutNowRecipients(server.accept('b'))).toEqual(['b']);
  });

  it('sends a lagging successor its missing entries, then completes the transfer', () => {
    const group = new Group(...['a', 'b', 'c'].map((id) => new Server(id)));
    group.campaign('a');
    group.isolate('b');
    group.settle('a', group.servers.get('a')!.propose(1, 2, 3));
    group.heal();
    group.command('a', { type: 'transfer', id: 1, to: 'b' });
    group.heartbeat('a');
    expect(group.outputsOf('a', 'transferred')).toEqual([{ type: 'transferred', id: 1, leader: 'b' }]);
    expect(group.servers.get('b')!.terms).toEqual([1, 1, 1, 1, 2]);
  });

  it('refuses proposals during the transfer', () => {
    const server = leader();
    transfer(server, 'b');
    const refused = { type: 'refused', id: 1, reason: 'transferring', leader: 'a' };
    expect(server.propose(1).outputs).toEqual([refused]);
  });

  it('still confirms reads', () => {
    const server = leader();
    transfer(server, 'b');
    const { round } = server.command({ type: 'read', id: 2 }).sent('appendEntries', 'b')[0]!;
    expect(server.accept('b', 1, round).outputsOf('readable')).toHaveLength(1);
  });

  it('resends `timeoutNow` with each heartbeat', () => {
    const server = leader();
    transfer(server, 'b');
    expect(timeoutNowRecipients(server.passToWake())).toEqual(['b']);
    expect(timeoutNowRecipients(server.passToWake())).toEqual(['b']);
  });

  it('keeps leading when nobody took over within an election timeout', () => {
    const server = leader();
    transfer(server, 'b');
    for (let beat = 0; beat < 9; beat++) {
      server.pass(10);
      server.accept('c');
    }
    const refused = { type: 'refused', id: 7, reason: 'timeout', leader: 'a' };
    expect(server.pass(9).outputs).toEqual([]);
    expect(server.pass(1).outputs).toEqual([refused]);
    expect(server.propose(1).outputsOf('accepted')).toHaveLength(1);
    expect(timeoutNowRecipients(server.passToWake())).toEqual([]);
  });

  it('emits `transferred` once the successor leads', () => {
    const server = leader();
    transfer(server, 'b');
    expect(server.append('b', { term: 2 }).outputsOf('transferred')).toEqual([
      { type: 'transferred', id: 7, leader: 'b' },
    ]);
    expect(server.state.timers.transfer).toBe(Infinity);
  });

  it('fails the transfer with `notLeader` when a different server is elected', () => {
    const server = leader();
    transfer(server, 'b');
    const refused = { type: 'refused', id: 7, reason: 'notLeader', leader: 'c' };
    expect(server.append('c', { term: 2 }).outputs).toContainEqual(refused);
  });

  it('keeps the transfer pending after stepping down, until a new leader appears', () => {
    const server = leader();
    transfer(server, 'b');
    const request = { type: 'requestVote', term: 2, lastLogIndex: 1, lastLogTerm: 1, transfer: true } as const;
    expect(server.receive('b', request).outputsOf('refused')).toEqual([]);
    expect(server.append('b', { term: 2 }).outputsOf('transferred')).toHaveLength(1);
  });

  it('ends the transfer if it is re-elected before the successor', () => {
    const server = leader();
    transfer(server, 'b');
    server.receive('b', { type: 'requestVote', term: 2, lastLogIndex: 0, lastLogTerm: 0, transfer: true });
    server.state.timers.election = server.now; // it campaigns at once
    server.elect();
    expect(server.state.transfer).toBeNull();
    expect(server.state.timers.transfer).toBe(Infinity);
    expect(server.propose(1).outputsOf('accepted')).toHaveLength(1);
  });

  it('reports a timeout if it has stepped down and no new leader appears', () => {
    const server = leader();
    transfer(server, 'b');
    server.receive('b', { type: 'requestVote', term: 2, lastLogIndex: 0, lastLogTerm: 0, transfer: true });
    const refused = { type: 'refused', id: 7, reason: 'timeout', leader: null };
    expect(server.pass(100).outputsOf('refused')).toEqual([refused]);
  });

  it('picks the responsive voter with the longest log', () => {
    const server = leader({ members: ['a', 'b', 'c', 'd'], learners: ['e'] });
    server.propose(1, 2);
    server.stored();
    server.accept('d');
    for (let beat = 0; beat < 10; beat++) {
      server.pass(10); // d is silent from here on
      server.accept('b', 1);
      server.accept('c', 2);
      server.accept('e', 3);
    }
    transfer(server, null);
    expect(server.state.transfer).toEqual({ id: 7, to: 'c' });
  });

  it('completes a transfer to itself immediately', () => {
    const server = leader();
    expect(transfer(server, 'a').outputs).toEqual([{ type: 'transferred', id: 7, leader: 'a' }]);
    expect(server.propose(1).outputsOf('accepted')).toHaveLength(1);
  });
});

describe('a transfer request', () => {
  it.each([
    ['the target is a learner', 'd', {}],
    ['the target is not a member', 'x', {}],
    ['the target is an outgoing voter', 'c', { outgoing: ['a', 'b', 'c'], members: ['a', 'b'] }],
    ['no target is named and there is no other voter', null, { members: ['a'] }],
  ])('is refused if %s', (_, to, options) => {
    const server = new Server('a', { learners: ['d'], ...options });
    server.elect();
    const refused = { type: 'refused', id: 7, reason: 'noSuccessor', leader: 'a' };
    expect(transfer(server, to).outputsOf('refused')).toEqual([refused]);
    expect(server.state.transfer).toBe(null);
  });

  it('is refused if no target is named and no follower is responsive', () => {
    const server = leader({ checkQuorum: false });
    server.pass(100);
    expect(transfer(server, null).outputsOf('refused')).toMatchObject([{ reason: 'noSuccessor' }]);
  });

  it('is refused by a follower', () => {
    const refused = { type: 'refused', id: 7, reason: 'notLeader', leader: 'a' };
    expect(transfer(follower('b'), 'c').outputs).toEqual([refused]);
  });

  it('is refused during another transfer, which continues', () => {
    const server = leader();
    transfer(server, 'b', 1);
    expect(transfer(server, 'c', 2).outputsOf('refused')).toMatchObject([{ id: 2, reason: 'transferring' }]);
    expect(server.state.transfer).toEqual({ id: 1, to: 'b' });
  });
});

describe('a server that receives `timeoutNow`', () => {
  it('campaigns immediately without a pre-vote, although its leader is alive', () => {
    const server = follower('b');
    const taken = server.receive('a', { type: 'timeoutNow', term: 1 });
    expect(taken.sent('preVote')).toEqual([]);
    expect(taken.sent('requestVote')).toMatchObject([
      { term: 2, transfer: true },
      { term: 2, transfer: true },
    ]);
  });

  it('campaigns only once if the message is repeated', () => {
    const server = follower('b');
    server.receive('a', { type: 'timeoutNow', term: 1 });
    expect(server.receive('a', { type: 'timeoutNow', term: 1 }).messages).toEqual([]);
    expect(server.state.currentTerm).toBe(2);
  });

  it('uses pre-vote again in its next campaign', () => {
    const server = follower('b');
    server.receive('a', { type: 'timeoutNow', term: 1 });
    server.stored();
    const taken = server.passToWake();
    expect(taken.sent('preVote')).toHaveLength(2);
    expect(taken.sent('requestVote')).toEqual([]);
  });

  it('campaigns even if it has not heard from that leader before', () => {
    const server = new Server('b', { log: [1], term: 1 });
    expect(server.receive('a', { type: 'timeoutNow', term: 2 }).sent('requestVote')).toHaveLength(2);
  });

  it.each([
    ['it is not a voter', follower('d', { learners: ['d'] }), 'a', 1],
    ['the sender is not the leader', follower('b'), 'c', 1],
    ["the sender's term is older", follower('b', { term: 3 }), 'a', 1],
    ['it is the leader', leader(), 'b', 1],
  ])('does not campaign when %s', (_, server, from, term) => {
    const before = server.state.currentTerm;
    expect(server.receive(from, { type: 'timeoutNow', term }).sent('requestVote')).toEqual([]);
    expect(server.state.currentTerm).toBe(before);
  });

  it('does not campaign at a forged term of Number.MAX_SAFE_INTEGER', () => {
    const server = new Server('a');
    const taken = server.receive('b', { type: 'timeoutNow', term: Number.MAX_SAFE_INTEGER });
    expect(taken.sent('requestVote')).toEqual([]);
    expect(server.state).toMatchObject({ role: 'follower', currentTerm: Number.MAX_SAFE_INTEGER });
  });

  it('does not campaign while receiving a snapshot', () => {
    const server = follower('b');
    const { configuration } = server;
    const place = { lastIncludedIndex: 5, lastIncludedTerm: 1, configuration };
    const piece = { offset: 0, data: Uint8Array.of(1), done: false };
    server.receive('a', { type: 'installSnapshot', term: 1, ...place, ...piece });
    expect(server.receive('a', { type: 'timeoutNow', term: 1 }).sent('requestVote')).toEqual([]);
  });

  it('does not campaign while its disk is stalled', () => {
    const server = follower('b');
    server.append('a', { prevLogIndex: 1, entries: [{ type: 'noop', index: 2, term: 1, data: null }] });
    server.now += 100;
    expect(server.receive('a', { type: 'timeoutNow', term: 1 }).messages).toEqual([]);
  });
});

describe('a campaign that the leader asked for (thesis, section 4.2.3)', () => {
  const request = { type: 'requestVote', term: 2, lastLogIndex: 1, lastLogTerm: 1, transfer: true } as const;

  it('gets votes from followers that have a live leader', () => {
    const taken = follower('c').receive('b', request);
    expect(taken.sent('requestVoteReply')).toMatchObject([{ term: 2, voteGranted: true }]);
  });

  it('gets the vote of the leader', () => {
    const server = leader();
    expect(server.receive('b', request).sent('requestVoteReply')).toMatchObject([{ voteGranted: true }]);
    expect(server.state.role).toBe('follower');
  });

  it('a vote request without the `transfer` flag is ignored while the leader is alive', () => {
    const server = follower('c');
    expect(server.receive('b', { ...request, transfer: false }).messages).toEqual([]);
    expect(server.state.currentTerm).toBe(1);
  });

  it("is refused a vote if the candidate's log is behind the voter's", () => {
    const taken = follower('c', { log: [1, 1] }).receive('b', request);
    expect(taken.sent('requestVoteReply')).toMatchObject([{ voteGranted: false }]);
  });

  it('gets no vote from a server that has already voted in that term', () => {
    const server = new Server('c', { log: [1], term: 2, votedFor: 'a' });
    expect(server.receive('b', request).sent('requestVoteReply')).toMatchObject([{ voteGranted: false }]);
  });
});

describe('a leadership transfer', () => {
  it('takes a single election, with no pre-vote and one term increment', () => {
    const group = new Group(...['a', 'b', 'c', 'd', 'e'].map((id) => new Server(id, { members: ['a', 'b', 'c', 'd', 'e'] }))); // prettier-ignore
    group.campaign('a');
    group.heartbeat('a');
    const asked = group.count('preVote');
    group.command('a', { type: 'transfer', id: 1, to: 'd' });
    expect(group.count('preVote')).toBe(asked);
    expect(group.outputsOf('a', 'transferred')).toHaveLength(1);
    for (const { id, state } of group.servers.values()) {
      expect([state.role, state.leader, state.currentTerm]).toEqual([id === 'd' ? 'leader' : 'follower', 'd', 2]);
    }
  });

  it('stops a joint membership change on the old leader, which reports it as `lost`', () => {
    const server = leader({ members: ['a', 'b', 'c', 'd', 'e'] });
    const { voters } = server.configuration;
    server.change({ type: 'set', voters: voters.slice(0, 3), learners: [] }, 1);
    transfer(server, 'b', 2);
    server.stored();
    server.accept('b');
    const taken = server.accept('c');
    expect(taken.writes).toEqual([]); // a transferring leader appends no more entries
    const lost = server.append('b', { term: 2 }).outputs.filter(({ type }) => type === 'lost');
    expect(lost).toEqual([{ type: 'lost', id: 1 }]);
  });
});
