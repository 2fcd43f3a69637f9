import { open, readdir, rename, stat, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { seededRandom } from '../../src/entries/core.ts';
import { backupFileJournal, inspectFileJournal, openFileJournal } from '../../src/entries/storage/file.ts';
import { freeze } from '../../src/storage/file/frozen-files.ts';
import { ForgetfulFileLayer } from './forgetful-file-layer.ts';
import { entry, replayed, source } from './records.ts';
import { markAsCrashed, journalOptions, openForTest, temporaryDirectory, withJournal } from './temporary-journal.ts';

const SEGMENT = 'segment-0000000000000000';
const FIRST = `/journal/${SEGMENT}`;

/** Creates a journal with three entries, closing it cleanly after each. */
async function closedJournal(data?: string) {
  const layer = new ForgetfulFileLayer(seededRandom(1));
  const options = journalOptions('/journal', { fileLayer: layer, segmentBytes: 4096 });
  for (const index of [1, 2, 3]) await withJournal(options, (journal) => journal.append([entry('g', index, data)]));
  return { layer, options };
}

describe('a journal that was closed cleanly', () => {
  it.each([0, 27, 28, 60, 92, 123])(
    'rejects a segment truncated to %i bytes, and leaves it unchanged',
    async (size) => {
      const { layer, options } = await closedJournal();
      layer.damage(FIRST, layer.content(FIRST).subarray(0, size));
      await expect(openFileJournal(options)).rejects.toMatchObject({ code: 'journal-corrupt', path: FIRST });
      expect(layer.content(FIRST)).toHaveLength(size);
    },
  );

  it('rejects a zeroed last record, and reports the actual and expected lengths', async () => {
    const { layer, options } = await closedJournal();
    layer.damage(FIRST, Buffer.from(layer.content(FIRST)).fill(0, 92));
    await expect(openFileJournal(options)).rejects.toThrow(
      /position 64, but reached 96 when it was last closed.*or damaged/,
    );
  });

  it('names the first missing segment as segments are removed from the end', async () => {
    const { layer, options } = await closedJournal('x'.repeat(4096));
    for (const name of ['segment-0000000000008252', 'segment-0000000000004126', SEGMENT]) {
      await layer.remove(`/journal/${name}`);
      await expect(openFileJournal(options)).rejects.toThrow(`${name} is missing`);
    }
  });

  it('detects a missing last segment even if the earlier segments were reclaimed', async () => {
    const { layer, options } = await closedJournal('x'.repeat(4096));
    await withJournal(options, async (journal) => {
      const stored = journal.checkpoint('g', source('state'), { keepFrom: 4, carry: [] });
      await Promise.all([journal.append([entry('g', 4)]), stored]);
    });
    const path = '/journal/segment-0000000000012378';
    await layer.remove(path);
    await expect(openFileJournal(options)).rejects.toMatchObject({ code: 'journal-missing-file', path });
  });

  it('still truncates a torn write from a later crash', async () => {
    const { layer, options } = await closedJournal();
    const metadata = Buffer.from(layer.content('/journal/journal.json'));
    await withJournal(options, (journal) => journal.append([entry('g', 4), entry('g', 5)]));
    layer.damage('/journal/journal.json', metadata);
    layer.damage(FIRST, layer.content(FIRST).subarray(0, -1));
    expect(await withJournal(options, replayed)).toHaveLength(4);
  });
});

describe('closing a journal', () => {
  it('succeeds even if the final length cannot be written', async () => {
    const { layer, options } = await closedJournal();
    await markAsCrashed(layer);
    const renamed = vi.spyOn(layer, 'rename').mockRejectedValue(new Error('ENOSPC'));
    expect(await withJournal(options, replayed)).toHaveLength(3);
    expect(renamed).toHaveBeenCalledOnce();
  });

  it('does not rewrite the metadata when the length is unchanged', async () => {
    const { layer, options } = await closedJournal();
    const renamed = vi.spyOn(layer, 'rename');
    await withJournal(options, replayed);
    expect(renamed).not.toHaveBeenCalled();
  });

  it('does not touch another journal that now occupies the same path', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    const moved = await openForTest(directory);
    await moved.append([entry('g', 1)]);
    await rename(directory, `${directory}-aside`);
    await withJournal(journalOptions(directory), (journal) => journal.append([entry('h', 1)]));
    await moved.close();
    expect(await withJournal(journalOptions(directory), replayed)).toEqual(['h1:h1']);
  });

  it('does not hide a segment from a concurrent inspection', async () => {
    const directory = await temporaryDirectory();
    const journal = await openForTest(directory);
    const list = vi.fn(() => readdir(directory));
    list.mockImplementationOnce(async () => {
      await journal.append([entry('g', 1)]);
      await journal.close();
      return ['journal.json'];
    });
    const files = await freeze(directory, { list, open, inode: async (path) => (await stat(path)).ino });
    await files.close();
    expect(files.names).toContain(SEGMENT);
  });
});

it('a journal backup is rejected if it was truncated at a record boundary', async () => {
  const journal = await openForTest(await temporaryDirectory());
  await journal.append([1, 2, 3].map((index) => entry('g', index)));
  const { directory } = await backupFileJournal(journal.directory, await temporaryDirectory());
  await truncate(join(directory, SEGMENT), 92);
  await expect(inspectFileJournal(directory)).rejects.toThrow('reached 96 when this backup was taken');
});
