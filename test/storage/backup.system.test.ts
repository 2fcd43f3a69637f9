import { cp, mkdir, open, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../src/core/random.ts';
import {
  backupFileJournal,
  inspectFileJournal,
  openFileJournal,
  openJournalBackup,
  type FileJournal,
  type FileLayer,
  type JournalError,
} from '../../src/entries/storage/file.ts';
import {
  backUp,
  copyAttachedFiles,
  copyJournal,
  collectBackupSource,
  writeBackup,
} from '../../src/storage/file/backup.ts';
import { freeze, type DirectoryAccess } from '../../src/storage/file/frozen-files.ts';
import { load, withFrozenJournal } from '../../src/storage/file/inspect.ts';
import { nodeFileLayer } from '../../src/storage/file/node-file-layer.ts';
import { replay } from '../../src/storage/file/replay.ts';
import { budget, seedsFor } from '../support/budget.ts';
import { systemError } from './faulty-layer.ts';
import { ForgetfulFileLayer } from './forgetful-file-layer.ts';
import { entry, loose, replayed, source } from './records.ts';
import { journalOptions, openForTest, temporaryDirectory, withJournal } from './temporary-journal.ts';

const options = (directory: string) => journalOptions(directory, { segmentBytes: 4096 });

/** Writes two groups, producing several segments, a stub, and a checkpoint with a carried record. */
async function fill(journal: FileJournal): Promise<void> {
  await journal.append([loose('idle', 'vote'), entry('idle', 1)]);
  for (let index = 1; index <= 40; index += 1) await journal.append([entry('g', index, `${index} `.repeat(100))]);
  await journal.checkpoint('g', source('state'), { keepFrom: 35, carry: [loose('g', 'carried')] });
  await journal.append([entry('g', 41), loose('g', 'vote')]);
}

/** Creates, fills and closes a journal. Returns its directory and replayed contents. */
async function prepare(): Promise<{ root: string; directory: string; contents: string[] }> {
  const root = await temporaryDirectory();
  const directory = join(root, 'journal');
  const contents = await withJournal(options(directory), async (journal) => {
    await fill(journal);
    return replayed(journal);
  });
  return { root, directory, contents };
}

async function contentsOf(backup: string): Promise<string[]> {
  await using opened = await openJournalBackup(backup);
  return await replayed(opened);
}

async function rejectionOf(promise: Promise<unknown>): Promise<JournalError> {
  return promise.then(
    () => expect.unreachable('it was not refused'),
    (error: unknown) => error as JournalError,
  );
}

/** Reads all files in a directory, as base64 by file name. */
async function snapshot(directory: string): Promise<Record<string, string>> {
  const files = (await readdir(directory)).sort();
  const bytes = await Promise.all(files.map((name) => readFile(join(directory, name), 'base64')));
  return Object.fromEntries(files.map((name, i) => [name, bytes[i]!]));
}

describe('inspectFileJournal', () => {
  it("reports the journal's owner and groups", async () => {
    const { directory } = await prepare();
    expect(await inspectFileJournal(directory)).toEqual({
      directory,
      cluster: 'cluster',
      node: 'node',
      takenAt: null,
      bytes: expect.any(Number),
      unfinished: null,
      groups: [
        { group: 'g', firstIndex: 35, lastIndex: 41, otherRecords: 2, checkpoint: { sequence: 1, bytes: 5 } },
        { group: 'idle', firstIndex: 1, lastIndex: 1, otherRecords: 1, checkpoint: null },
      ],
    });
  });

  it('reports the offset of a torn tail without modifying any file', async () => {
    const { directory } = await prepare();
    const path = join(
      directory,
      (await readdir(directory))
        .filter((name) => name.startsWith('segment'))
        .sort()
        .at(-1)!,
    );
    const { size } = await readFile(path).then((bytes) => ({ size: bytes.length }));
    await writeFile(path, 'torn', { flag: 'a' });
    const before = await snapshot(directory);
    expect((await inspectFileJournal(directory)).unfinished).toEqual({ path, offset: size, bytes: 4 });
    expect(await snapshot(directory)).toEqual(before);
  });

  it('reports the file and offset of corruption', async () => {
    const { directory } = await prepare();
    const path = join(directory, 'checkpoint-0000000001-g');
    const file = await open(path, 'r+');
    await file.write('S', 0);
    await file.close();
    expect(await rejectionOf(inspectFileJournal(directory))).toMatchObject({
      code: 'journal-corrupt',
      path,
      offset: 0,
    });
  });

  it('works while the journal is open for writing', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    const journal = await openForTest(directory);
    await journal.append([entry('g', 1)]);
    const found = await inspectFileJournal(directory);
    expect(found).toMatchObject({ groups: [{ group: 'g', lastIndex: 1 }], unfinished: null });
    await journal.append([entry('g', 2)]);
  });

  it('rejects an empty or missing directory', async () => {
    const root = await temporaryDirectory();
    await mkdir(join(root, 'empty'));
    const empty = await rejectionOf(inspectFileJournal(join(root, 'empty')));
    expect(empty).toMatchObject({ code: 'journal-directory', message: expect.stringContaining('holds no journal') });
    await expect(inspectFileJournal(join(root, 'missing'))).rejects.toMatchObject({ code: 'journal-directory' });
  });

  it('names the metadata file when it is missing', async () => {
    const { directory } = await prepare();
    const path = join(directory, 'journal.json');
    await rm(path);
    await expect(inspectFileJournal(directory)).rejects.toMatchObject({ code: 'journal-missing-file', path });
  });
});

