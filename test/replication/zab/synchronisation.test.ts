import { describe, expect, it } from 'vitest';
import { initialState, replay } from '../../../src/entries/zab.ts';
import { configurationOf, entries, type Message } from '../../raft/script.ts';
import { Ensemble, Server, type ZabStepResult } from './script.ts';

/**
 * Elects `a` for epoch 3, with the history 1:1 1:2 2:1 2:2, while `b` is partitioned. Then reconnects `b` and returns
 * the entries that it receives.
 */
function synchronise(b: Server, options: { logMemoryBytes?: number } = {}): string[] {
  const log = [1, 1, 2, 2];
  const ensemble = new Ensemble(new Server('a', { log, ...options }), b, new Server('c', { log: [1] }));
  ensemble.isolate('b');
  ensemble.pass(300);
  expect(ensemble.leaders).toEqual(['a']);
  ensemble.heal();
  const taken: string[] = [];
  const before = new Map(b.journal);
  ensemble.pass(50);
  for (const [index, entry] of b.journal) if (entry !== before.get(index)) taken.push(`${entry.term}@${index}`);
  return taken;
}

function deliverChunk(b: Server, offset: number, done: boolean): ZabStepResult {
  const snapshot = { lastIncludedIndex: 9, lastIncludedTerm: 2, configuration: configurationOf(['a', 'b', 'c']) };
  return b.receive('a', { type: 'installSnapshot', term: 3, ...snapshot, offset, data: Uint8Array.of(1), done });
}

/** An append that truncates 1:3 and 1:4 on a follower, and adds an entry of epoch 2 and the NEWLEADER of epoch 3. */
const TRUNC: Partial<Message<'appendEntries'>> = { term: 3, prevLogIndex: 2, entries: entries(2, 2, 3) };

// Entries are written epoch@index. Unlike ZooKeeper's counters, indexes do not restart with each epoch. 3@5 is
// NEWLEADER.
describe('synchronising with a leader whose zxids are 1:1 1:2 2:1 2:2', () => {
  it.each([
    ['a follower at 1:2 receives 2:1 and 2:2', [1, 1], ['2@3', '2@4', '3@5']],
    ['a follower at 2:3 is truncated to 2:2', [1, 1, 2, 2, 2], ['3@5']],
    [
      'a follower at 1:3 is truncated to 1:2, and receives the rest without a snapshot',
      [1, 1, 1],
      ['2@3', '2@4', '3@5'],
    ],
  ])('%s', (_, log, taken) => {
    const b = new Server('b', { log });
    expect(synchronise(b)).toEqual(taken);
    expect(b.terms).toEqual([1, 1, 2, 2, 3]);
    expect(b.state.lastApplied).toBe(5);
  });

  it('a follower also receives entries that the leader has only on disk', () => {
    expect(synchronise(new Server('b', { log: [1] }), { logMemoryBytes: 1 })).toEqual(['1@2', '2@3', '2@4', '3@5']);
  });
});

describe('the epoch of a history', () => {
  it('is not raised by a promise', () => {
    const b = new Server('b', { log: [1] });
    b.leaderInfo('a', 3, { epoch: 2, index: 4 });
    expect(b.timeOut().sent('notification', 'c')).toMatchObject([{ epoch: 1, index: 1 }]);
  });

  it("advances to the leader's epoch only after the leader's whole history is written", () => {
    const { writes } = new Server('b', { log: [1, 1, 1, 1] }).append('a', TRUNC);
    const histories = [0, 1, 2, 3].map((kept) => {
      const state = initialState({ id: 'b' });
      for (const record of [...entries(0, 1, 1, 1, 1), ...writes.slice(0, kept)]) replay(state, record);
      return state.log.entries.map(({ term }) => term).join(' ');
    });
    expect(histories).toEqual(['1 1 1 1', '1 1 1 1', '1 1 2', '1 1 2 3']);
  });
});

