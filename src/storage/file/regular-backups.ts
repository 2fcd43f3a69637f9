import { readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../core/clock.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { type ReportOptions, Reporter } from '../../core/report.ts';
import { systemClock } from '../../core/system.ts';
import { holdProcess, sleepInBackground } from '../../core/waiting/index.ts';
import { manifestsIn } from '../record-files.ts';
import { backupFileJournal, openJournalBackup, type JournalBackup } from './backup.ts';
import type { JournalReport } from './inspect.ts';
import { BACKUP_NAME } from './metadata.ts';
import { nodeFileLayer } from './node-file-layer.ts';
import { checkDirectory } from './options.ts';
import { copyFailure } from './system-failure.ts';

/** Options of {@link backUpRegularly}. */
export interface RegularBackupsOptions extends ReportOptions {
  /** The journal's directory. The journal may be in use. */
  readonly directory: string;
  /**
   * Where backups go, each in a subdirectory named by its time. Use it for this journal only. Created when missing; its
   * parent must exist.
   */
  readonly target: string;
  /**
   * The time between backups, in milliseconds. At the start, if the latest backup is more recent than this, the next
   * one waits until it is due.
   */
  readonly everyMs: number;
  /**
   * How many backups to keep; older ones are removed after a new one is complete and checked.
   *
   * @defaultValue 7, which covers a week if there is one backup a day
   */
  readonly keep?: number;
  /**
   * Checks each new backup. If it throws, the backup is removed. `checkSeed` from `quorate/raft` tests whether a new
   * cluster can start from the backup.
   *
   * @defaultValue none. Each backup is still read back and compared with the journal
   */
  readonly check?: (backup: JournalBackup) => Promise<unknown>;
  /** Called for each backup that is complete and checked. */
  readonly onBackup?: (report: JournalReport) => void;
  /**
   * Called with the error of each failed backup. If it throws, no more backups are made.
   *
   * @defaultValue none: the error goes to `onError` or `log`
   */
  readonly onFailure?: (error: unknown) => void;
  /** A signal that stops the backups. A backup in progress is completed. */
  readonly signal: AbortSignal;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

const KEYS = 'directory target everyMs keep check onBackup onFailure signal clock onError log';

/**
 * Backs up a journal periodically, and resolves when the signal aborts. After a failure it retries in a tenth of
 * `everyMs`, and removes no complete backup meanwhile.
 *
 * Only one process may write scheduled backups to a target directory, because it removes unfinished copies.
 *
 * Scheduled backups are named by timestamps that never decrease. If the clock was ever set ahead, use a new target.
 *
 * @throws (as rejections) InvalidOptionError; JournalError when the target cannot be used at the start
 */
export async function backUpRegularly(options: RegularBackupsOptions): Promise<void> {
  const { signal, check, onBackup } = checkOptionKeys('backUpRegularly', options, KEYS);
  const directory = checkDirectory('directory', options.directory);
  const target = checkDirectory('target', options.target);
  const everyMs = checkNumber('everyMs', options.everyMs, { min: 1 });
  const keep = checkNumber('keep', options.keep ?? 7, { min: 1 });
  const clock = options.clock ?? systemClock;
  const onFailure = options.onFailure ?? new Reporter(options).failures('a backup failed');
  const latestBackupTime = timeOf((await listCompleteBackups(target)).at(-1) ?? '');
  const age = clock.wall() - latestBackupTime;
  let waitMs = age >= 0 && age < everyMs ? everyMs - age : 0;
  const settings = { directory, target, keep, ...(check !== undefined && { check }) };
  const release = holdProcess(clock);
  try {
    for (;;) {
      if (waitMs > 0) await sleepInBackground(clock, waitMs, signal);
      if (signal.aborted) return;
      const began = clock.now();
      const report = await backUpOnce(settings, clock.wall()).catch((error: unknown) => void onFailure(error));
      if (report !== undefined) onBackup?.(report);
      waitMs = report === undefined ? everyMs / 10 : everyMs - (clock.now() - began);
    }
  } finally {
    release();
  }
}

type BackupSettings = Pick<RegularBackupsOptions, 'directory' | 'target' | 'check'> & { readonly keep: number };

async function backUpOnce({ directory, target, keep, check }: BackupSettings, wall: number): Promise<JournalReport> {
  const latestBackupTime = timeOf((await listCompleteBackups(target)).at(-1) ?? '');
  await removeInterrupted(target);
  // Backups are ordered by name, so keep names increasing even if the clock was set back.
  const path = join(target, nameOf(Number.isNaN(latestBackupTime) ? wall : Math.max(wall, latestBackupTime + 1)));
  const report = await backupFileJournal(directory, path);
  if (check !== undefined) await checkOrRemove(path, check);
  await removeOld(target, keep, report);
  return report;
}

async function checkOrRemove(path: string, check: (backup: JournalBackup) => Promise<unknown>): Promise<void> {
  try {
    await using backup = await openJournalBackup(path);
    await check(backup);
  } catch (error) {
    await rm(path, { recursive: true });
    throw error;
  }
}

/** The names of complete backups, the oldest first. */
async function listCompleteBackups(target: string): Promise<string[]> {
  try {
    await nodeFileLayer.makeDirectory(target);
    const names = await listAllBackups(target);
    const metadataStats = await Promise.allSettled(names.map((name) => stat(join(target, name, BACKUP_NAME))));
    return names.filter((_, i) => metadataStats[i]!.status === 'fulfilled'); // an interrupted backup lacks that file
  } catch (error) {
    throw copyFailure('The backup', target, error);
  }
}

/** The names of all backups, complete or not, the oldest first. */
async function listAllBackups(target: string): Promise<string[]> {
  return (await readdir(target)).filter((name) => !Number.isNaN(timeOf(name))).sort();
}

/**
 * Removes interrupted backups before a new one starts, since they may have filled the disk. Skips unreadable
 * directories.
 */
async function removeInterrupted(target: string): Promise<void> {
  for (const name of await listAllBackups(target)) {
    const files = await readdir(join(target, name)).catch(() => null);
    if (files?.includes(BACKUP_NAME) === false) await rm(join(target, name), { recursive: true });
  }
}

/**
 * Keeps the newest `keep` backups. An older backup with verified stream record files is removed only if the new backup
 * also has verified record files, so the last good copy is never lost.
 */
async function removeOld(target: string, keep: number, { records }: JournalReport): Promise<void> {
  const oldest = (await listCompleteBackups(target)).slice(-keep)[0]!;
  const names = (await listAllBackups(target)).filter((name) => name < oldest);
  for (const name of names) {
    const path = join(target, name);
    if (records?.isVerified === true || manifestsIn(await filesIn(path)).length === 0)
      await rm(path, { recursive: true });
  }
}

/** Lists the files of a backup. A listing that fails must not make a verified backup look unverified, so it throws. */
function filesIn(path: string): Promise<string[]> {
  return readdir(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT' && error.code !== 'ENOTDIR') throw error;
    return [];
  });
}

/** Formats a time as a valid file name that sorts chronologically. */
function nameOf(ms: number): string {
  return new Date(ms).toISOString().replaceAll(':', '-');
}

/** Parses a backup's name into its time. Returns `NaN` for other names. */
function timeOf(name: string): number {
  const match = /^(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d\.\d{3}Z)$/.exec(name);
  return match === null ? NaN : Date.parse(`${match[1]}:${match[2]}:${match[3]}`);
}
