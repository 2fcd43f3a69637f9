import { describe, expect, it } from 'vitest';
import type { JournalRecord } from '../../src/entries/core.ts';
import { initialState, replay, replaySnapshot, type RaftRecord, type RaftState } from '../../src/entries/raft.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../src/entries/testing.ts';
import { MemoryNetwork } from '../../src/entries/transport/memory.ts';
import { IncomingSnapshot } from '../../src/raft/leader-log/checkpoints.ts';
import { encodeRecord, snapshotHeader } from '../../src/raft/leader-log/record-codec.ts';
import { bootstrap, recover } from '../../src/raft/leader-log/recovery.ts';
import { resolveNodeOptions } from '../../src/raft/node-options.ts';
import { Notebook, WatchedJournal } from './node-cluster.ts';
import { configurationOf, entries, entry } from './script.ts';

const members = configurationOf(['a', 'b', 'c']);
const bootstrapOptions = { members: members.voters, identity: 'a new journal', newCluster: false };
const snapshot = { index: 5, term: 2, configuration: members };

function recovered(journal: MemoryJournal, stateMachine = new Notebook()): Promise<RaftState> {
  const clock = new VirtualClock();
  const transport = new MemoryNetwork({ clock }).transport('a');
  return recover(initialState({ id: 'a' }), resolveNodeOptions({ transport, journal, stateMachine, clock }));
}

function replayed(...records: readonly RaftRecord[]): RaftState {
  const state = initialState({ id: 'a' });
  for (const record of records) replay(state, record);
  return state;
}

function terms(state: RaftState): number[] {
  return state.log.entries.map(({ term }) => term);
}

describe('replaying records', () => {
  it('rebuilds the log as durable but not yet committed', () => {
    const state = replayed(...entries(0, 1, 1, 2));
    expect(terms(state)).toEqual([1, 1, 2]);
    expect(state).toMatchObject({ storedIndex: 3, commitIndex: 0, lastApplied: 0, writeCount: 0, unstored: [] });
  });

  it('lets an entry overwrite the entry at its index and all later entries', () => {
    const state = replayed(...entries(0, 1, 1, 1, 1), entry(2, 3));
    expect(terms(state)).toEqual([1, 3]);
    expect(state.storedIndex).toBe(2);
  });

  it('restores the latest configuration, unless its entry was overwritten', () => {
    const two = configurationOf(['a', 'b']);
    const configuration: RaftRecord = { type: 'configuration', index: 2, term: 1, data: two };
    const first: RaftRecord = { type: 'configuration', index: 1, term: 1, data: members };
    expect(replayed(first, configuration).configurations.at(-1)).toEqual({ index: 2, configuration: two });
    expect(replayed(first, configuration, entry(2, 2)).configurations).toEqual([{ index: 1, configuration: members }]);
  });

  it('rejects a gap in the log, naming the indexes', () => {
    const state = replayed(entry(1, 1));
    expect(() => replay(state, entry(3, 1))).toThrow('the journal lacks entries: 3 follows 1');
    expect(() => replay(state, entry(3, 1))).toThrow(expect.objectContaining({ code: 'journal-inconsistent' }));
  });

  it('continues after a snapshot, treating its entries as committed and applied', () => {
    const state = initialState({ id: 'a' });
    replaySnapshot(state, snapshot);
    for (const record of entries(5, 2, 3)) replay(state, record);
    expect(state).toMatchObject({ commitIndex: 5, lastApplied: 5, applying: 5, storedIndex: 7, currentTerm: 3 });
    expect(state.log).toMatchObject({ snapshotIndex: 5, snapshotTerm: 2, firstIndex: 6, lastIndex: 7 });
  });

  it('keeps entries that a snapshot covers, where the journal has them', () => {
    const state = initialState({ id: 'a' });
    replaySnapshot(state, snapshot);
    for (const record of entries(2, 1, 2, 2, 2)) replay(state, record);
    expect(state.log).toMatchObject({ snapshotIndex: 5, firstIndex: 3, lastIndex: 6 });
    expect(state.configurations).toEqual([{ index: 5, configuration: members }]);
  });

  it('evicts entries beyond `logMemoryBytes` from memory, but keeps them in the log', () => {
    const state = initialState({ id: 'a', logMemoryBytes: 200 });
    for (const record of entries(0, 1, 1, 1, 1, 2, 2, 2, 2)) replay(state, record);
    expect(state.log.lastIndex).toBe(8);
    expect(state.log.bytes).toBeLessThanOrEqual(200);
  });
});

