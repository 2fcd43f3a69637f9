import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../src/entries/core.ts';
import { Group, Server, type Message, type ServerOptions, type StepResult } from './script.ts';

/** A follower of `a` in term 1. */
function follower(options: ServerOptions = {}): Server {
  const server = new Server('b', { log: [1], incarnation: 5, ...options });
  server.append('a');
  return server;
}

/** A leader that has committed the entry that began its term, at index 1. */
function leader(options: ServerOptions = {}): Server {
  return new Server('a', options).lead();
}

function read(server: Server, id = 1): StepResult {
  return server.command({ type: 'read', id });
}

/** Delivers the leader's `readIndexReply`. */
function answer(server: Server, fields: Partial<Message<'readIndexReply'>> = {}, from: NodeId = 'a'): StepResult {
  const { currentTerm: term } = server.state;
  return server.receive(from, { type: 'readIndexReply', term, incarnation: 5, ask: 1, index: 1, ...fields });
}

function ask(server: Server, from: NodeId, number = 1, incarnation = 5): StepResult {
  const { currentTerm: term } = server.state;
  return server.receive(from, { type: 'readIndex', term, incarnation, ask: number });
}

function readable(taken: StepResult): number[] {
  return taken.outputsOf('readable').map(({ id }) => id);
}

describe('a follower read (thesis, section 6.4)', () => {
  it('sends `readIndex` to the leader, and becomes readable at the returned index', () => {
    const server = follower();
    const question = { type: 'readIndex', term: 1, incarnation: 5, ask: 1 };
    expect(read(server).messages).toEqual([{ to: 'a', message: question, after: 0 }]);
    expect(answer(server, { index: 9 }).outputsOf('readable')).toEqual([{ type: 'readable', id: 1, index: 9 }]);
  });

  it('works on learners too', () => {
    expect(read(follower({ members: ['a', 'c'], learners: ['b'] })).sent('readIndex', 'a')).toHaveLength(1);
  });

  it('shares one `readIndex` request with the other reads of its batch', () => {
    const server = follower();
    const reads = [1, 2, 3].map((id) => ({ type: 'command', command: { type: 'read', id } }) as const);
    expect(server.step(...reads).sent('readIndex')).toHaveLength(1);
    expect(readable(answer(server))).toEqual([1, 2, 3]);
  });

  it('is not confirmed by the reply to an earlier request', () => {
    const server = follower();
    read(server, 1);
    read(server, 2);
    expect(readable(answer(server, { ask: 1 }))).toEqual([1]);
    expect(readable(answer(server, { ask: 2 }))).toEqual([2]);
  });

  it('is not confirmed by a reply that arrives before its own request is sent', () => {
    const server = follower();
    read(server, 1);
    const index = { type: 'readIndexReply', term: 1, incarnation: 5, ask: 1, index: 1 } as const;
    const late = { type: 'command', command: { type: 'read', id: 2 } } as const;
    expect(readable(server.step(late, { type: 'message', from: 'a', message: index }))).toEqual([1]);
  });

  it('is confirmed by the reply to a later request', () => {
    const server = follower();
    read(server, 1);
    read(server, 2);
    expect(readable(answer(server, { ask: 2 }))).toEqual([1, 2]);
  });

  it('is confirmed only once when the reply is duplicated', () => {
    const server = follower();
    read(server);
    answer(server);
    expect(answer(server).outputs).toEqual([]);
  });

  it.each([
    ['meant for an earlier incarnation', { incarnation: 4 }, 'a'],
    ['from an older term', { term: 0 }, 'a'],
    ['from a non-leader', {}, 'c'],
  ])('is not confirmed by a reply %s', (_, fields, from) => {
    const server = follower();
    read(server);
    expect(answer(server, fields, from).outputsOf('readable')).toEqual([]);
    expect(readable(answer(server))).toEqual([1]);
  });

  it('resends its request on a heartbeat after one interval without a reply', () => {
    const server = follower();
    read(server, 1);
    expect(server.append('a', { round: 1 }).sent('readIndex')).toEqual([]);
    server.now += 10; // the heartbeat interval
    expect(server.append('a', { round: 2 }).sent('readIndex')).toMatchObject([{ ask: 2 }]);
    expect(readable(answer(server, { ask: 2 }))).toEqual([1]);
  });

  it('does not resend a request that was answered', () => {
    const server = follower();
    read(server, 1);
    answer(server);
    server.now += 10;
    expect(server.append('a', { round: 1 }).sent('readIndex')).toEqual([]);
  });

  it('is confirmed by the first reply even after the request was resent', () => {
    const server = follower();
    read(server, 1);
    server.now += 10;
    server.append('a', { round: 1 });
    expect(readable(answer(server, { ask: 1 }))).toEqual([1]);
  });

  it('sends its request only once the new term is durable', () => {
    const server = new Server('b', { log: [1] });
    server.append('a', { term: 2 });
    expect(read(server).after('readIndex')).toEqual([1]);
  });

  it('is refused when no leader is known', () => {
    const refused = { type: 'refused', id: 1, reason: 'notLeader', leader: null };
    expect(read(new Server('b')).outputs).toEqual([refused]);
  });

  it('is refused when the leader changes, naming the new leader', () => {
    const server = follower();
    read(server);
    const refused = { type: 'refused', id: 1, reason: 'notLeader', leader: 'c' };
    expect(server.append('c', { term: 2 }).outputsOf('refused')).toEqual([refused]);
  });

  it('stops counting towards `maxPendingReads` once refused after a leader change', () => {
    const server = follower({ maxPendingReads: 1 });
    read(server, 1);
    server.append('c', { term: 2 });
    expect(read(server, 2).sent('readIndex', 'c')).toHaveLength(1);
  });

  it('is refused when the leader is gone', () => {
    const server = follower();
    read(server);
    const refused = { type: 'refused', id: 1, reason: 'notLeader', leader: null };
    expect(server.passToWake().outputsOf('refused')).toEqual([refused]);
  });

  it('is refused when the follower becomes leader, even within a single step', () => {
    const server = follower({ members: ['a', 'b'] });
    server.append('a', { entries: [{ type: 'configuration', index: 2, term: 1, data: { voters: [{ id: 'b', address: null }], outgoing: [], learners: [] } }] }); // prettier-ignore
    server.stored();
    read(server);
    const taken = server.receive('a', { type: 'timeoutNow', term: 1 });
    expect(server.state.role).toBe('leader');
    expect(taken.outputsOf('refused')).toEqual([{ type: 'refused', id: 1, reason: 'notLeader', leader: 'b' }]);
  });

  it('is refused at `maxPendingReads` until a pending read is confirmed', () => {
    const server = follower({ maxPendingReads: 2 });
    read(server, 1);
    read(server, 2);
    expect(read(server, 3).outputs).toEqual([{ type: 'refused', id: 3, reason: 'overloaded', leader: 'a' }]);
    answer(server, { ask: 1 });
    expect(read(server, 4).outputsOf('refused')).toEqual([]);
  });
});

