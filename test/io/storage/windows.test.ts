import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { nodeFileLayer } from '../../../src/io/storage/file/node-file-layer.js';
import { adaptToWindows } from '../../../src/io/storage/file/windows.js';
import { systemError, trackingLayer } from './faulty-layer.js';
import { entry, replayed, source } from './records.js';
import { openForTest, temporaryDirectory } from './temporary-journal.js';

const REPLACED_FILES = ['journal.json', 'segment-0000000000000000'];

/** A journal on a file system that cannot replace open files. Each `compact` fills a segment and frees the others. */
async function windowsJournal() {
  const openPaths: string[] = [];
  const fileLayer = adaptToWindows({
    ...trackingLayer(openPaths),
    rename: (from, to) =>
      openPaths.includes(to) ? Promise.reject(systemError('EPERM')) : nodeFileLayer.rename(from, to),
  });
  const directory = await temporaryDirectory();
  const journal = await openForTest(directory, { fileLayer, segmentBytes: 4096 });
  const compact = async (...indexes: number[]): Promise<void> => {
    for (const index of indexes) {
      await journal.append([entry('g', index, 'x'.repeat(4096))]);
      await journal.checkpoint('g', source(`${index}`), { keepFrom: index + 1, carry: [] });
    }
  };
  const countFiles = async () => (await readdir(directory)).filter((name) => !name.startsWith('lock')).length;
  return {
    directory,
    journal,
    compact,
    countFiles,
    hold: (name: string) => fileLayer.open(join(directory, name), 'read'),
  };
}

it.each(REPLACED_FILES)('compaction is postponed while %s is open, and then frees all files', async (name) => {
  const { journal, compact, countFiles, hold } = await windowsJournal();
  await compact(1);
  const held = await hold(name);
  await compact(2, 3, 4);
  expect(await countFiles()).toBeGreaterThan(4);
  expect(await replayed(journal)).toEqual(['g=4']);
  await held.close();
  await journal.checkpoint('g', source('4'), { keepFrom: 5, carry: [] });
  expect(await countFiles()).toBe(4); // the metadata, a checkpoint, a stub and a segment
});

it.each(REPLACED_FILES)('a journal reopens after it was closed while %s postponed its compaction', async (name) => {
  const { directory, journal, compact, hold } = await windowsJournal();
  await compact(1);
  const held = await hold(name);
  await compact(2, 3);
  await journal.append([entry('g', 4)]);
  await journal.close();
  await held.close();
  expect(await replayed(await openForTest(directory))).toEqual(['g=3', 'g4:g4']);
});

it('removing a file in use frees its name, and the next lock deletes the file', async () => {
  const directory = await temporaryDirectory();
  for (const name of ['a', 'b']) await writeFile(join(directory, name), '');
  await adaptToWindows({ ...nodeFileLayer, remove: () => Promise.reject(systemError('EBUSY')) }).remove(
    join(directory, 'a'),
  );
  expect(await readdir(directory)).not.toContain('a');
  await adaptToWindows({ ...nodeFileLayer, lock: async () => async () => {} }).lock(directory);
  expect(await readdir(directory)).toEqual(['b']);
});

it('a rename is retried while the file is in use, but not after a disk error', async () => {
  const codes = ['EBUSY', 'EPERM', 'EIO'];
  const layer = adaptToWindows({ ...nodeFileLayer, rename: () => Promise.reject(systemError(codes.shift()!)) });
  await expect(layer.rename('a', 'b')).rejects.toMatchObject({ code: 'EIO' });
});
