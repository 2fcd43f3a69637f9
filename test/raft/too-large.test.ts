import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../src/entries/core.ts';
import { machineStatus } from '../../src/raft/leader-log/node/status.ts';
import { Group, Server, type ServerOptions, type StepResult } from './script.ts';

/** Sends the commands that a host issues after dropping an oversized message. */
function limit(server: Server, peer: NodeId, maxBytes: number): StepResult {
  return server.step(
    { type: 'command', command: { type: 'limit', peer, maxBytes } },
    { type: 'command', command: { type: 'unreachable', peer } },
  );
}

function propose(server: Server, ...sizes: readonly number[]): StepResult {
  return server.command({ type: 'propose', id: 1, payloads: sizes.map((size) => new Uint8Array(size)) });
}

/** The indexes of the entries in each append to a follower. */
function sent(taken: StepResult, to: NodeId): number[][] {
  return taken.sent('appendEntries', to).map(({ entries }) => entries.map(({ index }) => index));
}

/** A leader with entry 1; entry 2 does not fit into a message to `b`, which has entry 1. */
function leaderWithOversizedEntry(options: ServerOptions = {}): Server {
  const server = new Server('a', options).lead();
  server.command({ type: 'applied', index: 1 });
  propose(server, 1000);
  server.stored();
  limit(server, 'b', 500);
  return server;
}

/** Delivers a follower's rejection of an append at `prevLogIndex`: it lacks the entries from `first` onward. */
function refuse(server: Server, from: NodeId, prevLogIndex: number, first: number): StepResult {
  const refusal = { success: false, prevLogIndex, conflictTerm: 0, conflictIndex: first, round: 0 } as const;
  return server.receive(from, { type: 'appendEntriesReply', term: server.state.currentTerm, ...refusal });
}

/** Delivers a follower's rejection that shows it lacks entry 2. */
function lacks(server: Server, from: NodeId): StepResult {
  return refuse(server, from, 2, 2);
}

describe('a follower with a lower message size limit', () => {
  it('gets appends within its limit, while other followers are unaffected', () => {
    const server = new Server('a').lead();
    expect(sent(propose(server, 100, 100, 100, 100), 'c')).toEqual([[2, 3, 4, 5]]);
    expect(sent(limit(server, 'b', 400), 'b')).toEqual([[2, 3]]);
    expect(sent(server.accept('b', 3), 'b')).toEqual([[4, 5]]);
    expect(sent(propose(server, 100, 100, 100), 'c')).toEqual([[6, 7, 8]]);
  });

  it('gets a smaller append immediately, even while being probed', () => {
    const server = new Server('a').lead();
    server.step({ type: 'peer', id: 'b', up: true });
    propose(server, 100, 100, 100, 100);
    expect(sent(limit(server, 'b', 400), 'b')).toEqual([[2, 3]]);
  });

  it('gets a command exactly as large as its limit, regardless of overhead', () => {
    const server = new Server('a').lead();
    propose(server, 400);
    expect(sent(limit(server, 'b', 400), 'b')).toEqual([[2]]);
  });

  it('gets full-size appends again after reconnecting, since its limit may have changed', () => {
    const server = new Server('a').lead();
    propose(server, 100, 100, 100, 100);
    limit(server, 'b', 400);
    expect(sent(server.step({ type: 'peer', id: 'b', up: true }), 'b')).toEqual([[2, 3, 4, 5]]);
  });

  it('is not resent entries immediately when the reported limit is unchanged', () => {
    const server = leaderWithOversizedEntry();
    propose(server, 1);
    expect(limit(server, 'b', 500).messages).toEqual([]);
  });

  it('gets entries read from the journal within its limit', () => {
    const server = new Server('a', { log: [1, 1, 1, 1], logMemoryBytes: 0 });
    server.elect();
    server.stored();
    server.accept('c');
    const refusal = { success: false, prevLogIndex: 4, conflictTerm: 0, conflictIndex: 1, round: 0 } as const;
    server.receive('b', { type: 'appendEntriesReply', term: server.state.currentTerm, ...refusal });
    expect(limit(server, 'b', 140).outputsOf('readLog')).toEqual([]); // a read is already pending
    const entries = [1, 2, 3, 4].map((index) => server.journal.get(index)!);
    const taken = server.command({ type: 'logRead', reader: 'b', entries });
    expect(sent(taken, 'b')).toEqual([[1, 2]]);
  });

  it('gets snapshot chunks within its limit', () => {
    const server = new Server('a', { snapshotChunkBytes: 1000, ordered: true }).lead();
    propose(server, 100, 100);
    server.stored();
    server.accept('c');
    server.command({ type: 'applied', index: 3 });
    server.command({ type: 'snapshot', index: 3 });
    server.command({ type: 'compacted', index: 3, firstIndex: 4 });
    const refusal = { success: false, prevLogIndex: 3, conflictTerm: 0, conflictIndex: 2, round: 1 } as const;
    const asked = server.receive('b', { type: 'appendEntriesReply', term: 1, ...refusal });
    expect(asked.outputsOf('readSnapshot')).toMatchObject([{ maxBytes: 1000 }]);
    server.command({ type: 'snapshotRead', to: 'b', index: 3, offset: 0, data: new Uint8Array(1000), done: false });
    server.command({ type: 'limit', peer: 'b', maxBytes: 300 });
    server.command({ type: 'snapshotFailed', peer: 'b' });
    expect(server.passToWake().outputsOf('readSnapshot')).toMatchObject([{ offset: 0, maxBytes: 300 }]);
  });
});

