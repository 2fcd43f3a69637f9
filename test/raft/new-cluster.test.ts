import { describe, expect, it } from 'vitest';
import {
  checkSeed,
  configurationOf,
  seedNewCluster,
  type Configuration,
  type RaftRecord,
} from '../../src/entries/raft.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { withHeader } from '../../src/raft/leader-log/checkpoints.ts';
import { decodeRecord, encodeRecord, snapshotHeader } from '../../src/raft/leader-log/record-codec.ts';
import { WatchedJournal } from '../support/log-cluster.ts';

const voters = (...ids: string[]): Configuration => configurationOf(ids.map((id) => ({ id, address: `old-${id}:1` })));
const command = (index: number, term: number): RaftRecord => ({
  ...{ type: 'command', index, term },
  data: Uint8Array.of(index),
});

/** The journal of a member of `a`, `b`, `c` in term 7: its vote, its identity, a peer's identity and four entries. */
const RECORDS: readonly RaftRecord[] = [
  { type: 'identity', identity: 'a'.repeat(24), admitted: true, introduced: true },
  { type: 'introduced', member: 'b', identity: 'b'.repeat(24) },
  { type: 'configuration', index: 1, term: 1, data: voters('a', 'b', 'c') },
  { type: 'noop', index: 2, term: 6, data: null },
  command(3, 6),
  command(4, 6),
  { type: 'hardState', term: 7, votedFor: 'b' },
];

/** Five entries, any two of which fill an append batch. */
const LARGE = [1, 2, 3, 4, 5].map((index): RaftRecord => ({
  ...{ type: 'command', index, term: 1 },
  data: new Uint8Array(600 * 1024),
}));

async function journalOf(records: readonly RaftRecord[]): Promise<MemoryJournal> {
  const journal = new MemoryJournal();
  await journal.append(records.map((record) => encodeRecord('raft', record)));
  return journal;
}

async function recordsOf(journal: MemoryJournal): Promise<RaftRecord[]> {
  const records: RaftRecord[] = [];
  for await (const item of journal.replay()) if (item.type === 'record') records.push(decodeRecord(item.record));
  return records;
}

/** Seeds the journal of node `x` for a new cluster of `members`. */
async function seeded(source: MemoryJournal, members: readonly string[] = ['x'], target = new MemoryJournal()) {
  const addresses = Object.fromEntries(members.map((id) => [id, `${id}:1`]));
  const groups = await seedNewCluster(source, target, { node: 'x', members: addresses });
  return { target, groups, records: await recordsOf(target) };
}

describe('seedNewCluster', () => {
  it('keeps the old commands at their indexes, then appends the new members in a new term', async () => {
    const { groups, records } = await seeded(await journalOf(RECORDS));
    expect(groups).toEqual([{ group: 'raft', lastIndex: 4, term: 8 }]);
    expect(records.filter(({ type }) => type === 'command')).toEqual([command(3, 6), command(4, 6)]);
    const data = configurationOf([{ id: 'x', address: 'x:1' }]);
    expect(records.at(-1)).toEqual({ type: 'configuration', index: 5, term: 8, data });
  });

  it('rejects a target journal that is not empty', async () => {
    const members = { x: null };
    const seeding = seedNewCluster(await journalOf(RECORDS), await journalOf(RECORDS), { node: 'x', members });
    await expect(seeding).rejects.toMatchObject({ code: 'invalid-option', message: expect.stringContaining('target') });
  });

  it('removes all references to the old members', async () => {
    const { records } = await seeded(await journalOf(RECORDS));
    expect(records[0]).toEqual({ type: 'noop', index: 1, term: 1, data: null });
    expect(records.filter(({ type }) => type === 'introduced')).toEqual([]);
    expect(JSON.stringify(records)).not.toContain('old-');
  });

  it('replaces old configuration entries with no-ops of the same term', async () => {
    const changed: RaftRecord = { type: 'configuration', index: 5, term: 6, data: voters('a') };
    const { records } = await seeded(await journalOf([...RECORDS, changed]));
    expect(records).toContainEqual({ type: 'noop', index: 5, term: 6, data: null });
  });

  it('copies a large log in batches, each entry once', async () => {
    const target = new WatchedJournal();
    await seeded(await journalOf(LARGE), ['x'], target);
    expect(target.appended.map((part) => part.map(({ index }) => index))).toEqual([
      [1, 2],
      [3, 4],
      [5, 0, 0, 6],
    ]);
  });

  it('starts the new term with no vote cast', async () => {
    const { records } = await seeded(await journalOf(RECORDS));
    expect(records.filter(({ type }) => type === 'hardState')).toEqual([
      { type: 'hardState', term: 8, votedFor: null },
    ]);
  });

  it('creates a fresh journal identity, which starts as admitted only in a single-node cluster', async () => {
    const source = await journalOf(RECORDS);
    const identityOf = (records: readonly RaftRecord[]) => records.find((record) => record.type === 'identity')!;
    const alone = identityOf((await seeded(source)).records);
    const again = identityOf((await seeded(source)).records);
    const three = identityOf((await seeded(source, ['x', 'y', 'z'])).records);
    expect(new Set([alone.identity, again.identity, three.identity, 'a'.repeat(24)]).size).toBe(4);
    expect(alone).toMatchObject({ admitted: true, introduced: true });
    expect(three).toMatchObject({ admitted: false, introduced: false });
  });

  it('copies the snapshot with the new members in its header, and the retained entries', async () => {
    const source = await journalOf(RECORDS);
    const header = { index: 3, term: 6, configuration: voters('a', 'b', 'c') };
    const state = withHeader(header, [new TextEncoder().encode('state of things')]);
    const carry = [encodeRecord('raft', RECORDS.at(-1)!)];
    await source.checkpoint('raft', state, { keepFrom: 3, carry });
    const { target, groups, records } = await seeded(source);
    expect(groups).toEqual([{ group: 'raft', lastIndex: 4, term: 8 }]);
    expect(records.flatMap((record) => ('index' in record ? record.index : []))).toEqual([3, 4, 5]);
    for await (const item of target.replay()) {
      if (item.type === 'record') continue;
      const { header: found, rest } = await snapshotHeader.open(item.chunks);
      expect(found).toEqual({ ...header, configuration: configurationOf([{ id: 'x', address: 'x:1' }]) });
      let text = '';
      for await (const chunk of rest) text += new TextDecoder().decode(chunk);
      expect(text).toBe('state of things');
    }
  });

  it("continues after the snapshot's index when the source has no entries", async () => {
    const source = new MemoryJournal();
    const header = { index: 50, term: 6, configuration: voters('a') };
    await source.checkpoint('raft', withHeader(header, []), { keepFrom: Infinity, carry: [] });
    expect((await seeded(source)).records.at(-1)).toMatchObject({ type: 'configuration', index: 51, term: 7 });
  });
});

