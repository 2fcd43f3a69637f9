import { mkdir, rm } from 'node:fs/promises';
import { constants } from 'node:os';
import { join, relative } from 'node:path';
import { describe, expect, it } from 'vitest';
import {
  openFileJournal,
  type FileJournal,
  type FileJournalOptions,
  type JournalError,
} from '../../src/entries/storage/file.ts';
import { VirtualClock } from '../../src/entries/testing.ts';
import { nodeFileLayer } from '../../src/storage/file/node-file-layer.ts';
import { faultyLayer, systemError, type Faults } from './faulty-layer.ts';
import { entry, replayed } from './records.ts';
import { journalOptions, temporaryDirectory, withJournal } from './temporary-journal.ts';

const ERROR_CASES = [
  { system: 'ENOSPC', code: 'journal-full', remedy: 'make room' },
  { system: 'EDQUOT', code: 'journal-full', remedy: 'make room or raise the quota' },
  { system: 'EACCES', code: 'journal-permission', remedy: 'give it access' },
  { system: 'EPERM', code: 'journal-permission', remedy: 'give it access' },
  { system: 'EROFS', code: 'journal-permission', remedy: 'mount it writable' },
  { system: 'EIO', code: 'journal-failed', remedy: 'check the disk' },
  { system: 'EFBIG', code: 'journal-failed', remedy: 'ulimit -f' },
  { system: 'EMFILE', code: 'journal-failed', remedy: 'ulimit -n' },
] as const;

/** Opens a journal in a new directory, with `faults` hooks that the test may set or clear at any time. */
async function openFaulty(options: Partial<FileJournalOptions> = {}): Promise<{
  journal: FileJournal;
  faults: { -readonly [K in keyof Faults]?: Faults[K] | undefined };
  options: FileJournalOptions;
}> {
  const faults: Faults = {};
  const directory = join(await temporaryDirectory(), 'journal');
  const all = journalOptions(directory, { ...options, fileLayer: faultyLayer(nodeFileLayer, faults) });
  return { journal: await openFileJournal(all), faults, options: all };
}

/** Returns the error that a promise rejects with. */
async function rejectionOf(promise: Promise<unknown>): Promise<JournalError> {
  return promise.then(
    () => expect.unreachable('it was not refused'),
    (error: unknown) => error as JournalError,
  );
}

describe('system errors in a file journal', () => {
  it.each(ERROR_CASES)(
    'fails an open journal with $code when a write returns $system',
    async ({ system, code, remedy }) => {
      const { journal, faults, options } = await openFaulty();
      await journal.append([entry('g', 1)]);
      faults.write = () => Promise.reject(systemError(system));
      const error = await rejectionOf(journal.append([entry('g', 2)]));
      const path = join(options.directory, 'segment-0000000000000000');
      expect(error).toMatchObject({ code, outcome: 'unknown', path, cause: { code: system } });
      expect(error.message).toContain(`${path}: `);
      expect(error.message).toContain(remedy);
      faults.write = undefined;
      expect(await rejectionOf(journal.append([entry('g', 2)]))).toMatchObject({ code, outcome: 'failed', path });
      await journal.close();
      expect(await withJournal(options, replayed)).toEqual(['g1:g1']);
    },
  );

  it.each(ERROR_CASES)('reports $system during open as $code, and leaves the journal intact', async (explained) => {
    const { journal, faults, options } = await openFaulty();
    await journal.append([entry('g', 1)]);
    await journal.close();
    faults.open = () => Promise.reject(systemError(explained.system));
    const error = await rejectionOf(openFileJournal(options));
    expect(error).toMatchObject({ code: explained.code, outcome: 'failed', path: options.directory });
    expect(error.message).toContain(explained.remedy);
    faults.open = undefined;
    expect(await withJournal(options, replayed)).toEqual(['g1:g1']);
  });

  it('recognizes EDQUOT by errno when Node has no name for it, and reports `journal-full`', async () => {
    const { journal, faults } = await openFaulty();
    const number = -constants.errno.EDQUOT;
    const nameless = Object.assign(systemError(`Unknown system error ${number}`), { errno: number });
    faults.write = () => Promise.reject(nameless);
    const error = await rejectionOf(journal.append([entry('g', 1)]));
    expect(error).toMatchObject({ code: 'journal-full', message: expect.stringContaining('raise the quota') });
    await journal.close();
  });

  it('reports an unrecognized error as `journal-failed`, with its code in the message', async () => {
    const { journal, faults } = await openFaulty();
    faults.write = () => Promise.reject(systemError('EHWPOISON'));
    const error = await rejectionOf(journal.append([entry('g', 1)]));
    expect(error).toMatchObject({ code: 'journal-failed', message: expect.stringContaining('EHWPOISON') });
    await journal.close();
  });
});