describe('backupFileJournal', () => {
  it("copies the journal's contents, and records when the backup was taken", async () => {
    const { root, directory, contents } = await prepare();
    const before = await snapshot(directory);
    const report = await backupFileJournal(directory, join(root, 'backup'));
    expect(await contentsOf(join(root, 'backup'))).toEqual(contents);
    expect(report.takenAt).toMatch(/^\d{4}-\d\d-\d\dT/);
    expect(await inspectFileJournal(join(root, 'backup'))).toEqual(report);
    expect(await snapshot(directory)).toEqual(before);
  });

  it('omits a torn tail', async () => {
    const { root, directory, contents } = await prepare();
    const last = (await readdir(directory))
      .filter((name) => name.startsWith('segment'))
      .sort()
      .at(-1)!;
    await writeFile(join(directory, last), 'torn', { flag: 'a' });
    expect((await backupFileJournal(directory, join(root, 'backup'))).unfinished).toBeNull();
    expect(await contentsOf(join(root, 'backup'))).toEqual(contents);
  });

  it.each(seedsFor(4, 40))('writes a backup that survives a power loss (seed %i)', async (seed) => {
    const { directory, contents } = await prepare();
    const layer = new ForgetfulFileLayer(seededRandom(seed));
    await layer.makeDirectory('/backup');
    await withFrozenJournal(directory, async (store) =>
      copyJournal(await collectBackupSource(store), '/backup', layer),
    );
    layer.powerLoss();
    const store = await load('/backup', { layer, names: await layer.list('/backup') });
    const all = { signal: undefined, refuse: () => undefined };
    expect(await replayed({ replay: () => replay(store, all) })).toEqual(contents);
  });

  it('rejects and removes the backup if the disk silently drops data', async () => {
    const { root, directory } = await prepare();
    const last = (await readdir(directory))
      .filter((name) => name.startsWith('segment'))
      .sort()
      .at(-1)!;
    const layer: FileLayer = {
      ...nodeFileLayer,
      async open(path, ...mode) {
        const file = await nodeFileLayer.open(path, ...mode);
        const write = file.write.bind(file);
        return path.endsWith(last)
          ? Object.assign(file, { write: (source: Uint8Array, at: number) => write(source.subarray(0, -1), at) })
          : file;
      },
    };
    expect(await rejectionOf(backUp(directory, join(root, 'backup'), layer))).toMatchObject({
      code: 'journal-corrupt',
    });
    expect(await readdir(root)).toEqual(['journal']);
  });

  it('rejects an intact copy that has fewer entries than expected', async () => {
    const { root, directory } = await prepare();
    const expected = (await inspectFileJournal(directory)).groups.map((group) => ({ ...group, lastIndex: 42 }));
    const written = withFrozenJournal(directory, async (store) =>
      writeBackup(await collectBackupSource(store), expected, join(root, 'backup'), nodeFileLayer),
    );
    await expect(written).rejects.toThrow('the copy differs from the original');
  });

  it('refuses to read a backup in a newer format', async () => {
    const { root, directory } = await prepare();
    const backup = join(root, 'backup');
    await backupFileJournal(directory, backup);
    await writeFile(join(backup, 'backup.json'), '{ "format": 2 }');
    const later = { code: 'journal-mismatch', path: join(backup, 'backup.json') };
    expect(await rejectionOf(inspectFileJournal(backup))).toMatchObject(later);
    expect(await rejectionOf(openJournalBackup(backup))).toMatchObject(later);
  });

  it('refuses to open a backup as a live journal', async () => {
    const { root, directory } = await prepare();
    const backup = join(root, 'backup');
    await backupFileJournal(directory, backup);
    const before = await snapshot(backup);
    const error = await rejectionOf(openFileJournal(options(backup)));
    expect(error).toMatchObject({
      code: 'journal-backup',
      message: expect.stringContaining('quorate journal restore'),
    });
    expect(await snapshot(backup)).toEqual(before);
  });

  it('rejects a damaged journal, and leaves no files behind', async () => {
    const { root, directory } = await prepare();
    await rm(join(directory, 'checkpoint-0000000001-g'));
    const error = await rejectionOf(backupFileJournal(directory, join(root, 'backup')));
    expect(error).toMatchObject({ code: 'journal-missing-file' });
    expect(await readdir(root)).toEqual(['journal']);
  });

  it('writes into an empty directory, but never overwrites existing files', async () => {
    const { root, directory } = await prepare();
    const backup = join(root, 'backup');
    await mkdir(backup);
    await backupFileJournal(directory, backup);
    const before = await snapshot(backup);
    await expect(backupFileJournal(directory, backup)).rejects.toMatchObject({ code: 'journal-directory' });
    expect(await snapshot(backup)).toEqual(before);
  });

  it('refuses to back up a backup, which can simply be copied', async () => {
    const { root, directory } = await prepare();
    await backupFileJournal(directory, join(root, 'backup'));
    const again = rejectionOf(backupFileJournal(join(root, 'backup'), join(root, 'again')));
    expect(await again).toMatchObject({ code: 'journal-directory' });
    await cp(join(root, 'backup'), join(root, 'copy'), { recursive: true });
    expect(await contentsOf(join(root, 'copy'))).toEqual(await contentsOf(join(root, 'backup')));
  });

  it('reports the cause when the target directory cannot be created', async () => {
    const { root, directory } = await prepare();
    const target = join(root, 'missing', 'backup');
    const error = await rejectionOf(backupFileJournal(directory, target));
    expect(error).toMatchObject({ code: 'journal-directory', path: target, cause: { code: 'ENOENT' } });
  });

  it("openJournalBackup rejects a live journal's directory", async () => {
    const { directory } = await prepare();
    await expect(openJournalBackup(directory)).rejects.toMatchObject({ code: 'journal-directory' });
  });

  it('includes all acknowledged entries when run during appends and checkpoints', async () => {
    const root = await temporaryDirectory();
    const journal = await openForTest(join(root, 'journal'), { segmentBytes: 4096 });
    let acknowledged = 0;
    let stopped = false;
    const write = async (): Promise<void> => {
      for (let index = 1; !stopped; index += 1) {
        await journal.append([entry('g', index, `${index} `.repeat(100))]);
        acknowledged = index;
        if (index % 20 > 0) continue;
        await journal.checkpoint('g', source(`${index}`), { keepFrom: index - 5, carry: [loose('g', 'carried')] });
      }
    };
    const writing = write();
    for (let i = 0; i < budget(4, 15); i += 1) {
      const atLeast = acknowledged;
      const report = await backupFileJournal(join(root, 'journal'), join(root, `backup-${i}`));
      const lastIndex = report.groups[0]?.lastIndex ?? 0;
      expect(lastIndex).toBeGreaterThanOrEqual(atLeast);
      const entries = (await contentsOf(join(root, `backup-${i}`))).filter((item) => /^g[1-9]/.test(item));
      expect(entries.at(-1)?.startsWith(`g${lastIndex}:${lastIndex} `) ?? true).toBe(true);
    }
    stopped = true;
    await writing;
  });
});