describe("an entry that exceeds a follower's message size limit", () => {
  it('is skipped at first, in case the follower already has it', () => {
    const server = leaderWithOversizedEntry();
    const { prevLogIndex, entries } = propose(server, 1).sent('appendEntries', 'b')[0]!;
    expect([prevLogIndex, entries.length]).toEqual([2, 1]);
    expect(server.accept('b', 3).outputsOf('tooLarge')).toEqual([]);
    expect(sent(propose(server, 1), 'b')).toEqual([[4]]);
  });

  it('is reported as `tooLarge` once, when the follower turns out to lack it', () => {
    const server = leaderWithOversizedEntry();
    expect(lacks(server, 'b').outputsOf('tooLarge')).toEqual([{ type: 'tooLarge', peer: 'b', index: 2 }]);
    expect(propose(server, 1).outputsOf('tooLarge')).toEqual([]);
  });

  it.each([
    ['both', 2],
    ['the second', 3],
  ])('is reported even if the next entry is also too large, when the follower lacks %s', (_, first) => {
    const server = leaderWithOversizedEntry();
    propose(server, 1000);
    expect(refuse(server, 'b', 3, first).outputsOf('tooLarge')).toEqual([
      { type: 'tooLarge', peer: 'b', index: first },
    ]);
  });

  it('does not block other followers or commits', () => {
    const server = leaderWithOversizedEntry();
    lacks(server, 'b');
    expect(sent(propose(server, 1), 'c')).toEqual([[3]]);
    server.stored();
    server.accept('c');
    expect(server.state).toMatchObject({ role: 'leader', commitIndex: 3 });
  });

  it('triggers a snapshot for the follower as soon as the entry is applied', () => {
    const server = leaderWithOversizedEntry();
    server.accept('c');
    expect(lacks(server, 'b').outputsOf('snapshotNeeded')).toEqual([]);
    expect(server.command({ type: 'applied', index: 2 }).outputsOf('snapshotNeeded')).toHaveLength(1);
    server.command({ type: 'snapshot', index: 2 });
    const taken = server.command({ type: 'compacted', index: 2, firstIndex: 1 });
    expect(taken.outputsOf('readSnapshot')).toMatchObject([{ to: 'b', index: 2 }]);
    expect(taken.outputsOf('snapshotNeeded')).toEqual([]);
  });

  it('triggers another snapshot if the completed snapshot does not cover it', () => {
    const server = leaderWithOversizedEntry();
    server.accept('c');
    server.command({ type: 'applied', index: 2 });
    lacks(server, 'b');
    const taken = server.command({ type: 'compacted', index: 1, firstIndex: 1 });
    expect(taken.outputsOf('snapshotNeeded')).toHaveLength(1);
  });

  it('triggers another snapshot if the first fails', () => {
    const server = leaderWithOversizedEntry();
    server.accept('c');
    server.command({ type: 'applied', index: 2 });
    expect(lacks(server, 'b').outputsOf('snapshotNeeded')).toHaveLength(1);
    expect(lacks(server, 'b').outputsOf('snapshotNeeded')).toEqual([]);
    expect(server.command({ type: 'snapshotNotTaken' }).outputsOf('snapshotNeeded')).toHaveLength(1);
  });

  it('triggers another snapshot after the leader is re-elected', () => {
    const server = leaderWithOversizedEntry();
    server.accept('c');
    server.command({ type: 'applied', index: 2 });
    expect(lacks(server, 'b').outputsOf('snapshotNeeded')).toHaveLength(1);
    server.append('c', { term: 2 });
    server.elect();
    limit(server, 'b', 500);
    lacks(server, 'b'); // the entry is skipped at first, in case `b` has it
    expect(lacks(server, 'b').outputsOf('snapshotNeeded')).toHaveLength(1);
  });

  it('is sent again after the follower reconnects', () => {
    const server = leaderWithOversizedEntry();
    lacks(server, 'b');
    expect(sent(server.step({ type: 'peer', id: 'b', up: true }), 'b')).toEqual([[2]]);
  });
});

