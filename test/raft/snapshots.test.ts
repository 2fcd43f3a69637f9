import { describe, expect, it } from 'vitest';
import { configurationOf, entries, Server, type Message, type ServerOptions, type StepResult } from './script.ts';

const members = configurationOf(['a', 'b', 'c']);

/** Stores a snapshot at `index` and compacts the log. */
function compact(server: Server, index: number, firstIndex = index + 1): void {
  server.command({ type: 'snapshot', index });
  server.command({ type: 'compacted', index, firstIndex });
}

/** A leader whose snapshot covers index 4; b has nothing, c everything. */
function leader(options: ServerOptions = {}): Server {
  const server = new Server('a', { log: [1, 1, 2, 2], committed: 4, ...options });
  compact(server, 4);
  server.elect();
  server.stored();
  server.accept('c', 5);
  return server;
}

/** Delivers a rejection from `b` that shows its log is empty. */
function reportEmptyLog(server: Server): StepResult {
  const refusal = { success: false, prevLogIndex: 4, conflictTerm: 0, conflictIndex: 1, round: 0 } as const;
  return server.receive('b', { type: 'appendEntriesReply', term: server.state.currentTerm, ...refusal });
}

function snapshotRead(server: Server, offset: number, data: number[] | null, done = false, index = 4): StepResult {
  const bytes = data === null ? null : Uint8Array.from(data);
  return server.command({ type: 'snapshotRead', to: 'b', index, offset, data: bytes, done });
}

function answer(server: Server, offset: number, installed = false, lastIncludedIndex = 4): StepResult {
  const { currentTerm: term } = server.state;
  return server.receive('b', { type: 'installSnapshotReply', term, lastIncludedIndex, offset, installed });
}

describe('storing a snapshot', () => {
  it('emits a `checkpoint` output that carries the term and vote', () => {
    const server = new Server('a', { log: [1, 2, 2], term: 5, votedFor: 'b', committed: 3 });
    const taken = server.command({ type: 'snapshot', index: 3 });
    const carry = [{ type: 'hardState', term: 5, votedFor: 'b' }];
    expect(taken.outputs).toEqual([
      { type: 'checkpoint', index: 3, term: 2, configuration: members, firstIndex: 1, carry },
    ]);
  });

  it('compacts the log only once the snapshot is durable', () => {
    const server = new Server('a', { log: [1, 2, 2], committed: 3 });
    server.command({ type: 'snapshot', index: 3 });
    expect(server.state.log).toMatchObject({ firstIndex: 1, snapshotIndex: 0 });
    server.command({ type: 'compacted', index: 3, firstIndex: 3 });
    expect(server.state.log).toMatchObject({ firstIndex: 3, snapshotIndex: 3, snapshotTerm: 2, lastIndex: 3 });
  });

  it("waits until the log is durable up to the snapshot's index, to avoid a gap", () => {
    const server = new Server('a', { log: [1] });
    server.append('b', { entries: entries(1, 1, 1), leaderCommit: 3 });
    server.command({ type: 'applied', index: 3 });
    expect(server.command({ type: 'snapshot', index: 3 }).outputsOf('checkpoint')).toEqual([]);
    expect(server.stored(1).outputsOf('checkpoint')).toEqual([]);
    expect(server.stored(2).outputsOf('checkpoint')).toMatchObject([{ index: 3, term: 1 }]);
  });

  it('includes the new term in the checkpoint if the term changed in the same input batch', () => {
    const server = new Server('a', { log: [1], committed: 1, checkQuorum: false });
    server.machine.step(
      {
        type: 'message',
        from: 'b',
        message: { type: 'requestVote', term: 4, lastLogIndex: 0, lastLogTerm: 0, transfer: false },
      },
      0,
    );
    const taken = server.command({ type: 'snapshot', index: 1 });
    expect(taken.writes).toMatchObject([{ type: 'hardState', term: 4 }]);
    expect(taken.outputsOf('checkpoint')).toMatchObject([{ carry: [{ term: 4, votedFor: null }] }]);
  });

  it('is skipped for an index that a snapshot already covers', () => {
    const server = new Server('a', { log: [1, 1, 1], committed: 3 });
    compact(server, 3);
    expect(server.command({ type: 'snapshot', index: 3 }).outputsOf('checkpoint')).toEqual([]);
    expect(server.command({ type: 'snapshot', index: 2 }).outputsOf('checkpoint')).toEqual([]);
  });

  it('ignores a late `compacted` command for an older snapshot', () => {
    const server = new Server('a', { log: [1, 1, 1], committed: 3 });
    compact(server, 3, 2);
    const before = structuredClone(server.state);
    server.command({ type: 'compacted', index: 2, firstIndex: 3 });
    expect(server.state).toEqual(before);
  });

  it('keeps the configuration in effect at its index, and all later configurations', () => {
    const server = new Server('a', { log: [1], committed: 1 });
    const data = configurationOf(['a', 'b']);
    server.append('b', {
      entries: [{ type: 'configuration', index: 2, term: 1, data }, ...entries(2, 1)],
      leaderCommit: 3,
    });
    server.stored();
    server.command({ type: 'applied', index: 3 });
    expect(server.command({ type: 'snapshot', index: 1 }).outputsOf('checkpoint')).toMatchObject([
      { configuration: members },
    ]);
    server.command({ type: 'compacted', index: 1, firstIndex: 2 });
    expect(server.state.configurations).toEqual([
      { index: 1, configuration: members },
      { index: 2, configuration: data },
    ]);
    expect(server.command({ type: 'snapshot', index: 3 }).outputsOf('checkpoint')).toMatchObject([
      { configuration: data },
    ]);
  });
});