describe('recovery from a journal', () => {
  async function journalWith(...records: readonly JournalRecord[]): Promise<MemoryJournal> {
    const journal = new MemoryJournal();
    await journal.append(records);
    return journal;
  }

  /** Stores a snapshot, retaining the entries from `keepFrom` onward. */
  async function store(journal: MemoryJournal, keepFrom: number, text = '["one"]'): Promise<void> {
    const carry = [encodeRecord('raft', { type: 'hardState', term: 4, votedFor: 'b' })];
    const chunks = [snapshotHeader.encode(snapshot), new TextEncoder().encode(text)];
    await journal.checkpoint(
      'raft',
      (async function* () {
        yield* chunks;
      })(),
      { keepFrom, carry },
    );
  }

  const log = entries(0, 1, 1, 2, 2, 2, 3).map((item) => encodeRecord('raft', item));

  it('restores the state machine from the snapshot, and replays the later records', async () => {
    const journal = await journalWith(...log);
    await store(journal, 6);
    const notebook = new Notebook();
    const state = await recovered(journal, notebook);
    expect(notebook.lines).toEqual(['one']);
    expect(state).toMatchObject({ currentTerm: 4, votedFor: 'b', lastApplied: 5, storedIndex: 6 });
  });

  it('ignores the records of other groups', async () => {
    const other = entries(0, 9, 9, 9).map((item) => encodeRecord('other', item));
    const journal = await journalWith(...other, ...log);
    const state = await recovered(journal);
    expect(state).toMatchObject({ currentTerm: 3, storedIndex: 6 });
  });

  it("restores the vote stored with the leader's snapshot, but not the replaced log", async () => {
    const journal = await journalWith(...log);
    const carry = [{ type: 'hardState', term: 7, votedFor: 'c' } as const];
    const data = Buffer.concat([snapshotHeader.encode(snapshot), Buffer.from('["one"]')]);
    const piece = { type: 'receiveSnapshot', ...snapshot, offset: 0, data, done: true, carry } as const;
    const incoming = new IncomingSnapshot(journal, 'raft', piece, 'Raft', () => {});
    incoming.add(data, true, () => {});
    await incoming.stored;
    const state = await recovered(journal);
    expect(state).toMatchObject({ currentTerm: 7, votedFor: 'c', log: { lastIndex: 5 } });
  });

  it('refuses a journal that ends before its snapshot', async () => {
    const journal = await journalWith(...log.slice(0, 3));
    await store(journal, 1);
    const recovery = recovered(journal);
    await expect(recovery).rejects.toMatchObject({
      code: 'journal-inconsistent',
      message: expect.stringContaining('the journal ends at entry 3, before its snapshot at 5') as string,
    });
  });

  it("rejects with the state machine's error as the cause when restore() throws", async () => {
    const journal = await journalWith(...log);
    await store(journal, 6, 'no json');
    const recovery = recovered(journal);
    await expect(recovery).rejects.toMatchObject({ code: 'state-machine', cause: expect.any(SyntaxError) as Error });
  });

  it('bootstraps with one entry of term 1, so that the first election is for term 2', async () => {
    const journal = new MemoryJournal();
    const state = await recovered(journal);
    await bootstrap(journal, 'raft', state, { ...bootstrapOptions, members: [...members.voters].reverse() });
    expect(state).toMatchObject({ currentTerm: 1, votedFor: null, storedIndex: 1 });
    const again = await recovered(journal);
    expect(again).toEqual(state);
    expect(again.log.entries).toEqual([{ type: 'configuration', index: 1, term: 1, data: members }]);
  });

  it('does not bootstrap when the journal write fails', async () => {
    const journal = new WatchedJournal();
    journal.beforeAppend = () => Promise.reject(new Error('no room'));
    const state = await recovered(journal);
    await expect(bootstrap(journal, 'raft', state, bootstrapOptions)).rejects.toThrow('no room');
    expect(state.configurations).toEqual([]);
  });

  it.each([
    ['has a log', entries(0, 1)],
    ['has voted', [{ type: 'hardState', term: 1, votedFor: 'b' } as const]],
  ])('does not bootstrap a server that %s', async (_, records) => {
    const journal = await journalWith(...records.map((record) => encodeRecord('raft', record)));
    const state = await recovered(journal);
    await bootstrap(journal, 'raft', state, bootstrapOptions);
    expect(state.configurations).toEqual([]);
  });
});
