import fs, { mkdir, readdir, writeFile } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { basename, join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { processHolds } from '../../src/core/waiting/process-hold.ts';
import { backUpRegularly, inspectFileJournal, type RegularBackupsOptions } from '../../src/entries/storage/file.ts';
import { VirtualClock } from '../../src/entries/testing.ts';
import { entry } from './records.ts';
import { openForTest, temporaryDirectory } from './temporary-journal.ts';

const HOUR = 3_600_000;
const START = Date.parse('2026-01-01T00:00:00Z');

/**
 * Starts hourly backups of an open journal. `next` waits for the next backup, and returns its last index or its error.
 */
async function startHourlyBackups(options: Partial<RegularBackupsOptions> = {}, wall = START, root?: string) {
  root ??= await temporaryDirectory();
  const directory = join(root, 'journal');
  const clock = (options.clock as VirtualClock | undefined) ?? new VirtualClock(0, wall);
  const outcomes: unknown[] = [];
  let wake = (): void => {};
  const recordOutcome = (outcome: unknown): void => {
    outcomes.push(outcome);
    wake();
  };
  const controller = new AbortController();
  const running = backUpRegularly({
    directory,
    target: join(root, 'backups'),
    everyMs: HOUR,
    onBackup: ({ groups }) => recordOutcome(groups[0]?.lastIndex ?? 0),
    onFailure: recordOutcome,
    signal: controller.signal,
    clock,
    ...options,
  });
  return {
    root,
    clock,
    names: () => readdir(join(root, 'backups')).then((names) => names.sort()),
    next: async (): Promise<unknown> => {
      while (outcomes.length === 0) await new Promise<void>((resolve) => (wake = resolve));
      return outcomes.shift();
    },
    end: async () => {
      controller.abort();
      await running;
    },
  };
}

describe('backUpRegularly', () => {
  it('backs up the journal at each interval, and keeps the newest `keep` backups', async () => {
    const root = await temporaryDirectory();
    const journal = await openForTest(join(root, 'journal'));
    const backups = await startHourlyBackups({ keep: 2 }, START, root);
    for (const index of [0, 1, 2]) {
      expect(await backups.next()).toBe(index);
      await journal.append([entry('g', index + 1)]);
      backups.clock.advance(HOUR);
    }
    await backups.next();
    await backups.end();
    const names = ['2026-01-01T02-00-00.000Z', '2026-01-01T03-00-00.000Z'];
    expect(await backups.names()).toEqual(names);
    expect((await inspectFileJournal(join(root, 'backups', names[1]!))).groups[0]!.lastIndex).toBe(3);
  });

  it('waits after a restart until the last backup is `everyMs` old', async () => {
    const root = await temporaryDirectory();
    await openForTest(join(root, 'journal'));
    const before = await startHourlyBackups({}, START, root);
    await before.next();
    await before.end();
    const after = await startHourlyBackups({}, START + HOUR / 2, root);
    after.clock.advance(HOUR / 2 - 1);
    expect(await after.names()).toHaveLength(1);
    after.clock.advance(1);
    await after.next();
    await after.end();
    expect(await after.names()).toHaveLength(2);
  });

  it('retries a failed backup after a tenth of the interval, and keeps the older backups', async () => {
    const root = await temporaryDirectory();
    await openForTest(join(root, 'journal'));
    let broken = false;
    const check = async (): Promise<void> => {
      if (broken) throw new Error('of no use');
    };
    const backups = await startHourlyBackups({ check, keep: 1 }, START, root);
    await backups.next();
    broken = true;
    backups.clock.advance(HOUR);
    expect(await backups.next()).toMatchObject({ message: 'of no use' });
    expect(await backups.names()).toEqual(['2026-01-01T00-00-00.000Z']);
    broken = false;
    backups.clock.advance(HOUR / 10);
    expect(await backups.next()).toBe(0);
    await backups.end();
    expect(await backups.names()).toEqual(['2026-01-01T01-06-00.000Z']);
  });

  it('keeps backup names in order when the clock is set back', async () => {
    const root = await temporaryDirectory();
    await openForTest(join(root, 'journal'));
    const before = await startHourlyBackups({}, START, root);
    await before.next();
    await before.end();
    const after = await startHourlyBackups({ keep: 1 }, START - 10 * HOUR, root);
    await after.next();
    await after.end();
    expect(await after.names()).toEqual(['2026-01-01T00-00-00.001Z']);
  });

  it('removes an interrupted backup, but not unrelated directories', async () => {
    const root = await temporaryDirectory();
    await openForTest(join(root, 'journal'));
    for (const name of ['', '2025-12-31T00-00-00.000Z', 'mine']) await mkdir(join(root, 'backups', name));
    const backups = await startHourlyBackups({}, START, root);
    await backups.next();
    await backups.end();
    expect(await backups.names()).toEqual(['2026-01-01T00-00-00.000Z', 'mine']);
  });

  it('removes interrupted backups before it starts a new backup', async () => {
    const root = await temporaryDirectory();
    await openForTest(join(root, 'journal'));
    const before = await startHourlyBackups({}, START, root);
    await before.next();
    await before.end();
    await mkdir(join(root, 'backups', '2026-01-01T01-00-00.000Z'));
    const after = await startHourlyBackups(
      { check: () => Promise.reject(new Error('of no use')) },
      START + 2 * HOUR,
      root,
    );
    await after.next();
    await after.end();
    expect(await after.names()).toEqual(['2026-01-01T00-00-00.000Z']);
  });

  it('reports failures to `onError` and retries, keeping the process alive until aborted', async () => {
    const [root, holds, controller] = [await temporaryDirectory(), processHolds(), new AbortController()];
    const seen: number[] = [];
    const onError = (): void => void (seen.push(processHolds()) === 2 && controller.abort());
    const paths = { directory: join(root, 'missing'), target: join(root, 'backups') };
    await backUpRegularly({ ...paths, everyMs: 1, signal: controller.signal, onError });
    expect([seen, processHolds()]).toEqual([[holds + 1, holds + 1], holds]);
  });

  it('rejects immediately when the target directory cannot be created', async () => {
    const root = await temporaryDirectory();
    const running = backUpRegularly({
      directory: join(root, 'journal'),
      target: join(root, 'missing', 'backups'),
      everyMs: HOUR,
      onFailure: () => {},
      signal: new AbortController().signal,
    });
    await expect(running).rejects.toMatchObject({ code: 'journal-directory' });
  });
});

/** Creates a journal and three completed hourly backups. */
async function withThreeBackups(): Promise<string> {
  const root = await temporaryDirectory();
  await openForTest(join(root, 'journal'));
  for (const hour of [0, 1, 2]) {
    const backup = join(root, 'backups', `2026-01-01T0${hour}-00-00.000Z`);
    await mkdir(backup, { recursive: true });
    await writeFile(join(backup, 'backup.json'), '');
  }
  return root;
}

describe('backUpRegularly with existing backups', () => {
  it('waits for the rest of the interval', async () => {
    const backups = await startHourlyBackups({}, START + 2.25 * HOUR, await withThreeBackups());
    const waitMs = await new Promise((resolve) => {
      backups.clock.after = (ms) => (resolve(ms), () => {});
    });
    await backups.end();
    expect(waitMs).toBe(0.75 * HOUR);
  });

  it('removes all backups in excess of `keep`', async () => {
    const backups = await startHourlyBackups({ keep: 1 }, START + 5 * HOUR, await withThreeBackups());
    await backups.next();
    await backups.end();
    expect(await backups.names()).toEqual(['2026-01-01T05-00-00.000Z']);
  });
});

it('`backUpRegularly` keeps an old backup that it cannot list, which may have the last verified records', async () => {
  const root = await withThreeBackups();
  const verified = join(root, 'backups', '2026-01-01T01-00-00.000Z');
  await writeFile(join(verified, 'synced-1.records'), '');
  await writeFile(join(root, 'backups', '2025-01-01T00-00-00.000Z'), 'not a folder');
  const list = fs.readdir;
  const error = Object.assign(new Error('too many open files'), { code: 'EMFILE' });
  const failing = async (path: string) => (path === verified ? Promise.reject(error) : list(path));
  const spy = vi.spyOn(fs, 'readdir').mockImplementation(failing as never);
  const restore = (): void => (spy.mockRestore(), syncBuiltinESMExports());
  onTestFinished(restore);
  syncBuiltinESMExports();
  const backups = await startHourlyBackups({ keep: 1 }, START + 5 * HOUR, root);
  const outcome = await backups.next();
  await backups.end();
  restore();
  expect(await backups.names()).toContain(basename(verified));
  expect(outcome).toBe(error);
  const later = await startHourlyBackups({ keep: 1 }, START + 7 * HOUR, root);
  await later.next();
  await later.end();
  expect(await later.names()).toEqual([basename(verified), '2026-01-01T07-00-00.000Z']);
});

it('`backUpRegularly` does not take a backup that it cannot list for an interrupted backup', async () => {
  const root = await withThreeBackups();
  const unreadable = join(root, 'backups', '2026-01-01T03-00-00.000Z');
  await writeFile(unreadable, ''); // a file cannot be listed, even by root
  const backups = await startHourlyBackups({}, START + 5 * HOUR, root);
  expect(await backups.next()).toBe(0);
  await backups.end();
  expect(await backups.names()).toContain(basename(unreadable));
});