describe('sending a snapshot (section 7)', () => {
  it('starts when a follower needs compacted entries', () => {
    const taken = reportEmptyLog(leader({ snapshotChunkBytes: 3 }));
    expect(taken.outputs).toEqual([{ type: 'readSnapshot', to: 'b', index: 4, offset: 0, maxBytes: 3 }]);
    expect(taken.sent('appendEntries', 'b')).toEqual([]);
  });

  it('is not needed while the journal has all entries', () => {
    const server = new Server('a', { log: [1, 1, 2, 2], committed: 4 });
    compact(server, 4, 1);
    server.elect();
    expect(reportEmptyLog(server).outputsOf('readSnapshot')).toEqual([]);
    expect(server.state.peers[0]).toMatchObject({ flow: 'probe', nextIndex: 1 });
  });

  it('is needed when the predecessor of the first retained entry has been compacted', () => {
    const server = new Server('a', { log: [1, 1, 2, 2], committed: 4 });
    compact(server, 4, 2);
    server.elect();
    expect(reportEmptyLog(server).outputsOf('readSnapshot')).toHaveLength(1);
  });

  it('sends each chunk after the previous chunk is acknowledged', () => {
    const server = leader();
    reportEmptyLog(server);
    const first = snapshotRead(server, 0, [1, 2]).sent('installSnapshot', 'b');
    const position = { lastIncludedIndex: 4, lastIncludedTerm: 2, configuration: members, term: 3 };
    expect(first).toEqual([
      { type: 'installSnapshot', ...position, offset: 0, data: Uint8Array.of(1, 2), done: false },
    ]);
    expect(answer(server, 2).outputsOf('readSnapshot')).toMatchObject([{ offset: 2 }]);
    expect(snapshotRead(server, 2, [3], true).sent('installSnapshot')).toMatchObject([{ offset: 2, done: true }]);
  });

  it("resumes at the follower's offset, even if it is earlier than expected", () => {
    const server = leader();
    reportEmptyLog(server);
    snapshotRead(server, 0, [1, 2]);
    expect(answer(server, 1).outputsOf('readSnapshot')).toMatchObject([{ offset: 1 }]);
  });

  it('skips ahead to an offset that the follower already has', () => {
    const server = leader();
    reportEmptyLog(server);
    snapshotRead(server, 0, [1, 2]);
    expect(answer(server, 50).outputsOf('readSnapshot')).toMatchObject([{ offset: 50 }]);
  });

  it('resumes log replication once the snapshot is installed', () => {
    const server = leader();
    reportEmptyLog(server);
    snapshotRead(server, 0, [1], true);
    const taken = answer(server, 1, true);
    expect(server.state.peers[0]).toMatchObject({ matchIndex: 4, snapshot: null });
    expect(taken.sent('appendEntries', 'b')).toMatchObject([
      { prevLogIndex: 4, prevLogTerm: 2, entries: [{ index: 5 }] },
    ]);
  });

  it('counts the follower towards commits after the install', () => {
    const server = leader({ members: ['a', 'b'] });
    reportEmptyLog(server);
    snapshotRead(server, 0, [1], true);
    answer(server, 1, true);
    expect(server.accept('b', 5).outputsOf('apply')).toHaveLength(1);
  });

  it('does not resend a chunk on a duplicate reply', () => {
    const server = leader();
    reportEmptyLog(server);
    snapshotRead(server, 0, [1, 2]);
    expect(answer(server, 2).outputsOf('readSnapshot')).toMatchObject([{ offset: 2 }]);
    snapshotRead(server, 2, [3, 4]);
    expect(answer(server, 2).outputsOf('readSnapshot')).toEqual([]);
  });

  it('resends a chunk after a reconnection', () => {
    const server = leader();
    reportEmptyLog(server);
    snapshotRead(server, 0, [1, 2]);
    server.step({ type: 'peer', id: 'b', up: true });
    expect(server.pass(10).outputsOf('readSnapshot')).toMatchObject([{ offset: 0 }]);
  });

  it('reads one chunk at a time', () => {
    const server = leader();
    reportEmptyLog(server);
    for (let beat = 0; beat < 5; beat++) expect(server.pass(10).outputsOf('readSnapshot')).toEqual([]);
  });

  it('retries at the next heartbeat if a chunk could not be read', () => {
    const server = leader();
    reportEmptyLog(server);
    expect(snapshotRead(server, 0, null).outputs).toEqual([]);
    expect(server.pass(10).outputsOf('readSnapshot')).toMatchObject([{ index: 4, offset: 0 }]);
  });

  it('restarts when a newer snapshot replaces the snapshot being sent', () => {
    const server = leader();
    reportEmptyLog(server);
    snapshotRead(server, 0, [1, 2]);
    server.command({ type: 'applied', index: 5 });
    compact(server, 5);
    answer(server, 2);
    expect(snapshotRead(server, 2, null).outputsOf('readSnapshot')).toMatchObject([{ index: 5, offset: 0 }]);
  });

  it("sends the configuration at the snapshot's index, even if a newer snapshot exists", () => {
    const server = leader();
    reportEmptyLog(server);
    server.command({ type: 'applied', index: 5 });
    compact(server, 5);
    const [chunk] = snapshotRead(server, 0, [1, 2], true).sent('installSnapshot', 'b');
    expect(chunk).toMatchObject({ lastIncludedIndex: 4, configuration: members });
  });

  it.each([
    ['of another snapshot', 0, 3],
    ['from another offset', 7, 4],
  ])('does not send a chunk %s', (_, offset, index) => {
    const server = leader();
    reportEmptyLog(server);
    expect(snapshotRead(server, offset, [1], false, index).messages).toEqual([]);
  });

  it('does not send a chunk if the leader stepped down during the read', () => {
    const server = leader();
    reportEmptyLog(server);
    server.append('c', { term: 9 });
    expect(snapshotRead(server, 0, [1]).messages).toEqual([]);
  });

  it.each([
    ['for another snapshot', 3, true],
    ['that is a duplicate', 4, false],
  ])('ignores a reply %s', (_, index, installed) => {
    const server = leader();
    reportEmptyLog(server);
    snapshotRead(server, 0, [1, 2]);
    if (index === 4) answer(server, 2);
    const before = structuredClone(server.state);
    expect(answer(server, 2, installed, index).outputs).toEqual([]);
    expect(server.state).toEqual(before);
  });

  it('is cancelled when a heartbeat reply shows that the follower has caught up', () => {
    const server = leader();
    reportEmptyLog(server);
    expect(server.pass(10).sent('appendEntries', 'b')).toMatchObject([{ entries: [], round: 1 }]);
    server.accept('b', 4, 1);
    expect(server.state.peers[0]).toMatchObject({ matchIndex: 4, nextIndex: 5, snapshot: null });
  });

  it('is not disturbed by a refused heartbeat', () => {
    const server = leader();
    reportEmptyLog(server);
    reportEmptyLog(server);
    expect(server.state.peers[0]).toMatchObject({ flow: 'snapshot', snapshot: { index: 4, step: 'reading' } });
  });
});

