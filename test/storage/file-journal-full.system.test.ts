import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import {
  openFileJournal,
  type FileJournal,
  type FileJournalOptions,
  type JournalError,
} from '../../src/entries/storage/file.ts';
import { entry, replayed, source } from './records.ts';
import { SMALL_DISK, smallDisk } from './small-disk.ts';
import { journalOptions, withJournal } from './temporary-journal.ts';

const data = (index: number): string => `${index} `.repeat(2000);
const entries = (count: number): string[] => Array.from({ length: count }, (_, i) => `g${i + 1}:${data(i + 1)}`);

/** Appends four entries at a time until an append fails. Returns the acknowledged count and the error. */
async function fill(journal: FileJournal): Promise<{ acknowledged: number; refusal: JournalError }> {
  let acknowledged = 0;
  for (let index = 1; ; index += 4) {
    const four = [0, 1, 2, 3].map((i) => journal.append([entry('g', index + i, data(index + i))]));
    for (const outcome of await Promise.allSettled(four)) {
      if (outcome.status === 'rejected') return { acknowledged, refusal: outcome.reason as JournalError };
      acknowledged += 1;
    }
  }
}

describe(`a file journal on ${SMALL_DISK}`, () => {
  it('reports a full disk with the file path and how to recover', async () => {
    const disk = await smallDisk();
    const options = optionsOn(disk);
    const { refusal } = await withJournal(options, fill);
    expect(refusal).toMatchObject({ code: 'journal-full', outcome: 'unknown', cause: { code: 'ENOSPC' } });
    expect(refusal.path).toContain(join(options.directory, 'segment-'));
    expect(refusal.message).toContain(`${refusal.path}: the disk is full`);
    expect(refusal.message).toContain('make room, then close it and open it again');
  });

  it('recovers all acknowledged records and no partial record after space is freed', async () => {
    const disk = await smallDisk();
    const { acknowledged } = await withJournal(optionsOn(disk), fill);
    await disk.free();
    const found = await withJournal(optionsOn(disk), async (journal) => {
      const items = await replayed(journal);
      await journal.append([entry('g', items.length + 1, data(items.length + 1))]);
      return items;
    });
    expect(found.length).toBeGreaterThanOrEqual(acknowledged);
    expect(found).toEqual(entries(found.length));
    expect(await withJournal(optionsOn(disk), replayed)).toEqual(entries(found.length + 1));
  });

  it('either opens with all data or reports `journal-full` while the disk is still full', async () => {
    const disk = await smallDisk();
    const { acknowledged } = await withJournal(optionsOn(disk), fill);
    const found = await withJournal(optionsOn(disk), replayed).catch((error: JournalError) => error.code);
    if (found !== 'journal-full') expect(found.length).toBeGreaterThanOrEqual(acknowledged);
  });

  it('discards a checkpoint that runs out of space, and stays usable', async () => {
    const disk = await smallDisk();
    await using journal = await openFileJournal(optionsOn(disk));
    await journal.append([entry('g', 1)]);
    const tooMuch = source('x'.repeat(500_000), 'x'.repeat(500_000), 'x'.repeat(500_000));
    const checkpoint = journal.checkpoint('g', tooMuch, { keepFrom: Infinity, carry: [] });
    await expect(checkpoint).rejects.toMatchObject({ code: 'journal-full' });
    await journal.append([entry('g', 2)]);
    await journal.close();
    expect(await withJournal(optionsOn(disk), replayed)).toEqual(['g1:g1', 'g2:g2']);
  });
});

function optionsOn({ directory, fileLayer }: Awaited<ReturnType<typeof smallDisk>>): FileJournalOptions {
  return journalOptions(join(directory, 'journal'), { segmentBytes: 64 * 1024, fileLayer });
}
