import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../src/core/random.ts';
import { openFileJournal, type FileJournal, type JournalError } from '../../src/entries/storage/file.ts';
import { nodeFileLayer } from '../../src/storage/file/node-file-layer.ts';
import { faultyLayer } from './faulty-layer.ts';
import { ForgetfulFileLayer } from './forgetful-file-layer.ts';
import { entry, gatedSource, loose, replayed, source } from './records.ts';
import { journalOptions, openForTest, temporaryDirectory, withJournal } from './temporary-journal.ts';

const FRAME_BYTES = 29 + 1;

function inMemory(): ForgetfulFileLayer {
  return new ForgetfulFileLayer(seededRandom(1));
}

const large = (index: number): ReturnType<typeof entry> => entry('g', index, 'x'.repeat(500));

describe('file journal write queue', () => {
  it('accepts exactly `maxQueuedBytes`, and rejects one byte more', async () => {
    await using journal = await openFileJournal(
      journalOptions('/journal', { fileLayer: inMemory(), maxQueuedBytes: 4096 }),
    );
    const half = (index: number, bytes = 2048): ReturnType<typeof entry> =>
      entry('g', index, 'x'.repeat(bytes - FRAME_BYTES));
    const first = journal.append([half(1)]);
    await expect(journal.append([half(2, 2049)])).rejects.toMatchObject({ code: 'overloaded', outcome: 'failed' });
    const second = journal.append([half(2)]);
    expect(journal.status().queuedBytes).toBe(4096);
    await expect(journal.append([entry('g', 3)])).rejects.toMatchObject({ code: 'overloaded' });
    await Promise.all([first, second]);
    expect(journal.status().queuedBytes).toBe(0);
    await journal.append([half(3, 4096)]);
    await expect(journal.append([half(4, 4097)])).rejects.toMatchObject({ code: 'invalid-option' });
    expect((await journal.read('g', 1, 9)).map(({ index }) => index)).toEqual([1, 2, 3]);
  });

  it("after rejecting an append, rejects the group's other appends in that event loop turn", async () => {
    await using journal = await openFileJournal(
      journalOptions('/journal', { fileLayer: inMemory(), maxQueuedBytes: 4096 }),
    );
    await journal.append([entry('g', 1, 'old'), entry('g', 2, 'old'), entry('g', 3, 'old')]);
    const replacing = [entry('g', 2, 'x'.repeat(4097)), entry('g', 3, 'new'), loose('g', 'chosen')];
    const appends = replacing.map((record) => journal.append([record]));
    const other = journal.append([entry('h', 1)]);
    for (const append of appends) await expect(append).rejects.toMatchObject({ code: 'invalid-option' });
    await other;
    expect(await replayed(journal)).toEqual(['g1:old', 'g2:old', 'g3:old', 'h1:h1']);
    await journal.append([entry('g', 2, 'new')]);
  });

  it('after rejecting a multi-group append, rejects same-turn appends to any of those groups', async () => {
    await using journal = await openFileJournal(
      journalOptions('/journal', { fileLayer: inMemory(), maxQueuedBytes: 4096 }),
    );
    await journal.append([entry('h', 1, 'old'), entry('h', 2, 'old')]);
    const appends = [[entry('g', 1, 'x'.repeat(4097))], [entry('h', 1, 'new'), entry('g', 1)], [entry('h', 2, 'new')]];
    const refused = appends.map((records) => journal.append(records));
    for (const append of refused) await expect(append).rejects.toMatchObject({ code: 'invalid-option' });
    expect(await replayed(journal)).toEqual(['h1:old', 'h2:old']);
    await journal.append([entry('h', 1, 'new')]);
  });

  it('counts in-flight writes toward `maxQueuedBytes`', async () => {
    const layer = inMemory();
    await using journal = await openFileJournal(journalOptions('/journal', { fileLayer: layer, maxQueuedBytes: 4096 }));
    const first = journal.append([entry('g', 1, 'x'.repeat(4000))]);
    const syncs = layer.syncs.length;
    while (layer.syncs.length === syncs) await Promise.resolve();
    await expect(journal.append([entry('g', 2, 'x'.repeat(100))])).rejects.toMatchObject({ code: 'overloaded' });
    await first;
    await journal.append([entry('g', 2, 'x'.repeat(100))]);
  });
});