function chunk(fields: Partial<Message<'installSnapshot'>> = {}): Message<'installSnapshot'> {
  const position = { lastIncludedIndex: 10, lastIncludedTerm: 3, configuration: members, term: 4 };
  return { type: 'installSnapshot', ...position, offset: 0, data: Uint8Array.of(1, 2), done: false, ...fields };
}

function received(server: Server, offset: number): StepResult {
  return server.command({ type: 'snapshotReceived', index: 10, offset });
}

describe('receiving a snapshot (figure 13)', () => {
  it('rejects a leader of an older term, replying with the newer term', () => {
    const server = new Server('a', { term: 5 });
    const taken = server.receive('b', chunk());
    expect(taken.sent('installSnapshotReply')).toMatchObject([{ term: 5, installed: false }]);
    expect(taken.outputs).toEqual([]);
  });

  it('passes each chunk to the host, and replies once the host confirms it', () => {
    const server = new Server('a', { term: 4 });
    const taken = server.receive('b', chunk());
    const carry = [{ type: 'hardState', term: 4, votedFor: null }];
    expect(taken.outputsOf('receiveSnapshot')).toMatchObject([{ index: 10, term: 3, offset: 0, done: false, carry }]);
    expect(taken.messages).toEqual([]);
    expect(received(server, 2).sent('installSnapshotReply', 'b')).toMatchObject([
      { lastIncludedIndex: 10, offset: 2, installed: false },
    ]);
    const next = server.receive('b', chunk({ offset: 2, data: Uint8Array.of(3), done: true }));
    expect(next.outputsOf('receiveSnapshot')).toMatchObject([{ offset: 2, done: true }]);
  });

  it('processes one chunk at a time', () => {
    const server = new Server('a', { term: 4 });
    server.receive('b', chunk());
    expect(server.receive('b', chunk()).outputs).toEqual([]);
    expect(server.receive('b', chunk({ offset: 2 })).outputs).toEqual([]);
  });

  it.each([
    ['that it already has', 0],
    ['beyond its offset', 7],
  ])('replies with its current offset to a chunk %s', (_, offset) => {
    const server = new Server('a', { term: 4 });
    server.receive('b', chunk());
    received(server, 2);
    const taken = server.receive('b', chunk({ offset }));
    expect(taken.outputs).toEqual([]);
    expect(taken.sent('installSnapshotReply')).toMatchObject([{ offset: 2, installed: false }]);
  });

  it('replies with offset 0 to a later chunk of an unknown snapshot', () => {
    const server = new Server('a', { term: 4 });
    const taken = server.receive('b', chunk({ offset: 7 }));
    expect(taken.sent('installSnapshotReply')).toMatchObject([{ offset: 0, installed: false }]);
  });

  it('writes a new term before passing the chunk to the host', () => {
    const server = new Server('a', { term: 3, votedFor: 'c' });
    const taken = server.receive('b', chunk());
    expect(taken.writes).toEqual([{ type: 'hardState', term: 4, votedFor: null }]);
    expect(taken.outputsOf('receiveSnapshot')).toMatchObject([{ carry: [{ term: 4, votedFor: null }] }]);
  });

  it('stores a vote cast in the same input batch together with the snapshot', () => {
    const server = new Server('a', { term: 4 });
    const vote = { type: 'requestVote', term: 5, lastLogIndex: 10, lastLogTerm: 3, transfer: true } as const;
    const taken = server.step(
      { type: 'message', from: 'b', message: chunk({ done: true }) },
      { type: 'message', from: 'c', message: vote },
    );
    expect(taken.sent('requestVoteReply', 'c')).toMatchObject([{ voteGranted: true }]);
    const carry = [{ type: 'hardState', term: 5, votedFor: 'c' }];
    expect(taken.outputsOf('receiveSnapshot')).toMatchObject([{ index: 10, offset: 0, done: true, carry }]);
  });

  it('does not start if an append in the same batch supersedes the snapshot', () => {
    const server = new Server('a', { log: [1], term: 4 });
    const append = {
      type: 'appendEntries',
      term: 4,
      prevLogIndex: 1,
      prevLogTerm: 1,
      leaderCommit: 0,
      round: 0,
    } as const;
    const taken = server.step(
      { type: 'message', from: 'b', message: chunk() },
      { type: 'message', from: 'b', message: { ...append, entries: entries(1, 4) } },
    );
    expect(taken.outputsOf('receiveSnapshot')).toEqual([]);
  });

  it('keeps the follower from campaigning', () => {
    const server = new Server('a', { term: 4 });
    server.now = 90;
    server.receive('b', chunk());
    expect(server.machine.wakeAt).toBeGreaterThanOrEqual(190);
    expect(server.state.leader).toBe('b');
  });

  it('restarts when a newer snapshot arrives', () => {
    const server = new Server('a', { term: 4 });
    server.receive('b', chunk());
    received(server, 2);
    const taken = server.receive('b', chunk({ lastIncludedIndex: 20 }));
    expect(taken.outputs.map(({ type }) => type).filter((type) => type !== 'role')).toEqual([
      'abandonSnapshot',
      'receiveSnapshot',
    ]);
    expect(taken.outputsOf('receiveSnapshot')).toMatchObject([{ index: 20, offset: 0 }]);
  });

  it("restarts for another leader's snapshot at the same index, whose bytes may differ", () => {
    const server = new Server('a', { term: 4 });
    server.receive('b', chunk());
    received(server, 2);
    const taken = server.receive('c', chunk({ term: 5 }));
    expect(taken.outputsOf('abandonSnapshot')).toHaveLength(1);
    expect(taken.outputsOf('receiveSnapshot')).toMatchObject([{ index: 10, offset: 0 }]);
  });

  it('is abandoned when an append supersedes the snapshot', () => {
    const server = new Server('a', { log: [1], term: 4 });
    server.receive('b', chunk());
    const taken = server.append('c', { term: 5, prevLogIndex: 1, entries: entries(1, 5) });
    expect(taken.outputsOf('abandonSnapshot')).toEqual([{ type: 'abandonSnapshot', index: 10 }]);
    expect(server.state.install).toBe(null);
  });

  it('restarts from offset 0 after `installFailed`', () => {
    const server = new Server('a', { term: 4 });
    server.receive('b', chunk());
    received(server, 2);
    server.command({ type: 'installFailed', index: 10 });
    const taken = server.receive('b', chunk({ offset: 2 }));
    expect(taken.sent('installSnapshotReply')).toMatchObject([{ offset: 0, installed: false }]);
    expect(server.receive('b', chunk()).outputsOf('receiveSnapshot')).toHaveLength(1);
  });

  it('restarts even if the next chunk arrives twice in the same batch as `installFailed`', () => {
    const server = new Server('a', { term: 4 });
    server.receive('b', chunk());
    received(server, 2);
    const next = { type: 'message', from: 'b', message: chunk({ offset: 2 }) } as const;
    server.machine.step(next, 0);
    server.machine.step({ type: 'command', command: { type: 'installFailed', index: 10 } }, 0);
    const taken = server.receive('b', next.message);
    expect(taken.outputsOf('receiveSnapshot')).toEqual([]);
    expect(taken.sent('installSnapshotReply')).toMatchObject([{ offset: 0, installed: false }]);
    expect(server.receive('b', chunk()).outputsOf('receiveSnapshot')).toHaveLength(1);
  });

  it('ignores `installFailed` for a different snapshot', () => {
    const server = new Server('a', { term: 4 });
    server.receive('b', chunk());
    server.command({ type: 'installFailed', index: 9 });
    expect(received(server, 2).sent('installSnapshotReply')).toMatchObject([{ offset: 2 }]);
  });

  it('defers a local snapshot until the incoming snapshot is abandoned', () => {
    const server = new Server('a', { log: [1, 1], term: 4, committed: 2 });
    server.receive('b', chunk());
    expect(server.command({ type: 'snapshot', index: 2 }).outputsOf('checkpoint')).toEqual([]);
    const taken = server.append('c', { term: 5, entries: entries(2, 5) });
    expect(taken.outputsOf('checkpoint')).toMatchObject([{ index: 2 }]);
  });
});