describe('a follower', () => {
  it('acknowledges NEWLEADER only when it and the history are durable', () => {
    const b = new Server('b', { log: [1, 1] });
    expect(b.append('a', TRUNC).after('appendEntriesReply')).toEqual([b.written]);
  });

  it('acknowledges entries that replace truncated entries only once the new entries are durable', () => {
    const b = new Server('b', { log: [1, 1] });
    b.append('c', { entries: entries(2, 1, 1) });
    expect(b.append('a', TRUNC).after('appendEntriesReply')).toEqual([b.written]);
  });

  it('acknowledges a redundant snapshot only once its own log is durable', () => {
    const b = new Server('b', { log: [1, 1, 1, 1, 1, 1, 1, 1] });
    b.append('a', { term: 3, entries: entries(8, 2) });
    expect(deliverChunk(b, 0, false).after('installSnapshotReply')).toEqual([b.written]);
  });

  it("does not commit beyond the last entry that is known to match the leader's log", () => {
    const b = new Server('b', { log: [1, 1, 1] });
    b.append('a', { term: 3, prevLogIndex: 2, leaderCommit: 4 });
    expect(b.state.commitIndex).toBe(2);
  });

  it.each([
    ['a gap', 3],
    ['an entry of another epoch', 2],
  ])('rejects entries that follow %s', (_, prevLogIndex) => {
    const b = new Server('b', { log: [1, 1] });
    const done = b.append('a', { term: 3, prevLogIndex, prevLogTerm: 2, entries: entries(prevLogIndex, 3) });
    expect(done.sent('appendEntriesReply')).toMatchObject([{ success: false }]);
    expect(b.terms).toEqual([1, 1]);
  });

  it('does not rewrite entries that it already received with NEWLEADER', () => {
    const b = new Server('b', { log: [1, 1] });
    b.append('a', { ...TRUNC, entries: entries(2, 2, 3, 3) });
    expect(b.append('a', TRUNC).writes).toEqual([]);
    expect(b.terms).toEqual([1, 1, 2, 3, 3]);
  });

  it('delivers no entry that a later leader may truncate', () => {
    const b = new Server('b', { log: [1, 1, 1, 1], committed: 2 });
    b.timeOut();
    expect(b.state.applying).toBe(2);
    expect(b.append('a', { ...TRUNC, leaderCommit: 4 }).outputsOf('apply')).toMatchObject([{ entries: TRUNC.entries }]);
  });

  it('reports a snapshot as installed only once it is durable', () => {
    const b = new Server('b', { log: [1] });
    deliverChunk(b, 0, true);
    const received = b.command({ type: 'snapshotReceived', index: 9, offset: 1 });
    expect(received.sent('installSnapshotReply')).toMatchObject([{ installed: false }]);
    expect(b.command({ type: 'installed', index: 9 }).sent('installSnapshotReply')).toMatchObject([
      { installed: true },
    ]);
  });

  it('restarts a snapshot from offset 0 if it lacks the earlier chunks', () => {
    const done = deliverChunk(new Server('b', { log: [1] }), 5, true);
    expect(done.outputsOf('receiveSnapshot')).toEqual([]);
    expect(done.sent('installSnapshotReply')).toMatchObject([{ offset: 0, installed: false }]);
  });

  it('accepts no entries while a snapshot is about to replace its log', () => {
    const b = new Server('b', { log: [1] });
    deliverChunk(b, 0, true);
    expect(b.append('a', { entries: entries(1, 1) }).writes).toEqual([]);
  });
});

describe('a new leader', () => {
  it('commits its history only once a majority has also stored NEWLEADER', () => {
    const a = new Server('a', { log: [1, 1] });
    a.elect();
    a.stored();
    a.accept('b', 2);
    expect(a.state.commitIndex).toBe(0);
    a.accept('b', 3);
    expect(a.state.commitIndex).toBe(3);
  });

  it('counts itself only when NEWLEADER is on its own disk', () => {
    const a = new Server('a', { log: [1, 1] });
    a.elect();
    a.accept('b', 3);
    expect(a.state.commitIndex).toBe(0);
    a.stored();
    expect(a.state.commitIndex).toBe(3);
  });
});

it('a leader refuses an update that was made in an earlier epoch', () => {
  const a = new Server('a', { log: [1] });
  a.elect();
  const { currentTerm, log } = a.state;
  const appended = [currentTerm - 1, currentTerm].map((term, id) => {
    const { lastIndex } = log;
    const order = { term, after: 0 };
    a.step({ type: 'command', command: { type: 'proposeInOrder', id: id + 1, payloads: [Uint8Array.of(1)], order } });
    return log.lastIndex - lastIndex;
  });
  expect(appended).toEqual([0, 1]);
});