describe('a leader with an entry that is too large for a majority', () => {
  it('hands over to a follower, which overwrites the entry', () => {
    const group = new Group(...['a', 'b', 'c'].map((id) => new Server(id)));
    group.campaign('a');
    const a = group.servers.get('a')!;
    group.lose = ({ message }) => message.type === 'appendEntries' && message.entries.some(({ index }) => index === 2);
    group.settle('a', propose(a, 1000));
    for (const id of ['b', 'c']) group.settle('a', limit(a, id, 500));
    group.lose = () => false;
    group.heartbeat('a');
    expect(a.state).toMatchObject({ role: 'follower', commitIndex: 2 });
    expect(a.state.log.entries.at(-1)).toMatchObject({ index: 2, type: 'noop', term: 2 });
  });

  it('keeps leading if the followers that lack the entry do not form a quorum', () => {
    const server = leaderWithOversizedEntry({ members: ['a', 'b', 'c', 'd'] });
    limit(server, 'c', 500);
    lacks(server, 'b');
    lacks(server, 'c');
    expect(server.state.role).toBe('leader');
  });

  it('does not count an unresponsive follower towards that majority, and keeps leading', () => {
    const server = leaderWithOversizedEntry({ members: ['a', 'b', 'c', 'd', 'e'] });
    for (const id of ['c', 'd']) limit(server, id, 500);
    lacks(server, 'd');
    for (let beat = 0; beat < 10; beat++) {
      server.pass(10);
      for (const id of ['b', 'c', 'e']) server.accept(id, 1);
    }
    for (const id of ['b', 'c']) lacks(server, id);
    expect(server.state.role).toBe('leader');
  });

  it('hands over to the follower with the longest log', () => {
    const server = new Server('a').lead();
    propose(server, 600);
    server.accept('c', 2);
    propose(server, 1000);
    limit(server, 'b', 500);
    limit(server, 'c', 700);
    refuse(server, 'b', 3, 2);
    const taken = refuse(server, 'c', 3, 3);
    expect(taken.messages.filter(({ message }) => message.type === 'timeoutNow').map(({ to }) => to)).toEqual(['c']);
  });

  it('keeps leading if the entry is already committed', () => {
    const server = leaderWithOversizedEntry();
    server.accept('c', 2);
    limit(server, 'c', 500);
    lacks(server, 'b');
    expect(server.state).toMatchObject({ role: 'leader', commitIndex: 2 });
  });
});

it('a leader blocked by an oversized entry hands over to a voter, even if a learner is ahead', () => {
  const server = new Server('a', { learners: ['d'] }).lead();
  propose(server, 600);
  server.accept('d', 2);
  propose(server, 1000);
  for (const id of ['b', 'c', 'd']) limit(server, id, 500);
  refuse(server, 'd', 3, 3);
  refuse(server, 'b', 3, 2);
  expect(refuse(server, 'c', 3, 2).sent('timeoutNow', 'b')).toHaveLength(1);
});

it('the status names the entry that is too large for a follower', () => {
  const server = leaderWithOversizedEntry();
  lacks(server, 'b');
  expect(machineStatus('a', server.state, server.now).peers.map((peer) => peer.tooLargeIndex)).toEqual([2, null]);
});

it("a non-leader sends no messages when it learns a peer's message size limit", () => {
  expect(limit(new Server('a'), 'b', 500).messages).toEqual([]);
});
