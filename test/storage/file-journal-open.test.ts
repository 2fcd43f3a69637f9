import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, chown, cp, mkdir, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { InvalidOptionError, isQuorateError } from '../../src/core/errors.ts';
import { openFileJournal, type FileJournalOptions, type FileLayer } from '../../src/entries/storage/file.ts';
import { listenFailure } from '../../src/storage/file/lock.ts';
import { nodeFileLayer } from '../../src/storage/file/node-file-layer.ts';
import { budget } from '../support/budget.ts';
import { trackingLayer } from './faulty-layer.ts';
import { entry, loose, replayed, source } from './records.ts';
import { journalOptions, openForTest, temporaryDirectory, withJournal } from './temporary-journal.ts';

/** The uid of the unprivileged user `nobody`. */
const NOBODY = 65534;

/** Returns the error from opening a journal, and asserts that no file is left open. */
async function openError(options: FileJournalOptions): Promise<unknown> {
  const held: string[] = [];
  const error = await openFileJournal({ fileLayer: trackingLayer(held), ...options }).then(
    () => expect.unreachable('it opened'),
    (reason: unknown) => reason,
  );
  expect(held).toEqual([]);
  return error;
}

describe('opening a file journal', () => {
  it('locks the directory until close(), whichever path or symlink is used', async () => {
    const root = await temporaryDirectory();
    const directory = join(root, 'journal');
    const journal = await openForTest(directory);
    await symlink(directory, join(root, 'alias'));
    for (const name of [directory, `${directory}/`, join(root, 'alias')]) {
      const error = await openError(journalOptions(name));
      expect(error).toMatchObject({ code: 'journal-locked', message: expect.stringContaining(`${process.pid}`) });
    }
    await journal.append([entry('g', 1)]);
    await journal.close();
    expect(await withJournal(journalOptions(directory), replayed)).toEqual(['g1:g1']);
    expect((await readdir(directory)).sort()).toEqual(['journal.json', 'segment-0000000000000000']);
  });

  it('releases the lock only after the files are truncated and closed', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    const steps: string[] = [];
    const note = <T>(name: string, step: () => Promise<T>) => step().finally(() => steps.push(name));
    const fileLayer: FileLayer = {
      ...nodeFileLayer,
      async open(...args) {
        const file = await nodeFileLayer.open(...args);
        const truncate = file.truncate.bind(file);
        const close = file.close.bind(file);
        return Object.assign(file, {
          truncate: (size: number) => note('cut', () => truncate(size)),
          close: () => note('closed', close),
        });
      },
      lock: (path) => nodeFileLayer.lock(path).then((unlock) => () => note('unlocked', unlock)),
    };
    const journal = await openForTest(directory, { fileLayer });
    await journal.append([entry('g', 1)]);
    steps.length = 0;
    await journal.close();
    expect(steps.slice(-3)).toEqual(['cut', 'closed', 'unlocked']);
  });

  it('lets at most one of several concurrent opens succeed', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    await (await openForTest(directory)).close();
    for (let attempt = 0; attempt < 20; attempt += 1) {
      const outcomes = await Promise.allSettled([1, 2, 3].map(() => openFileJournal(journalOptions(directory))));
      const open = outcomes.filter((outcome) => outcome.status === 'fulfilled');
      expect(open.length).toBeLessThanOrEqual(1);
      await Promise.all(open.map(({ value }) => value.close()));
      for (const outcome of outcomes) {
        if (outcome.status === 'rejected') expect(outcome.reason).toMatchObject({ code: 'journal-locked' });
      }
    }
    await (await openForTest(directory)).close();
  });

  it('reports the directory as locked if another process deletes the lock claim file during the open', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    await (await openForTest(directory)).close();
    const other = spawn('sh', ['-c', 'while :; do rm -f claim-*; done'], { cwd: directory, stdio: 'ignore' });
    try {
      await once(other, 'spawn');
      for (let attempt = 0; attempt < budget(15, 100); attempt += 1) {
        const reason = await openFileJournal(journalOptions(directory)).then((journal) => journal.close(), String);
        if (reason !== undefined) expect(reason).toContain('is being opened by another process');
      }
    } finally {
      other.kill('SIGKILL');
    }
  });

  it('removes stale locks, but respects a lock whose socket accepts connections', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    await (await openForTest(directory)).close();
    await writeFile(join(directory, 'lock-1-abc'), '');
    await writeFile(join(directory, 'claim-1-abc'), '');
    await (await openForTest(directory)).close();
    expect(await readdir(directory)).toEqual(['journal.json']);
    const holder = createServer().listen(join(directory, 'lock-77-abc'));
    expect(await openError(journalOptions(directory))).toMatchObject({
      code: 'journal-locked',
      message: expect.stringContaining('process 77'),
    });
    await new Promise((resolve) => holder.close(resolve));
    await (await openForTest(directory)).close();
  });

  it('creates a lock socket that other users can probe', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    await openForTest(directory);
    const name = (await readdir(directory)).find((other) => other.startsWith('lock-'))!;
    expect((await stat(join(directory, name))).mode & 0o222).toBe(0o222);
  });

  it('rejects with `journal-permission` if the lock belongs to another user', async () => {
    const root = await temporaryDirectory();
    const lock = join(root, 'lock-77-abc');
    const holder = createServer().listen(lock);
    await once(holder, 'listening');
    await chmod(lock, 0);
    // Succeeds only as root, which bypasses mode bits and so must switch user.
    await chown(root, NOBODY, NOBODY).catch(() => undefined);
    const isSuperuser = process.geteuid!() === 0;
    if (isSuperuser) process.seteuid!(NOBODY);
    try {
      const message = expect.stringContaining('belongs to another user') as string;
      expect(await openError(journalOptions(root))).toMatchObject({ code: 'journal-permission', path: lock, message });
    } finally {
      if (isSuperuser) process.seteuid!(0);
      await new Promise((resolve) => holder.close(resolve));
    }
  });

  it('distinguishes a file system without sockets from an unwritable directory', async () => {
    const root = await temporaryDirectory();
    const error = Object.assign(new Error('listen EPERM'), { code: 'EPERM' });
    expect(await listenFailure(root, error)).toMatchObject({ code: 'journal-directory', cause: error });
    expect(await listenFailure(join(root, 'missing'), error)).toMatchObject({ code: 'journal-permission' });
    expect(await readdir(root)).toEqual([]);
  });

  it('needs no working directory, unless its path is relative', async () => {
    const root = await temporaryDirectory();
    const before = process.cwd();
    await mkdir(join(root, 'removed'));
    process.chdir(join(root, 'removed'));
    await rm(join(root, 'removed'), { recursive: true });
    try {
      for (const name of ['journal', 'x'.repeat(120)]) await (await openForTest(join(root, name))).close();
      const message = expect.stringContaining('give an absolute path') as string;
      expect(await openError(journalOptions('journal'))).toMatchObject({ code: 'journal-directory', message });
    } finally {
      process.chdir(before);
    }
  });

  it('works in directories with long paths', async () => {
    const root = await temporaryDirectory();
    const parent = join(root, 'x'.repeat(200));
    await mkdir(parent);
    const directory = join(parent, 'y'.repeat(200));
    const journal = await openForTest(directory);
    await journal.append([entry('g', 1)]);
    expect(await openError(journalOptions(directory))).toMatchObject({ code: 'journal-locked' });
  });

  it('rejects a mismatched cluster, node or format version', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    await (await openForTest(directory)).close();
    for (const other of [{ cluster: 'other' }, { node: 'other' }]) {
      const error = await openError(journalOptions(directory, other));
      expect(error).toMatchObject({ code: 'journal-mismatch', message: expect.stringContaining('"other"') });
    }
    const metadata = join(directory, 'journal.json');
    await writeFile(metadata, (await readFile(metadata, 'utf8')).replace('"format": 1', '"format": 2'));
    expect(await openError(journalOptions(directory))).toMatchObject({ code: 'journal-mismatch', path: metadata });
  });

  it('reads a journal.json saved with a BOM, CRLF or UTF-16, but not as Latin-1', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    await withJournal(journalOptions(directory), (journal) => journal.append([entry('g', 1)]));
    const path = join(directory, 'journal.json');
    const text = await readFile(path, 'utf8');
    const saved = `\uFEFF${text.replaceAll('\n', '\r\n')}\r\n`;
    for (const content of [Buffer.from(saved), Buffer.from(saved, 'utf16le')]) {
      await writeFile(path, content);
      expect(await withJournal(journalOptions(directory), replayed)).toEqual(['g1:g1']);
    }
    await writeFile(path, Buffer.from(text.replace('cluster', 'cl\xfcster'), 'latin1'));
    const message = expect.stringContaining('not UTF-8') as string;
    expect(await openError(journalOptions(directory))).toMatchObject({ code: 'journal-corrupt', path, message });
  });

  it('names a directory that cannot be used', async () => {
    const root = await temporaryDirectory();
    await writeFile(join(root, 'file'), '');
    const unusable = [join(root, 'missing', 'journal'), join(root, 'file'), join(root, 'file', 'journal')];
    for (const directory of unusable) {
      const error = await openError(journalOptions(directory));
      expect(error, directory).toMatchObject({
        code: 'journal-directory',
        path: directory,
        message: expect.stringContaining(directory),
        cause: { code: expect.any(String) },
      });
    }
  });

  it('reports a permission error with the directory and how to fix it', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    // The error is injected because root bypasses mode bits.
    const denied = Object.assign(new Error('EACCES: permission denied'), { code: 'EACCES' });
    const fileLayer: FileLayer = { ...nodeFileLayer, lock: () => Promise.reject(denied) };
    const error = await openError({ ...journalOptions(directory), fileLayer });
    const message = expect.stringMatching(/may not write there .*; give it access/) as string;
    expect(error).toMatchObject({ code: 'journal-permission', path: directory, message, cause: denied });
  });

  it('checks its options', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    const wrong: Partial<FileJournalOptions>[] = [
      { directory: '' },
      { directory: 7 as unknown as string },
      { cluster: '' },
      { node: 'white space' },
      { segmentBytes: 100 },
      { segmentBytes: 1e12 },
      { maxQueuedBytes: 0 },
      { maxQueuedBytes: 4096.5 },
    ];
    for (const options of wrong) {
      const error = await openError(journalOptions(directory, options));
      expect(error).toBeInstanceOf(InvalidOptionError);
      expect(error).toMatchObject({ option: Object.keys(options)[0] });
    }
    await expect(readdir(directory)).rejects.toMatchObject({ code: 'ENOENT' });
  });

  it('removes temporary files left by a crash, and keeps unrelated files', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    await withJournal(journalOptions(directory), async (journal) => {
      await journal.append([entry('g', 1)]);
      await journal.checkpoint('g', source('state'), { keepFrom: 1, carry: [] });
    });
    const left = ['checkpoint-0000000002-g', 'segment-0000000000000000', 'journal.json'];
    for (const name of left) await writeFile(join(directory, `${name}.temporary`), 'unfinished');
    const foreign = ['notes.temporary', 'README', 'segment-1'];
    for (const name of foreign) await writeFile(join(directory, name), 'mine');
    expect(await withJournal(journalOptions(directory), replayed)).toEqual(['g=state', 'g1:g1']);
    const ours = ['checkpoint-0000000001-g', 'journal.json', 'segment-0000000000000000'];
    expect((await readdir(directory)).sort()).toEqual([...ours, ...foreign].sort());
  });

  it('rejects a checkpoint file that was copied or renamed to another group', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    await withJournal(journalOptions(directory), (journal) =>
      journal.checkpoint('g', source('state'), { keepFrom: 1, carry: [] }),
    );
    await cp(join(directory, 'checkpoint-0000000001-g'), join(directory, 'checkpoint-0000000001-h'));
    expect(isQuorateError(await openError(journalOptions(directory)), 'journal-corrupt')).toBe(true);
    await rm(join(directory, 'checkpoint-0000000001-g'));
    expect(isQuorateError(await openError(journalOptions(directory)), 'journal-missing-file')).toBe(true);
  });

  it('refuses to open when a segment that a checkpoint refers to is missing', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    await withJournal(journalOptions(directory), async (journal) => {
      await journal.append([entry('g', 1), loose('g', 'vote')]);
      await journal.checkpoint('g', source('state'), { keepFrom: 1, carry: [] });
    });
    const path = join(directory, 'segment-0000000000000000');
    await rm(path);
    expect(await openError(journalOptions(directory))).toMatchObject({ code: 'journal-missing-file', path });
  });
});