describe('groups that share a file journal', () => {
  it('applies `maxQueuedBytes` to each group separately', async () => {
    await using journal = await openFileJournal(
      journalOptions('/journal', { fileLayer: inMemory(), maxQueuedBytes: 4096 }),
    );
    const most = 'x'.repeat(4096 - FRAME_BYTES);
    const busy = journal.append([entry('g', 1, most)]);
    const both = journal.append([entry('h', 1), entry('g', 2)]);
    await expect(both).rejects.toMatchObject({ code: 'overloaded', message: expect.stringContaining('group g') });
    const other = journal.append([entry('h', 1, most)]);
    expect(journal.status().queuedBytes).toBe(8192);
    await Promise.all([busy, other]);
    await journal.append([entry('g', 2, most), entry('h', 2, most)]);
  });
});

describe('group commit of a file journal', () => {
  it('batches concurrent appends into one sync, and later appends into the next sync', async () => {
    const layer = inMemory();
    await using journal = await openFileJournal(journalOptions('/journal', { fileLayer: layer }));
    await journal.append([entry('g', 1)]);
    const before = layer.syncs.length;
    const first = Array.from({ length: 100 }, (_, i) => journal.append([entry('g', i + 2)]));
    while (layer.syncs.length === before) await Promise.resolve();
    const second = Array.from({ length: 100 }, (_, i) => journal.append([entry('g', i + 102)]));
    await Promise.all([...first, ...second]);
    expect(layer.syncs.slice(before)).toEqual(['segment-data', 'segment-data']);
  });

  it('syncs a large backlog in batches, so that a slow disk shows progress', async () => {
    let syncs = 0;
    const sync = (): void => void (syncs += 1);
    const fileLayer = faultyLayer(nodeFileLayer, { sync: (real) => real().then(sync) });
    const journal = await openForTest(join(await temporaryDirectory(), 'journal'), { fileLayer });
    const megabyte = (index: number): ReturnType<typeof entry> => entry('g', index, 'x'.repeat(1_000_000));
    const before = syncs;
    const durable = [[1], [2], [3], [4, 5, 6, 7]].map(async (indexes) => {
      await journal.append(indexes.map(megabyte));
      return syncs - before;
    });
    expect(await Promise.all(durable)).toEqual([1, 1, 2, 4]);
    expect(await journal.read('g', 7, 7)).toHaveLength(1);
    expect(journal.status().queuedBytes).toBe(0);
  });

  it('syncs the directory once for each segment', async () => {
    const layer = inMemory();
    await using journal = await openFileJournal(journalOptions('/journal', { fileLayer: layer, segmentBytes: 4096 }));
    for (let index = 1; index <= 50; index += 1) await journal.append([large(index)]);
    const segments = journal.status().segments;
    expect(segments).toBeGreaterThan(5);
    expect(layer.syncs.filter((purpose) => purpose === 'segment-directory')).toHaveLength(segments);
  });
});