describe("a snapshot that the follower's log already covers", () => {
  it('is acknowledged without being installed, and the log is kept', () => {
    const server = new Server('a', { log: [1, 1, 3, 3, 3], term: 4 });
    const taken = server.receive('b', chunk({ lastIncludedIndex: 3 }));
    expect(taken.outputsOf('receiveSnapshot')).toEqual([]);
    expect(taken.sent('installSnapshotReply')).toMatchObject([{ lastIncludedIndex: 3, installed: true }]);
    expect(server.terms).toEqual([1, 1, 3, 3, 3]);
    expect(server.state.commitIndex).toBe(3);
  });

  it('aborts another incoming snapshot', () => {
    const server = new Server('a', { log: [1, 1, 3], term: 4 });
    server.receive('b', chunk());
    const taken = server.receive('b', chunk({ lastIncludedIndex: 3 }));
    expect(taken.outputsOf('abandonSnapshot')).toEqual([{ type: 'abandonSnapshot', index: 10 }]);
  });

  it('is acknowledged once the log is durable that far', () => {
    const server = new Server('a', { log: [3], term: 4 });
    server.append('b', { entries: entries(1, 3, 3) });
    const taken = server.receive('b', chunk({ lastIncludedIndex: 3 }));
    expect(taken.after('installSnapshotReply')).toEqual([2]);
  });

  it('is recognised by the commit index when its last entry has been compacted', () => {
    const server = new Server('a', { log: [1, 1, 3, 3], term: 4, committed: 4 });
    compact(server, 4);
    const taken = server.receive('b', chunk({ lastIncludedIndex: 2, lastIncludedTerm: 1 }));
    expect(taken.sent('installSnapshotReply')).toMatchObject([{ installed: true }]);
    expect(taken.outputsOf('receiveSnapshot')).toEqual([]);
  });

  it('a snapshot is still received if the entry at its index has a different term', () => {
    const server = new Server('a', { log: [1, 1, 2], term: 4 });
    const taken = server.receive('b', chunk({ lastIncludedIndex: 3 }));
    expect(taken.outputsOf('receiveSnapshot')).toHaveLength(1);
  });
});

