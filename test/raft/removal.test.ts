import { describe, expect, it } from 'vitest';
import {
  configurationEntry,
  configurationOf,
  entry,
  Group,
  formatConfiguration,
  membersOf,
  Server,
  type ServerOptions,
  type StepResult,
} from './script.ts';

function remove(server: Server, member: string): StepResult {
  return server.change({ type: 'remove', member });
}

function leader(options: ServerOptions = {}): Server {
  return new Server('a', options).lead();
}

it.each([
  ['alone', ['a', 'b', 'c']],
  ['together with voters', ['b']],
])('a learner that was removed %s emits `removed` even if it missed the commit', (_, voters) => {
  const ids = ['a', 'b', 'c'];
  const group = new Group(...[...ids, 'd'].map((id) => new Server(id, { members: ids, learners: ['d'] })));
  group.campaign('a');
  group.lose = ({ to, message }) => to === 'd' && message.type === 'appendEntries' && message.entries.length === 0;
  const change = { type: 'set', voters: membersOf(voters), learners: [] } as const;
  group.command('a', { type: 'changeMembers', id: 1, change });
  expect(group.outputsOf('d', 'removed')).toEqual([]);
  const learner = group.servers.get('d')!;
  learner.now = learner.state.timers.election;
  group.settle('d', learner.step({ type: 'wake' }));
  expect(group.outputsOf('d', 'removed')).toHaveLength(1);
});

describe('a leader that is removed (thesis, section 4.2.2)', () => {
  it('leads until the removal commits, without counting itself in the quorum', () => {
    const server = leader();
    remove(server, 'a');
    server.stored();
    server.accept('b');
    expect(server.state).toMatchObject({ role: 'leader', commitIndex: 1 });
    server.accept('c');
    expect(server.state).toMatchObject({ role: 'follower', commitIndex: 2 });
  });

  it('commits the removal without waiting for its own disk', () => {
    const server = leader();
    remove(server, 'a');
    server.accept('b');
    server.accept('c');
    expect(server.state).toMatchObject({ role: 'follower', commitIndex: 2, storedIndex: 1 });
  });

  it('accepts proposals until the removal commits', () => {
    const server = leader();
    remove(server, 'a');
    expect(server.propose(1).outputsOf('accepted')).toHaveLength(1);
  });

  it('reports the change as complete, not `lost`, when it steps down', () => {
    const server = leader();
    remove(server, 'a');
    server.accept('b');
    const types = server.accept('c').outputs.map(({ type }) => type);
    expect(types).toContain('membersChanged');
    expect(types).not.toContain('lost');
  });

  it('sends `timeoutNow` to the follower with the longest log', () => {
    const server = leader({ members: ['a', 'b', 'c', 'd'] });
    remove(server, 'a');
    server.propose(1);
    server.accept('b', 2);
    const taken = server.accept('c', 3);
    expect(taken.messages.filter(({ message }) => message.type === 'timeoutNow').map(({ to }) => to)).toEqual(['c']);
  });

  it('does not choose a successor that is silent', () => {
    const server = leader({ members: ['a', 'b', 'c', 'd'] });
    remove(server, 'a');
    server.stored();
    server.accept('b');
    for (let beat = 0; beat < 10; beat++) {
      for (const id of ['c', 'd']) server.accept(id, 1);
      server.pass(10);
    }
    const taken = server.accept('c', 2);
    expect(server.state.role).toBe('follower');
    expect(taken.messages.filter(({ message }) => message.type === 'timeoutNow').map(({ to }) => to)).toEqual(['c']);
  });

  it('sends the new commit index to the followers before stepping down', () => {
    const server = leader();
    remove(server, 'a');
    server.accept('b');
    expect(server.accept('c').sent('appendEntries', 'b')).toMatchObject([{ leaderCommit: 2 }]);
  });

  it('does not count itself for reads', () => {
    const server = leader();
    remove(server, 'a');
    const { round } = server.command({ type: 'read', id: 1 }).sent('appendEntries', 'b').at(-1)!;
    expect(server.accept('b', 1, round).outputsOf('readable')).toEqual([]);
    expect(server.accept('c', 1, round).outputsOf('readable')).toHaveLength(1);
  });

  it('does not count itself for check-quorum', () => {
    const server = leader();
    remove(server, 'a');
    server.stored();
    for (let beat = 0; beat <= 11; beat++) {
      if (server.state.role === 'leader') server.accept('b', 1);
      server.pass(10);
    }
    expect(server.state.role).toBe('follower');
  });

  it('never campaigns again', () => {
    const server = leader();
    remove(server, 'a');
    server.stored();
    server.accept('b');
    server.accept('c');
    for (let i = 0; i < 5; i++) expect(server.passToWake().messages).toEqual([]);
  });

  it('completes the change and is succeeded without an election timeout', () => {
    const group = new Group(...['a', 'b', 'c'].map((id) => new Server(id)));
    group.campaign('a');
    group.command('a', { type: 'changeMembers', id: 1, change: { type: 'remove', member: 'a' } });
    const leaders = [...group.servers.values()].filter(({ state }) => state.role === 'leader');
    expect(leaders.map(({ state }) => state.currentTerm)).toEqual([2]);
    expect(formatConfiguration(leaders[0]!.configuration)).toBe('b c');
    expect(group.outputsOf('a', 'membersChanged')).toHaveLength(1);
  });
});

