import fs, { readdir, writeFile, type FileHandle } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { FileInUseError, type FileLayer } from '../../src/storage/file/file-layer.ts';
import { freeze } from '../../src/storage/file/frozen-files.ts';
import { nodeFileLayer } from '../../src/storage/file/node-file-layer.ts';
import { adaptToWindows, lockByHandle } from '../../src/storage/file/windows.ts';
import { pretendPlatform } from '../support/platforms.ts';
import { faultyLayer, systemError, trackingLayer } from './faulty-layer.ts';
import { entry, replayed, source } from './records.ts';
import { openForTest, temporaryDirectory } from './temporary-journal.ts';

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

const failWith = (code: string) => () => Promise.reject(systemError(code));

it.each([
  { rename: 'EPERM', target: 'EBUSY', attempts: 7, isInUse: true },
  { rename: 'EBUSY', target: 'ENOENT', attempts: 13, isInUse: true },
  { rename: 'EPERM', target: 'EPERM', attempts: 13, isInUse: false },
])(
  'a rename that fails with $rename gives up after $attempts attempts if opening its target fails with $target',
  async (row) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const rename = vi.fn(failWith(row.rename));
    const onError = vi.fn((error: unknown) => error instanceof FileInUseError);
    adaptToWindows({ ...nodeFileLayer, rename, open: failWith(row.target) })
      .rename('a', 'b')
      .catch(onError);
    await vi.advanceTimersByTimeAsync(30);
    expect(onError).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(5000);
    expect(onError).toHaveReturnedWith(row.isInUse);
    expect(rename).toHaveBeenCalledTimes(row.attempts);
  },
);

it('removing ignores a missing file, but not a disk error', async () => {
  const path = join(await temporaryDirectory(), 'a');
  const layer = adaptToWindows({ ...nodeFileLayer, remove: failWith('EIO') });
  await layer.remove(path);
  await writeFile(path, '');
  await expect(layer.remove(path)).rejects.toMatchObject({ code: 'EIO' });
});

/** A journal with three segments, two of which `checkpoint` frees. */
async function journalToCompact(fileLayer: FileLayer) {
  const journal = await openForTest(await temporaryDirectory(), { fileLayer, segmentBytes: 4096 });
  for (const index of [1, 2, 3]) await journal.append([entry('g', index, 'x'.repeat(4096))]);
  return { journal, checkpoint: () => journal.checkpoint('g', source('3'), { keepFrom: 4, carry: [] }) };
}

it('a disk error in replacing a segment fails the checkpoint, and leaves no temporary or open file', async () => {
  const openPaths: string[] = [];
  const { journal, checkpoint } = await journalToCompact({
    ...trackingLayer(openPaths),
    rename: (from, to) => (to.includes('segment-') ? failWith('EIO')() : nodeFileLayer.rename(from, to)),
  });
  await expect(checkpoint()).rejects.toMatchObject({ code: 'journal-failed' });
  await journal.close();
  expect(openPaths).toEqual([]);
  expect((await readdir(journal.directory)).filter((name) => name.endsWith('.temporary'))).toEqual([]);
  expect(await replayed(await openForTest(journal.directory))).toEqual(['g=3']);
});

it('a postponed segment removal is retried only until it succeeds, and only after the stub file is durable', async () => {
  const steps: string[] = [];
  const { checkpoint } = await journalToCompact({
    ...nodeFileLayer,
    syncDirectory: async (_, purpose) => void (purpose === 'stub-directory' && steps.push('sync')),
    async remove(path) {
      if (steps.push(path.includes('segment-') ? 'segment' : 'checkpoint') === 2) throw new FileInUseError(path, null);
      await nodeFileLayer.remove(path);
    },
  });
  for (let count = 0; count < 3; count++) await checkpoint();
  expect(steps).toEqual(['sync', 'segment', 'checkpoint', 'sync', 'segment', 'checkpoint']);
});

it('a backup closes the metadata file immediately, but keeps a large segment file open', async () => {
  const { directory, journal } = await windowsJournal();
  await journal.append([entry('g', 1, 'x'.repeat(100_000))]);
  const handles = new Map<string, FileHandle>();
  using _ = pretendPlatform('win32');
  const frozen = await freeze(directory, {
    list: (path) => readdir(path),
    open: async (path) => handles.set(path, await fs.open(path)).get(path)!,
    inode: async (path) => (await fs.stat(path)).ino,
  });
  onTestFinished(() => frozen.close());
  expect(REPLACED_FILES.map((name) => handles.get(join(directory, name))!.fd >= 0)).toEqual([false, true]);
});

/** Makes `open` exclusive, after it has failed once with each of the codes. */
function openExclusively(...codes: string[]): void {
  let isOpen = false;
  const spy = vi.spyOn(fs, 'open').mockImplementation(async () => {
    if (isOpen || codes.length > 0) throw systemError(codes.shift() ?? 'EBUSY');
    isOpen = true;
    return { close: async (): Promise<void> => void (isOpen = false) } as FileHandle;
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
}

it('the lock waits for a virus scanner, and refuses a second opener until it is released', async () => {
  openExclusively('EBUSY');
  const unlock = await lockByHandle('journal');
  await expect(lockByHandle('journal')).rejects.toMatchObject({ code: 'journal-locked' });
  await unlock();
  await lockByHandle('journal');
});

it('`lockByHandle` rethrows a permission error', async () => {
  openExclusively('EPERM');
  await expect(lockByHandle('journal')).rejects.toMatchObject({ code: 'EPERM' });
});

it('a single freed segment is replaced by a stub file only once, and its neighbours are kept', async () => {
  const rename = vi.fn((from: string, to: string) => nodeFileLayer.rename(from, to));
  const { journal } = await journalToCompact({ ...nodeFileLayer, rename });
  for (const state of ['a', 'b']) await journal.checkpoint('g', source(state), { keepFrom: 2, carry: [] });
  expect(rename.mock.calls.filter(([, to]) => to.includes('segment-'))).toHaveLength(1);
  await journal.close();
  expect(await (await openForTest(journal.directory)).read('g', 1, 3)).toMatchObject([{ index: 2 }, { index: 3 }]);
});

it('a segment is kept if the stub file that would replace it cannot be written', async () => {
  const openPaths: string[] = [];
  const layer = trackingLayer(openPaths);
  const full = faultyLayer(layer, { write: failWith('ENOSPC') });
  const { journal, checkpoint } = await journalToCompact({
    ...layer,
    open: (path, mode) => (/segment-\d+\.temporary$/.test(path) ? full : layer).open(path, mode),
  });
  await expect(checkpoint()).rejects.toMatchObject({ code: 'journal-full' });
  await journal.close();
  expect(openPaths).toEqual([]);
  expect(await replayed(await openForTest(journal.directory))).toEqual(['g=3']);
});