describe('installing a snapshot', () => {
  /** A follower with a conflicting log that has received the whole snapshot at index 3 and is installing it. */
  function finishing(): Server {
    const server = new Server('a', { log: [1, 1, 2, 2, 2], term: 4 });
    server.receive('b', chunk({ lastIncludedIndex: 3, done: true }));
    server.command({ type: 'snapshotReceived', index: 3, offset: 2 });
    return server;
  }

  it('discards the whole log if it conflicts with the snapshot', () => {
    const server = finishing();
    const taken = server.command({ type: 'installed', index: 3 });
    expect(server.state.log).toMatchObject({
      snapshotIndex: 3,
      snapshotTerm: 3,
      firstIndex: 4,
      lastIndex: 3,
      entries: [],
    });
    expect(server.state).toMatchObject({ commitIndex: 3, lastApplied: 3, applying: 3, storedIndex: 3, unstored: [] });
    expect(taken.sent('installSnapshotReply', 'b')).toMatchObject([{ lastIncludedIndex: 3, installed: true }]);
  });

  it('keeps answering heartbeats during the install', () => {
    const server = finishing();
    const taken = server.append('b', { prevLogIndex: 2, prevLogTerm: 1, entries: [], round: 7 });
    expect(taken.sent('appendEntriesReply', 'b')).toMatchObject([{ success: false, round: 7 }]);
  });

  it("adopts the snapshot's configuration", () => {
    const server = new Server('a', { members: [], term: 4 });
    server.receive('b', chunk({ done: true }));
    server.command({ type: 'installed', index: 10 });
    expect(server.state.configurations).toEqual([{ index: 10, configuration: members }]);
    expect(server.passToWake().sent('preVote')).toHaveLength(2);
  });

  it('accepts and applies the entries after the snapshot', () => {
    const server = finishing();
    server.command({ type: 'installed', index: 3 });
    const taken = server.append('b', { prevLogIndex: 3, prevLogTerm: 3, entries: entries(3, 4), leaderCommit: 4 });
    expect(taken.sent('appendEntriesReply')).toMatchObject([{ success: true, matchIndex: 4 }]);
    expect(taken.outputsOf('apply')).toMatchObject([{ entries: [{ index: 4 }] }]);
  });

  it('ignores appends during the install, since the log is about to be replaced', () => {
    const server = finishing();
    const taken = server.append('b', { prevLogIndex: 2, prevLogTerm: 1, entries: entries(2, 4, 4), leaderCommit: 4 });
    expect([taken.writes, taken.messages, taken.outputs]).toEqual([[], [], []]);
    expect(server.state.commitIndex).toBe(0);
  });

  it('ignores other snapshots during the install', () => {
    const server = finishing();
    const taken = server.receive('b', chunk({ lastIncludedIndex: 9 }));
    expect([taken.messages, taken.outputs]).toEqual([[], []]);
  });

  it('applies no entries during the install, since the state is about to be replaced', () => {
    const server = new Server('a', { log: [1, 1, 2, 2, 2], term: 4, maxApplyBytes: 1 });
    const first = server.append('b', { prevLogIndex: 2, prevLogTerm: 1, leaderCommit: 2 });
    expect(first.outputsOf('apply')).toHaveLength(1); // the first of two batches
    server.receive('b', chunk({ lastIncludedIndex: 3, done: true }));
    expect(server.command({ type: 'applied', index: 1 }).outputsOf('apply')).toEqual([]);
  });

  /** A server that is reading entries from the journal to apply them when the last snapshot chunk arrives. */
  function readingWhileFinishing(): { server: Server; answer: () => StepResult } {
    const server = new Server('a', { log: [1, 1, 2, 2, 2], term: 4, logMemoryBytes: 0 });
    server.append('b', { prevLogIndex: 2, prevLogTerm: 1, leaderCommit: 2 });
    server.receive('b', chunk({ lastIncludedIndex: 3, done: true }));
    const found = [1, 2].map((index) => server.journal.get(index)!);
    return { server, answer: () => server.command({ type: 'logRead', reader: 'a', entries: found }) };
  }

  it('does not apply entries from a journal read that completes during the install', () => {
    expect(readingWhileFinishing().answer().outputsOf('apply')).toEqual([]);
  });

  it('applies later entries even if a journal read was pending during the install', () => {
    const { server, answer } = readingWhileFinishing();
    answer();
    server.command({ type: 'installed', index: 3 });
    const taken = server.append('b', { prevLogIndex: 3, prevLogTerm: 3, entries: entries(3, 4), leaderCommit: 4 });
    expect(taken.outputsOf('apply')).toMatchObject([{ entries: [{ index: 4 }] }]);
  });

  it('completes without a reply if the leader has changed', () => {
    const server = finishing();
    server.append('c', { term: 9 });
    expect(server.command({ type: 'installed', index: 3 }).messages).toEqual([]);
    expect(server.state.log.snapshotIndex).toBe(3);
  });

  it('ignores confirmations of pending writes to the replaced log', () => {
    const server = new Server('a', { log: [1], term: 4 });
    server.append('b', { entries: entries(1, 2, 2, 2, 2) }); // writes 1 to 4: indexes 2 to 5
    server.receive('b', chunk({ lastIncludedIndex: 3, done: true }));
    server.command({ type: 'installed', index: 3 });
    server.append('b', { prevLogIndex: 3, prevLogTerm: 3, entries: entries(3, 4) }); // write 5: index 4
    server.stored(4);
    expect(server.state.storedIndex).toBe(3);
    server.stored(5);
    expect(server.state.storedIndex).toBe(4);
  });

  it('ignores an `installed` command that is repeated or names another snapshot', () => {
    const server = finishing();
    server.command({ type: 'installed', index: 2 });
    expect(server.state.log.snapshotIndex).toBe(0);
    server.command({ type: 'installed', index: 3 });
    const before = structuredClone(server.state);
    expect(server.command({ type: 'installed', index: 3 }).messages).toEqual([]);
    expect(server.state).toEqual(before);
  });
});

it('a late `snapshotReceived` for an abandoned snapshot does not advance the next snapshot', () => {
  const server = new Server('b');
  const first = {
    term: 2,
    lastIncludedTerm: 2,
    configuration: members,
    offset: 0,
    data: Uint8Array.of(1),
    done: false,
  };
  for (const lastIncludedIndex of [4, 9]) server.receive('a', { type: 'installSnapshot', lastIncludedIndex, ...first });
  expect(server.command({ type: 'snapshotReceived', index: 4, offset: 1 }).messages).toEqual([]);
  expect(server.state.install).toMatchObject({ index: 9, offset: 0, busy: true });
});