describe('a follower that is removed', () => {
  it('receives no more appends after being told that its removal is committed', () => {
    const server = leader();
    const [append] = remove(server, 'c').sent('appendEntries', 'c');
    expect(append!.entries).toMatchObject([{ type: 'configuration', index: 2 }]);
    server.stored();
    expect(server.accept('b').sent('appendEntries', 'c')).toMatchObject([{ leaderCommit: 2 }]);
    expect(server.passToWake().sent('appendEntries').length).toBe(1);
    expect(server.propose(1).sent('appendEntries', 'c')).toEqual([]);
  });

  it('campaigns until it knows the removal is committed, since no other server may be electable', () => {
    const server = new Server('c', { log: [1] });
    server.append('a', { entries: [configurationEntry(2, 1, configurationOf(['a', 'b']))] });
    server.stored();
    expect(server.passToWake().messages.map(({ to, message }) => [to, message.type])).toEqual([
      ['a', 'preVote'],
      ['b', 'preVote'],
    ]);
  });

  it('does not campaign once the removal is committed', () => {
    const server = new Server('c', { log: [1] });
    server.append('a', { entries: [configurationEntry(2, 1, configurationOf(['a', 'b']))], leaderCommit: 2 });
    server.stored();
    for (let i = 0; i < 5; i++) expect(server.passToWake().messages).toEqual([]);
  });

  it('does not count its own vote when campaigning, and steps down once the removal commits', () => {
    const server = new Server('c', { log: [1], preVote: false });
    server.append('a', { entries: [configurationEntry(2, 1, configurationOf(['a', 'b']))] });
    server.stored();
    server.passToWake();
    const vote = { type: 'requestVoteReply', term: 2, voteGranted: true } as const;
    server.receive('a', vote);
    expect(server.state.role).toBe('candidate');
    server.receive('b', vote);
    expect(server.state.role).toBe('leader');
    server.accept('a');
    server.accept('b');
    expect(server.state).toMatchObject({ role: 'follower', commitIndex: 3 });
  });

  it('gets heartbeats until the removal is committed', () => {
    const server = leader();
    remove(server, 'c');
    expect(server.passToWake().sent('appendEntries', 'c')).toHaveLength(1);
  });

  it('is also sent the final configuration of a joint change', () => {
    const server = leader({ learners: ['d', 'e'] });
    server.change({ type: 'set', voters: membersOf(['a', 'd', 'e']), learners: [] });
    server.stored();
    server.accept('b');
    const left = server.accept('d');
    expect(formatConfiguration(server.configuration)).toBe('a d e');
    for (const id of ['b', 'c']) {
      const sent = left.sent('appendEntries', id).flatMap(({ entries }) => entries);
      expect(sent.map(({ index }) => index)).toContain(3);
    }
  });

  it('does not campaign when it starts with a configuration that excludes it', () => {
    const server = new Server('c', { members: ['a', 'b'], log: [1] });
    for (let i = 0; i < 5; i++) expect(server.passToWake().messages).toEqual([]);
    expect(server.state.currentTerm).toBe(1);
  });

  it.each([
    ['with pre-vote', true],
    ['without pre-vote', false],
  ])('learns of a missed removal by campaigning %s, and does not disrupt the cluster', (_, preVote) => {
    const group = new Group(...['a', 'b', 'c'].map((id) => new Server(id, { preVote })));
    const [a, b, c] = [...group.servers.values()];
    group.campaign('a');
    group.isolate('c');
    group.command('a', { type: 'changeMembers', id: 1, change: { type: 'remove', member: 'c' } });
    expect(formatConfiguration(a!.configuration)).toBe('a b');
    group.heal();
    for (let i = 0; i < 3; i++) {
      group.heartbeat('a');
      b!.now = a!.now; // `b` has just heard from its leader
      group.heartbeat('a');
      if (c!.state.timers.election < Infinity) group.settle('c', c!.passToWake());
    }
    expect(group.outputsOf('c', 'removed')).toHaveLength(1);
    expect(c!.state.role).toBe('follower');
    expect([a!, b!].map(({ state }) => [state.role, state.currentTerm])).toEqual([
      ['leader', 1],
      ['follower', 1],
    ]);
  });

  it('learns of a missed removal even if it was a learner', () => {
    const group = new Group(...['a', 'b', 'c', 'd'].map((id) => new Server(id, { learners: ['d'] })));
    group.campaign('a');
    group.isolate('d');
    group.command('a', { type: 'changeMembers', id: 1, change: { type: 'remove', member: 'd' } });
    group.heal();
    group.settle('d', group.servers.get('d')!.passToWake());
    expect(group.outputsOf('d', 'removed')).toHaveLength(1);
  });

  it('does not restart its election timer by voting after a `removed` message', () => {
    const server = new Server('c', { log: [1] });
    server.receive('b', { type: 'removed', term: 1, index: 2 });
    const vote = { type: 'requestVote', term: 2, lastLogIndex: 1, lastLogTerm: 1, transfer: false } as const;
    expect(server.receive('a', vote).sent('requestVoteReply')).toMatchObject([{ voteGranted: true }]);
    expect(server.state.timers.election).toBe(Infinity);
  });

  it('stops its election timer on a `removed` message, until a leader contacts it', () => {
    const server = new Server('c', { log: [1] });
    expect(server.receive('b', { type: 'removed', term: 1, index: 2 }).outputsOf('removed')).toHaveLength(1);
    expect(server.receive('a', { type: 'removed', term: 1, index: 2 }).outputsOf('removed')).toEqual([]);
    expect(server.machine.wakeAt).toBe(Infinity);
    server.append('a');
    expect(server.passToWake().sent('preVote')).toHaveLength(2);
  });

  it("ignores a `removed` message if a leader's append follows in the same batch", () => {
    const server = new Server('c', { log: [1] });
    const heartbeat = { term: 1, prevLogIndex: 1, prevLogTerm: 1, entries: [], leaderCommit: 1, round: 1 };
    const taken = server.step(
      { type: 'message', from: 'b', message: { type: 'removed', term: 1, index: 2 } },
      { type: 'message', from: 'a', message: { type: 'appendEntries', ...heartbeat } },
    );
    expect(taken.outputsOf('removed')).toEqual([]);
    expect(server.machine.wakeAt).toBeLessThan(Infinity);
  });

  /** Member `c`, with entry 1 (term 1) committed and an uncommitted configuration at entry 3 (term 2). */
  function withUncommittedConfiguration(): Server {
    const server = new Server('c', { log: [1] });
    const added = configurationEntry(3, 2, configurationOf(['a', 'b', 'c'], { learners: ['d'] }));
    server.append('a', { term: 2, leaderCommit: 1, entries: [entry(2, 2), added] });
    return server;
  }

  it.each([
    ['ignores `removed` from a non-member', 'x', 9, 9, false],
    ['ignores `removed` for an index that it has already committed', 'b', 9, 1, false],
    ['ignores `removed` for an index before its latest configuration', 'b', 2, 2, false],
    ['accepts `removed` for the index and term of its latest configuration', 'b', 2, 3, true],
    ['ignores `removed` for a higher index in an older term', 'b', 1, 9, false],
    ['accepts `removed` for a lower index in a newer term', 'b', 3, 2, true],
  ])('%s', (_, from, term, index, believes) => {
    expect(
      withUncommittedConfiguration().receive(from, { type: 'removed', term, index }).outputsOf('removed'),
    ).toHaveLength(believes ? 1 : 0);
  });

  it('is not sent `removed` until the removal is committed', () => {
    const server = leader();
    remove(server, 'c');
    const question = { type: 'preVote', term: 2, lastLogIndex: 1, lastLogTerm: 1 } as const;
    expect(server.receive('c', question).sent('removed')).toEqual([]);
    server.stored();
    server.accept('b');
    expect(server.receive('c', question).sent('removed')).toEqual([{ type: 'removed', term: 1, index: 2 }]);
    expect(server.receive('b', question).sent('removed')).toEqual([]);
  });

  it("cannot raise the leader's term by replying with a higher term", () => {
    const server = leader();
    remove(server, 'c');
    const none = { prevLogIndex: 1, conflictTerm: 0, conflictIndex: 0, round: 0 };
    server.receive('c', { type: 'appendEntriesReply', success: false, term: 9, ...none });
    server.receive('c', { type: 'requestVoteReply', term: 9, voteGranted: false });
    expect(server.state).toMatchObject({ role: 'leader', currentTerm: 1 });
  });

  it('stops counting towards a quorum even before the removal commits', () => {
    const server = leader({ members: ['a', 'b', 'c', 'd'] });
    remove(server, 'd');
    server.stored();
    server.accept('d');
    expect(server.state.commitIndex).toBe(1);
    server.accept('b');
    expect(server.state.commitIndex).toBe(2);
  });

  it('can be added again, and is then probed from scratch', () => {
    const server = leader();
    remove(server, 'c');
    server.stored();
    server.accept('b');
    server.change({ type: 'add', member: { id: 'c', address: null }, as: 'voter' });
    expect(server.state.peers.find(({ id }) => id === 'c')).toMatchObject({ matchIndex: 0, flow: 'probe' });
  });
});