describe('file journal space reclamation', () => {
  it('frees segments after a checkpoint', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    const journal = await openForTest(directory, { segmentBytes: 4096 });
    for (let index = 1; index <= 200; index += 1) await journal.append([large(index)]);
    expect(await diskBytes(directory)).toBeGreaterThan(100_000);
    await journal.checkpoint('g', source('state'), { keepFrom: 195, carry: [] });
    expect(await diskBytes(directory)).toBeLessThan(12_000);
    expect(journal.status().segmentBytes).toBeLessThan(12_000);
    await journal.close();
    const items = await withJournal(journalOptions(directory), replayed);
    expect(items).toHaveLength(1 + 6);
  });

  it('frees segments while keeping the records that an idle group needs', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    const options = { segmentBytes: 4096 };
    const journal = await openForTest(directory, options);
    await journal.append([loose('idle', 'vote'), entry('idle', 1)]);
    for (let index = 1; index <= 100; index += 1) await journal.append([large(index)]);
    await journal.append([entry('idle', 2)]);
    for (let index = 101; index <= 200; index += 1) await journal.append([large(index)]);
    for (const keepFrom of [50, 150, 198]) {
      await journal.checkpoint('g', source('state'), { keepFrom, carry: [] });
    }
    const { segments, segmentBytes } = journal.status();
    expect(segments).toBeLessThanOrEqual(6);
    expect(segmentBytes).toBeLessThan(20_000);
    await journal.close();
    const reopened = await openForTest(directory, options);
    expect(await replayed(reopened)).toEqual([
      'g=state',
      'idle0:vote',
      'idle1:idle1',
      'idle2:idle2',
      ...[198, 199, 200].map((index) => `g${index}:${'x'.repeat(500)}`),
    ]);
    await reopened.append([entry('idle', 3), large(201)]);
  });

  it('lets reads in progress finish after their segments are freed', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    const journal = await openForTest(directory, { segmentBytes: 4096 });
    for (let index = 1; index <= 100; index += 1) await journal.append([large(index)]);
    const replay = journal.replay();
    await replay.next();
    const read = journal.read('g', 1, 100, { maxBytes: Infinity });
    await journal.checkpoint('g', source('state'), { keepFrom: Infinity, carry: [] });
    expect(await read).toHaveLength(100);
    let rest = 0;
    for await (const _ of replay) rest += 1;
    expect(rest).toBe(99);
    expect(await journal.read('g', 1, 100)).toEqual([]);
  });

  it("removes the partial file when a checkpoint's source throws", async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    const journal = await openForTest(directory);
    const names = await readdir(directory);
    async function* failing(): AsyncIterable<Uint8Array> {
      yield new Uint8Array(1_000_000);
      throw new Error('no state');
    }
    await expect(journal.checkpoint('g', failing(), { keepFrom: 1, carry: [] })).rejects.toThrow('no state');
    expect(await readdir(directory)).toEqual(names);
  });
});