describe('seedNewCluster errors', () => {
  it('rejects a group that Raft did not write', async () => {
    const source = new MemoryJournal();
    await source.append([{ group: 'orders', index: 1, data: Uint8Array.of(99) }]);
    await expect(seeded(source)).rejects.toMatchObject({
      code: 'not-raft',
      message: expect.stringContaining('group orders was not written by Raft'),
    });
  });

  it('rejects a checkpoint that Raft did not write', async () => {
    const source = new MemoryJournal();
    const chunks = withHeader({ index: 1, term: 1, configuration: voters() }, []);
    await chunks.next();
    await source.checkpoint('orders', chunks, { keepFrom: Infinity, carry: [] });
    await expect(seeded(source)).rejects.toMatchObject({ code: 'not-raft' });
  });

  it('rejects when the target journal fails to write a batch', async () => {
    const target = new WatchedJournal();
    target.beforeAppend = () => (target.appended.length === 1 ? Promise.reject(new Error('busy')) : Promise.resolve());
    await expect(seeded(await journalOf(LARGE), ['x'], target)).rejects.toThrow('busy');
  });

  it('rejects an empty source journal', async () => {
    await expect(seeded(new MemoryJournal())).rejects.toMatchObject({ code: 'empty' });
  });

  it('rejects a log that ends before its snapshot', async () => {
    const source = await journalOf(RECORDS);
    const header = { index: 9, term: 6, configuration: voters('a') };
    await source.checkpoint('raft', withHeader(header, []), { keepFrom: 3, carry: [] });
    await expect(seeded(source)).rejects.toMatchObject({ code: 'journal-inconsistent' });
  });

  it('rejects a `node` that is not in `members`', async () => {
    const source = await journalOf(RECORDS);
    await expect(seeded(source, ['y'])).rejects.toMatchObject({ code: 'invalid-option', option: 'members' });
  });
});

it('checkSeed() reports each group with its own term and protocol', async () => {
  const source = await journalOf(RECORDS);
  await source.append([encodeRecord('second', command(1, 2), 'Zab')]);
  const header = { index: 50, term: 4, configuration: voters('a') };
  await source.checkpoint('third', withHeader(header, []), { keepFrom: Infinity, carry: [] });
  expect(await checkSeed(source)).toEqual([
    { group: 'third', lastIndex: 50, term: 5 },
    { group: 'raft', lastIndex: 4, term: 8 },
    { group: 'second', lastIndex: 1, term: 3, protocol: 'Zab' },
  ]);
});

it('checkSeed() reads a snapshot to the end to detect damage', async () => {
  function* damaged() {
    yield* [1, 2, 3].map((byte) => Uint8Array.of(byte));
    throw new Error('damaged');
  }
  async function* replay() {
    const chunks = withHeader({ index: 1, term: 1, configuration: voters('a') }, damaged());
    yield { type: 'checkpoint', group: 'raft', chunks } as const;
  }
  await expect(checkSeed({ replay })).rejects.toThrow('damaged');
});

it('restoring a primary-backup group makes the first member a voter and the others learners', async () => {
  const source = new MemoryJournal();
  await source.append([encodeRecord('g', command(1, 2), 'primary-backup')]);
  const { records } = await seeded(source, ['w', 'x', 'y']);
  const data = { voters: [{ id: 'w' }], outgoing: [], learners: [{ id: 'x' }, { id: 'y' }] };
  expect(records.at(-1)).toMatchObject({ term: 2, data });
});