it('closing a file journal after a disk failure truncates no files', async () => {
  const { journal, faults } = await openFaulty();
  await journal.append([entry('g', 1)]);
  faults.write = () => Promise.reject(systemError('EIO'));
  await rejectionOf(journal.append([entry('g', 2)]));
  let truncations = 0;
  faults.truncate = () => void truncations++;
  await journal.close();
  expect(truncations).toBe(0);
});

describe('a short write', () => {
  it('leaves only complete records when it interrupts a batch', async () => {
    const { journal, faults, options } = await openFaulty();
    await journal.append([entry('g', 1)]);
    faults.write = async (source, put) => {
      await put(source.subarray(0, source.length - 10));
      throw systemError('ENOSPC');
    };
    const batch = [2, 3, 4].map((index) => journal.append([entry('g', index)]));
    for (const append of batch) await expect(append).rejects.toMatchObject({ code: 'journal-full' });
    faults.write = undefined;
    await journal.close();
    const found = await withJournal(options, replayed);
    expect(['g1:g1', 'g2:g2', 'g3:g3'].slice(0, found.length)).toEqual(found);
    expect(found).toContain('g1:g1');
  });
});

describe('an fsync that fails once', () => {
  it('fails the journal until it is reopened, even though the next fsync would succeed', async () => {
    const { journal, faults, options } = await openFaulty();
    await journal.append([entry('g', 1)]);
    let syncs = 0;
    faults.sync = (sync) => (++syncs === 1 ? Promise.reject(systemError('EIO')) : sync());
    const error = await rejectionOf(journal.append([entry('g', 2)]));
    expect(error).toMatchObject({ code: 'journal-failed', cause: { code: 'EIO' } });
    for (const index of [2, 3]) {
      const later = await rejectionOf(journal.append([entry('g', index)]));
      expect(later).toMatchObject({ code: 'journal-failed', outcome: 'failed', cause: { code: 'EIO' } });
    }
    expect(syncs).toBe(1);
    await journal.close();
    await withJournal(options, async (reopened) => {
      const found = await replayed(reopened);
      expect(found[0]).toBe('g1:g1');
      await reopened.append([entry('g', found.length + 1)]);
    });
  });
});

it('a disk failure in a multi-batch append rejects the append, with no unhandled rejection', async () => {
  const { journal, faults } = await openFaulty();
  const unhandled: unknown[] = [];
  const note = (reason: unknown): void => void unhandled.push(reason);
  process.on('unhandledRejection', note);
  faults.write = () => Promise.reject(systemError('ENOSPC'));
  const large = [1, 2, 3, 4, 5].map((index) => entry('g', index, 'x'.repeat(1_000_000)));
  expect(await rejectionOf(journal.append(large))).toMatchObject({ code: 'journal-full' });
  await new Promise(setImmediate);
  process.off('unhandledRejection', note);
  expect(unhandled).toEqual([]);
  await journal.close();
});

/** A journal whose disk hangs in an fsync of entry 1 until `answer` is called. */
async function openWithHangingSync(options: Partial<FileJournalOptions>) {
  let answer = (): void => undefined;
  const answered = new Promise<void>((resolve) => (answer = resolve));
  const opened = await openFaulty(options);
  const hanging = new Promise<void>((resolve) => {
    opened.faults.sync = async (sync) => {
      resolve();
      await answered;
      return sync();
    };
  });
  const append = opened.journal.append([entry('g', 1)]);
  append.catch(() => undefined);
  await hanging;
  return { ...opened, append, answer };
}

