import { expect, it } from 'vitest';
import type { JournalRecord } from '../../../src/entries/core.ts';
import { appendRecords } from '../../../src/host/driver/append-records.ts';
import { WatchedJournal } from '../../support/log-cluster.ts';

/** Creates records of the given sizes, in KiB. */
const records = (...sizes: readonly number[]): JournalRecord[] =>
  sizes.map((size, i) => ({ group: 'g', index: i + 1, data: new Uint8Array(size * 1024) }));

/**
 * Appends records of the given sizes. Returns the length of each batch, and the durable counts reported as progress.
 */
async function append(...sizes: readonly number[]): Promise<{ pieces: number[]; told: number[] }> {
  const journal = new WatchedJournal();
  const told: number[] = [];
  await appendRecords(journal, records(...sizes), (count) => told.push(count));
  expect(await journal.read('g', 1, sizes.length, { maxBytes: Infinity })).toHaveLength(sizes.length);
  return { pieces: journal.appended.map(({ length }) => length), told };
}

it('small records are appended to the journal in a single batch', async () => {
  expect(await append(1, 2, 3)).toEqual({ pieces: [3], told: [] });
});

it('a large append is split into batches, with a progress report between batches', async () => {
  expect(await append(600, 400, 30, 5000, 1, 1023, 1)).toEqual({ pieces: [2, 1, 1, 2, 1], told: [2, 3, 4, 6] });
});

it('a multi-batch append rejects if any batch fails', async () => {
  const journal = new WatchedJournal();
  journal.beforeAppend = async () => {
    if (journal.appended.length === 1) throw new Error('no space');
  };
  const loose = records(800, 800).map((record) => ({ ...record, index: 0 }));
  await expect(appendRecords(journal, loose, () => {})).rejects.toThrow('no space');
});

it('a multi-batch append reports progress in order when batches become durable out of order', async () => {
  const journal = new WatchedJournal();
  const ends: (() => void)[] = [];
  journal.append = () => new Promise((resolve) => ends.push(resolve));
  const told: number[] = [];
  const appended = appendRecords(journal, records(800, 800, 800), (count) => told.push(count));
  for (const end of ends.reverse()) end();
  await appended;
  expect(told).toEqual([1, 2]);
});