describe('a file journal whose disk fails', () => {
  /** Opens a journal on a disk that will fail `after` more operations. */
  async function failingAfter(after: number): Promise<{ layer: ForgetfulFileLayer; journal: FileJournal }> {
    const layer = inMemory();
    const journal = await openFileJournal(journalOptions('/journal', { fileLayer: layer }));
    await journal.append([entry('g', 1)]);
    layer.fault = { kind: 'fail', at: layer.operations + after };
    return { layer, journal };
  }

  it.each([
    { what: 'write', after: 1 },
    { what: 'sync', after: 2 },
  ])('rejects all calls after a failed $what until it is reopened', async ({ after }) => {
    const { layer, journal } = await failingAfter(after);
    const appends = [journal.append([entry('g', 2)]), journal.append([loose('g', 'vote')])];
    const [failure, other] = (await Promise.allSettled(appends)).map(reasonOf);
    expect(failure).toMatchObject({
      code: 'journal-full',
      outcome: 'unknown',
      path: '/journal/segment-0000000000000000',
      cause: { code: 'ENOSPC' },
    });
    expect(other).toBe(failure);
    const later = [
      journal.append([entry('g', 3)]),
      journal.read('g', 1, 1),
      journal.readCheckpoint('g', 0, 1),
      journal.checkpoint('g', source('x'), { keepFrom: 1, carry: [] }),
      replayed(journal),
    ];
    for (const outcome of await Promise.allSettled(later)) expect(reasonOf(outcome)).toMatchObject(notStartedError);
    await journal.close();
    const items = await withJournal(journalOptions('/journal', { fileLayer: layer }), replayed);
    expect(['g1:g1', 'g1:g1,g2:g2', 'g1:g1,g2:g2,g0:vote']).toContain(items.join());
  });

  it('rejects appends queued behind the failed append with outcome `failed`', async () => {
    const { layer, journal } = await failingAfter(2);
    const first = journal.append([entry('g', 2)]);
    const syncs = layer.syncs.length;
    while (layer.syncs.length === syncs) await Promise.resolve();
    const [inFlight, waiting] = await Promise.allSettled([first, journal.append([entry('g', 3)])]);
    expect(reasonOf(inFlight)).toMatchObject({ code: 'journal-full', outcome: 'unknown' });
    expect(reasonOf(waiting)).toMatchObject(notStartedError);
    await journal.close();
  });

  it('reports an unknown outcome when part of an append may have been stored', async () => {
    const { journal } = await failingAfter(2);
    const large = [2, 3, 4].map((index) => entry('g', index, 'x'.repeat(1_500_000)));
    await expect(journal.append(large)).rejects.toMatchObject({ code: 'journal-full', outcome: 'unknown' });
    await journal.close();
  });

  it.each([1, 2, 3, 4, 5, 6])('loses no data when step %i of a checkpoint fails', async (after) => {
    const { layer, journal } = await failingAfter(after);
    const gate = gatedSource('state');
    const checkpoint = journal.checkpoint('g', gate.chunks, { keepFrom: 1, carry: [] });
    gate.open();
    const [outcome] = await Promise.allSettled([checkpoint]);
    await journal.close();
    const items = await withJournal(journalOptions('/journal', { fileLayer: layer }), replayed);
    if (outcome.status === 'fulfilled') expect(items).toEqual(['g=state', 'g1:g1']);
    else expect(outcome.reason).toMatchObject({ code: 'journal-full' });
    expect(items.at(-1)).toBe('g1:g1');
  });

  it('fails a checkpoint in progress when an append fails', async () => {
    const { layer, journal } = await failingAfter(3);
    const gate = gatedSource('state');
    const checkpoint = journal.checkpoint('g', gate.chunks, { keepFrom: Infinity, carry: [] });
    const [failed] = await Promise.allSettled([journal.append([entry('g', 2)])]);
    gate.open();
    const [outcome] = await Promise.allSettled([checkpoint]);
    expect(reasonOf(outcome)).toMatchObject({ code: 'journal-full' });
    expect(reasonOf(failed)).toBe(reasonOf(outcome));
    await journal.close();
    const items = await withJournal(journalOptions('/journal', { fileLayer: layer }), replayed);
    expect(items[0]).toBe('g1:g1');
  });

  it('keeps accepting appends after a failed read', async () => {
    const layer = inMemory();
    const open = layer.open.bind(layer);
    layer.open = async (path, mode) => ({ ...(await open(path, mode)), read: () => Promise.reject(new Error('EIO')) });
    await using journal = await openFileJournal(journalOptions('/journal', { fileLayer: layer }));
    await journal.append([entry('g', 1)]);
    await expect(journal.read('g', 1, 1)).rejects.toMatchObject({ code: 'journal-read', outcome: 'failed' });
    await journal.append([entry('g', 2)]);
  });
});

/** The expected error for a call that never reached the disk. */
const notStartedError = { code: 'journal-full', outcome: 'failed', cause: { code: 'ENOSPC' } };

function reasonOf(outcome: PromiseSettledResult<unknown> | undefined): JournalError | undefined {
  return outcome?.status === 'rejected' ? (outcome.reason as JournalError) : undefined;
}

async function diskBytes(directory: string): Promise<number> {
  const names = (await readdir(directory)).filter((name) => name.startsWith('segment'));
  const sizes = await Promise.all(names.map(async (name) => (await stat(join(directory, name))).size));
  return sizes.reduce((sum, size) => sum + size, 0);
}