describe('an fsync that hangs', () => {
  it('queues appends up to `maxQueuedBytes`, and rejects the rest', async () => {
    const { journal, append, answer } = await openWithHangingSync({ maxQueuedBytes: 4096 });
    const waiting = journal.append([entry('g', 2, 'x'.repeat(4000))]);
    for (let i = 0; i < 1000; i += 1) {
      await expect(journal.append([entry('g', 3, 'x'.repeat(100))])).rejects.toMatchObject({ code: 'overloaded' });
    }
    expect(journal.status().queuedBytes).toBeLessThanOrEqual(4096);
    answer();
    await Promise.all([append, waiting]);
    await journal.close();
  });

  it('delays close() until the disk responds', async () => {
    const { journal, append, answer, options } = await openWithHangingSync({ clock: new VirtualClock() });
    const closing = journal.close();
    answer();
    await Promise.all([append, closing]);
    expect(await withJournal(options, replayed)).toEqual(['g1:g1']);
  });

  it('rejects close() and pending appends after `closeTimeoutMs`', async () => {
    const clock = new VirtualClock();
    const { journal, append, answer } = await openWithHangingSync({ clock, closeTimeoutMs: 500 });
    const closing = rejectionOf(journal.close());
    clock.advance(499);
    expect(await Promise.race([closing, Promise.resolve('waits')])).toBe('waits');
    clock.advance(1);
    const error = await closing;
    expect(error).toMatchObject({ code: 'journal-stalled', outcome: 'unknown', path: journal.directory });
    expect(error.message).toMatch(/has not answered for 500 ms.*end the process/);
    expect(await rejectionOf(append)).toBe(error);
    answer();
  });

  it('keeps the directory locked after close() times out, until the disk responds', async () => {
    const clock = new VirtualClock();
    const { journal, answer, options } = await openWithHangingSync({ clock, closeTimeoutMs: 500 });
    const closing = rejectionOf(journal.close());
    clock.advance(500);
    await closing;
    await expect(openFileJournal(options)).rejects.toMatchObject({ code: 'journal-locked' });
    answer();
    const open = (): Promise<string[]> =>
      withJournal(options, replayed).catch((error: JournalError) => {
        if (error.code !== 'journal-locked') throw error;
        return open();
      });
    expect(await open()).toEqual(['g1:g1']);
  });
});

describe('journal directory', () => {
  it('fails the next append if the directory is removed while the journal is open', async () => {
    const { journal, options } = await openFaulty();
    await journal.append([entry('g', 1)]);
    await rm(options.directory, { recursive: true });
    const error = await rejectionOf(journal.append([entry('g', 2)]));
    expect(error).toMatchObject({ code: 'journal-missing-file', outcome: 'unknown' });
    expect(error.message).toContain('removed while the journal was open');
    await journal.close();
  });

  it('fails the first append if the directory is removed right after opening', async () => {
    const { journal, options } = await openFaulty();
    await rm(options.directory, { recursive: true });
    await expect(journal.append([entry('g', 1)])).rejects.toMatchObject({ code: 'journal-missing-file' });
    await journal.close();
  });

  it('accepts a relative path', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    await using journal = await openFileJournal(journalOptions(relative(process.cwd(), directory)));
    expect(journal.directory).toBe(directory);
  });

  it('rejects a path that is too long with `journal-directory`', async () => {
    const directory = join(await temporaryDirectory(), 'x'.repeat(300));
    const error = await rejectionOf(openFileJournal(journalOptions(directory)));
    expect(error).toMatchObject({ code: 'journal-directory', cause: { code: 'ENAMETOOLONG' } });
    expect(error.message).toContain('choose a shorter one');
  });

  it('tolerates lost+found and unrelated subdirectories', async () => {
    const directory = await temporaryDirectory();
    for (const name of ['lost+found', '.snapshots', 'segments']) await mkdir(join(directory, name));
    await withJournal(journalOptions(directory), (journal) => journal.append([entry('g', 1)]));
    expect(await withJournal(journalOptions(directory), replayed)).toEqual(['g1:g1']);
  });

  it("refuses to open if a subdirectory has a segment's name", async () => {
    const directory = await temporaryDirectory();
    await withJournal(journalOptions(directory), async () => undefined);
    await mkdir(join(directory, 'segment-0000000000000000'));
    const error = await rejectionOf(openFileJournal(journalOptions(directory)));
    expect(error).toMatchObject({ code: 'journal-directory', cause: { code: 'EISDIR' } });
  });
});