describe('a leader that receives `readIndex`', () => {
  it('answers with its commit index once a majority confirmed that it leads', () => {
    const server = leader();
    const asked = ask(server, 'b', 3);
    expect(asked.sent('readIndexReply')).toEqual([]);
    const { round } = asked.sent('appendEntries', 'c')[0]!;
    const reply = { type: 'readIndexReply', term: 1, incarnation: 5, ask: 3, index: 1 };
    expect(server.accept('c', 1, round).messages).toContainEqual({ to: 'b', message: reply, after: 0 });
  });

  it('replies with the commit index at the time of the request', () => {
    const server = leader();
    const { round } = ask(server, 'b').sent('appendEntries', 'c')[0]!;
    server.propose(1);
    server.stored();
    server.accept('c', 2);
    expect(server.accept('c', 2, round).sent('readIndexReply')).toMatchObject([{ index: 1 }]);
  });

  it('does not confirm a request with a heartbeat round that started before it', () => {
    const server = leader();
    const { round } = ask(server, 'b', 1).sent('appendEntries', 'c')[0]!;
    ask(server, 'b', 2);
    expect(server.accept('c', 1, round).sent('readIndexReply')).toMatchObject([{ ask: 1 }]);
  });

  it('waits until it has committed an entry of its term', () => {
    const server = new Server('a', { log: [1], committed: 1 });
    server.elect();
    server.stored();
    ask(server, 'b');
    expect(server.accept('c', 1, server.state.round).sent('readIndexReply')).toEqual([]);
    const { round } = server.accept('c', 2).sent('appendEntries', 'c').at(-1)!;
    expect(server.accept('c', 2, round).sent('readIndexReply')).toMatchObject([{ index: 2 }]);
  });

  it('confirms follower reads and local reads in one heartbeat round', () => {
    const server = leader();
    const question = (from: NodeId) => {
      const message = { type: 'readIndex', term: 1, incarnation: 5, ask: 1 } as const;
      return { type: 'message', from, message } as const;
    };
    const own = { type: 'command', command: { type: 'read', id: 9 } } as const;
    const { round } = server.step(question('b'), own, question('c')).sent('appendEntries', 'c')[0]!;
    const taken = server.accept('c', 1, round);
    expect(taken.sent('readIndexReply')).toHaveLength(2);
    expect(readable(taken)).toEqual([9]);
  });

  it('counts local and follower reads together towards `maxPendingReads`', () => {
    const server = leader({ maxPendingReads: 2 });
    read(server, 1);
    ask(server, 'b', 1);
    ask(server, 'b', 2);
    expect(server.state.reads).toHaveLength(2);
    expect(read(server, 2).outputsOf('refused')).toMatchObject([{ id: 2, reason: 'overloaded' }]);
  });

  it('silently drops follower requests when it steps down', () => {
    const server = leader();
    ask(server, 'b', 1);
    const taken = server.append('c', { term: 2 });
    expect(taken.outputsOf('refused')).toEqual([]);
    expect(server.state.reads).toEqual([]);
  });

  it('ignores requests from non-members', () => {
    const server = leader();
    expect(ask(server, 'x').messages).toEqual([]);
    expect(server.state.reads).toEqual([]);
  });

  it('steps down without replying if the request has a newer term', () => {
    const server = leader();
    const taken = server.receive('b', { type: 'readIndex', term: 2, incarnation: 5, ask: 1 });
    expect(taken.sent('readIndexReply')).toEqual([]);
    expect(server.state.role).toBe('follower');
  });
});