describe('freeze', () => {
  /**
   * Real file access that runs `disturb` between opening the files and listing them again, on the first `times`
   * attempts.
   */
  function interferingAccess(times: number, disturb: (attempt: number) => Promise<void>): DirectoryAccess {
    let lists = 0;
    return {
      list: async (directory) => {
        lists += 1;
        if (lists % 2 === 0 && lists / 2 <= times) await disturb(lists / 2);
        return readdir(directory);
      },
      open: (path) => open(path),
      inode: async (path) =>
        (await open(path).then(async (file) => [await file.stat(), await file.close()] as const))[0].ino,
    };
  }

  it('retries if a checkpoint completes concurrently', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    const journal = await openForTest(directory);
    await journal.append([entry('g', 1)]);
    const access = interferingAccess(1, () => journal.checkpoint('g', source('state'), { keepFrom: 1, carry: [] }));
    const files = await freeze(directory, access);
    await files.close();
    expect(files.names).toContain('checkpoint-0000000001-g');
  });

  it('retries if just a checkpoint file appears concurrently', async () => {
    const directory = await temporaryDirectory();
    await openForTest(directory);
    const name = 'checkpoint-0000000001-g';
    const access = interferingAccess(1, () => writeFile(join(directory, name), ''));
    const files = await freeze(directory, access);
    await files.close();
    expect(files.names).toContain(name);
  });

  it('succeeds even if opening all record files takes longer than the checkpoint interval', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    const journal = await openForTest(directory);
    const records = ['1.records', '2.records', '3.records', '4.records'];
    for (const name of records) await writeFile(join(directory, name), name);
    let opened = 0;
    const slowly = async (path: string) => {
      if (path.endsWith('.records') && ++opened % 2 === 0) {
        await journal.checkpoint('g', source('state'), { keepFrom: 1, carry: [] });
        await rm(join(directory, records[0]!), { force: true });
      }
      return open(path);
    };
    const files = await freeze(directory, { ...interferingAccess(0, async () => {}), open: slowly });
    await files.close();
    expect(files.names.filter((name) => name.endsWith('.records')).sort()).toEqual(records.slice(1));
  });

  it('rejects with `journal-locked` if the directory changes on every attempt', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    const journal = await openForTest(directory);
    const access = interferingAccess(Infinity, () =>
      journal.checkpoint('g', source('state'), { keepFrom: 1, carry: [] }),
    );
    await expect(freeze(directory, access)).rejects.toMatchObject({ code: 'journal-locked' });
  });
});

it('a failed backup leaves a pre-existing target directory empty', async () => {
  const directory = await temporaryDirectory();
  const target = await temporaryDirectory();
  await openForTest(directory);
  const layer = { ...nodeFileLayer, syncDirectory: () => Promise.reject(systemError('ENOSPC')) };
  await expect(backUp(directory, target, layer)).rejects.toMatchObject({ code: 'journal-full' });
  expect(await readdir(target)).toEqual([]);
});

it('`copyAttachedFiles` copies every `.records` file of a journal to the target directory', async () => {
  const directory = await temporaryDirectory();
  const target = await temporaryDirectory();
  await openForTest(directory);
  for (const name of ['1', '2', '3']) await writeFile(join(directory, `${name}.records`), name);
  await copyAttachedFiles(directory, target, nodeFileLayer);
  expect(await snapshot(target)).toEqual({ '1.records': btoa('1'), '2.records': btoa('2'), '3.records': btoa('3') });
});

it('`freeze` rethrows a permission error instead of treating it as a concurrent change', async () => {
  const error = systemError('EACCES');
  const access = { list: async () => ['journal.json'], open: () => Promise.reject(error), inode: async () => 1 };
  await expect(freeze('/journal', access)).rejects.toBe(error);
});