describe('reads on all servers of a cluster', () => {
  it('see all earlier commits, even on a lagging follower', () => {
    const group = new Group(...['a', 'b', 'c'].map((id) => new Server(id)));
    group.campaign('a');
    group.isolate('c');
    group.settle('a', group.servers.get('a')!.propose(1));
    const { commitIndex } = group.servers.get('a')!.state;
    expect(group.servers.get('c')!.state.commitIndex).toBeLessThan(commitIndex);
    group.heal();
    for (const id of ['a', 'b', 'c']) group.command(id, { type: 'read', id: 1 });
    for (const id of ['a', 'b', 'c']) expect(group.outputsOf(id, 'readable')).toMatchObject([{ index: commitIndex }]);
  });

  it('are not answered by a leader that was replaced and does not know it', () => {
    const group = new Group(...['a', 'b', 'c', 'd', 'e'].map((id) => new Server(id, { members: ['a', 'b', 'c', 'd', 'e'] }))); // prettier-ignore
    group.campaign('a');
    group.isolate('a', 'b');
    group.campaign('c');
    expect(group.servers.get('c')!.state.role).toBe('leader');
    group.heal();
    group.lose = ({ from, to }) => ['a', 'b'].includes(from) !== ['a', 'b'].includes(to);
    group.command('b', { type: 'read', id: 1 });
    group.heartbeat('a');
    expect(group.outputsOf('b', 'readable')).toEqual([]);
  });
});

it("a new leader merges a follower's repeated `readIndex` requests until its first commit", () => {
  const server = new Server('a', { maxPendingReads: 2 });
  server.elect(); // the no-op is not committed yet
  for (let number = 1; number <= 300; number++) ask(server, 'b', number);
  ask(server, 'b', 299); // out of order
  ask(server, 'b', 1, 6); // from another incarnation
  expect(server.state.reads).toMatchObject([
    { from: 'b', id: 300, incarnation: 5 },
    { from: 'b', id: 1, incarnation: 6 },
  ]);
});

it('a follower with the default incarnation ignores the read index that an earlier run requested', () => {
  const [earlier, later] = [follower({ incarnation: 0 }), follower({ incarnation: 0 })];
  later.now += 0.5;
  const request = (server: Server) => (read(server).messages[0]!.message as Message<'readIndex'>).incarnation;
  const [old, current] = [request(earlier), request(later)];
  expect(readable(answer(later, { incarnation: old }))).toEqual([]);
  expect(readable(answer(later, { incarnation: current }))).toEqual([1]);
});
