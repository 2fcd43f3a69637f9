/**
 * Backups of a file journal. A backup is copied from a frozen journal, which is a read-only, point-in-time view, so the
 * journal can stay in use. All file access goes through a `FileLayer`, which tests can replace.
 */
import { rmdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { ReplayItem } from '../../core/journal.ts';
import type { NodeId } from '../../core/node-id.ts';
import { Lifetime } from '../../core/waiting/lifetime.ts';
import { manifestsIn } from '../record-files.ts';
import { openAttachedFiles, type SourceFile } from './attached.ts';
import { corruption, unusableDirectory } from './errors.ts';
import { syncParent, type FileLayer, type OpenFile } from './file-layer.ts';
import {
  inspectFileJournal,
  openFrozenJournal,
  buildReport,
  reportWithRecords,
  withFrozenJournal,
  type JournalReport,
} from './inspect.ts';
import { BACKUP_NAME, writeMetadata, type Metadata } from './metadata.ts';
import { nodeFileLayer } from './node-file-layer.ts';
import { checkDirectory } from './options.ts';
import { replay } from './replay.ts';
import type { JournalState } from './store.ts';
import { copyFailure } from './system-failure.ts';

const COPY_CHUNK_BYTES = 1024 * 1024;

/**
 * Copies a journal, open or closed, to a new directory. The copy has everything acknowledged before the call, and
 * perhaps some later records, but never part of a record. It is synced, read back and compared. The file that marks it
 * as a backup is written last, so an interrupted copy does not count as one.
 *
 * A backup cannot be opened as a journal: a member started on an older copy would have forgotten its votes and
 * acknowledgements.
 *
 * @param directory - the journal's directory
 * @param target - the backup's directory; must not exist or be empty, and its parent must exist
 * @returns a summary of the contents of the backup
 * @throws (as rejections) JournalError: what {@link inspectFileJournal} throws for a damaged journal;
 * `journal-directory`, `journal-full`, `journal-permission` or `journal-failed` when the target cannot be written
 */
export function backupFileJournal(directory: string, target: string): Promise<JournalReport> {
  return backUp(directory, target, nodeFileLayer);
}

/** Like {@link backupFileJournal}, but with a custom file layer. */
export async function backUp(directory: string, target: string, fileLayer: FileLayer): Promise<JournalReport> {
  const to = checkDirectory('target', target);
  return withFrozenJournal(checkDirectory('directory', directory), async (journal, files) => {
    if (journal.metadata.takenAt !== undefined) {
      throw unusableDirectory(journal.directory, 'it is a backup itself; copy it like any other directory');
    }
    const { groups } = await reportWithRecords(journal, files);
    return writeBackup(await collectBackupSource(journal), groups, to, fileLayer);
  });
}

/** Salvages a truncated or damaged journal or backup into a valid backup. */
export async function backUpTruncated(directory: string, target: string): Promise<JournalReport> {
  const to = checkDirectory('target', target);
  return withFrozenJournal(
    checkDirectory('directory', directory),
    async (journal, frozen) => {
      const { metadata, files } = await collectBackupSource(journal);
      const manifests = manifestsIn(frozen.names); // left out, so that damaged record files do not fail verification
      const source = { metadata, files: files.filter(({ name }) => !manifests.includes(name)) };
      return writeBackup(source, (await buildReport(journal, frozen)).groups, to, nodeFileLayer);
    },
    { acceptTruncated: true },
  );
}

/** The source of a backup: a point-in-time view of a local or remote journal. */
export interface BackupSource {
  readonly metadata: Metadata;
  readonly files: readonly SourceFile[];
}

/**
 * Collects the files to back up from a journal whose segments have been verified. This includes stubs, the placeholder
 * files for freed segments.
 */
export async function collectBackupSource(journal: JournalState): Promise<BackupSource> {
  const fileOf = (path: string, file: OpenFile, bytes: number): SourceFile => ({
    name: basename(path),
    bytes,
    read: (target, position) => file.read(target, position),
  });
  const files = journal.segments
    .filter((segment) => segment.stub || segment.end > segment.base)
    .map(({ path, file, fileBytes }) => fileOf(path, file, fileBytes));
  for (const { checkpoint } of journal.groups.values()) {
    if (checkpoint !== undefined) files.push(fileOf(checkpoint.path, checkpoint.file, await checkpoint.file.size()));
  }
  return { metadata: journal.finalMetadata(), files: [...files, ...(await openAttachedFiles(journal))] };
}

/**
 * Copies a backup's attached stream record files into the directory of a journal that is bootstrapped from the backup.
 */
export function copyAttachedFiles(backup: string, to: string, fileLayer: FileLayer): Promise<void> {
  return withFrozenJournal(checkDirectory('directory', backup), async (journal) => {
    const files = await openAttachedFiles(journal);
    for (const file of files) await copyFile(fileLayer, file, join(to, file.name));
    if (files.length > 0) await fileLayer.syncDirectory(to, 'segment-directory');
  });
}

/** Writes a backup, and compares it with what the source holds. Leaves nothing behind when it fails. */
export async function writeBackup(
  source: BackupSource,
  expected: JournalReport['groups'],
  to: string,
  fileLayer: FileLayer,
): Promise<JournalReport> {
  const created = await ensureEmptyDirectory(to);
  try {
    await copyJournal(source, to, fileLayer);
    const actual = await inspectFileJournal(to);
    if (serializeGroups(actual.groups) === serializeGroups(expected)) return actual;
    throw corruption(to, 0, 'the copy differs from the original');
  } catch (error) {
    await removeCopy(to, created);
    throw copyFailure('The backup', to, error);
  }
}

/**
 * Serializes the group reports for comparison. They are sorted first, because their order comes from the directory
 * listing, which Bun does not sort.
 */
function serializeGroups(groups: JournalReport['groups']): string {
  return JSON.stringify(groups.map((group) => JSON.stringify(group)).sort());
}

/** A backup that is open for reading. */
export interface JournalBackup extends AsyncDisposable {
  /** The cluster that the journal belonged to. */
  readonly cluster: string;
  /** The node that the journal belonged to. */
  readonly node: NodeId;
  /** When the backup was taken, as an ISO date, by the clock of the machine that took it. */
  readonly takenAt: string;
  /** Streams the whole backup, as the journal's `replay` would. May be called again. */
  replay(): AsyncIterable<ReplayItem>;
  /** Closes the backup's files. Do not call it during a replay. */
  close(): Promise<void>;
}

/**
 * Verifies the segments of a backup and opens it for reading.
 *
 * @throws (as rejections) what {@link inspectFileJournal} throws; JournalError `journal-directory` if the directory is
 * not a backup
 */
export async function openJournalBackup(directory: string): Promise<JournalBackup> {
  const path = checkDirectory('directory', directory);
  const { journal, files } = await openFrozenJournal(path);
  const { cluster, node, takenAt } = journal.metadata;
  const lifetime = new Lifetime('the backup');
  const close = (): Promise<void> => lifetime.close(() => files.close());
  if (takenAt === undefined) {
    await close();
    throw unusableDirectory(
      path,
      'it is a journal, not a backup; make a backup with quorate journal backup DIRECTORY TARGET, and restore that',
    );
  }
  return { cluster, node, takenAt, close, replay: () => replay(journal), [Symbol.asyncDispose]: close };
}

/** Creates a directory, or checks that it is empty. Resolves to whether it was created. */
async function ensureEmptyDirectory(directory: string): Promise<boolean> {
  try {
    const created = await nodeFileLayer.makeDirectory(directory);
    if (!created && (await nodeFileLayer.list(directory)).length > 0) {
      throw unusableDirectory(directory, 'it is not empty; choose a new one for each backup');
    }
    return created;
  } catch (error) {
    throw copyFailure('The backup', directory, error);
  }
}

async function removeCopy(directory: string, created: boolean): Promise<void> {
  const names = await nodeFileLayer.list(directory);
  for (const name of names) await nodeFileLayer.remove(join(directory, name));
  if (created) await rmdir(directory);
}

/** Writes the files of a backup into an empty directory; they are durable when this resolves. */
export async function copyJournal(source: BackupSource, to: string, fileLayer: FileLayer): Promise<void> {
  for (const file of source.files) await copyFile(fileLayer, file, join(to, file.name));
  const metadata = { ...source.metadata, takenAt: source.metadata.takenAt ?? new Date().toISOString() };
  await writeMetadata(fileLayer, join(to, BACKUP_NAME), metadata);
  await fileLayer.syncDirectory(to, 'segment-directory');
  await syncParent(fileLayer, to, 'segment-directory');
}

async function copyFile(fileLayer: FileLayer, from: SourceFile, path: string): Promise<void> {
  const { bytes } = from;
  const file = await fileLayer.open(path, 'create');
  try {
    const chunk = Buffer.allocUnsafeSlow(Math.min(COPY_CHUNK_BYTES, bytes));
    for (let offset = 0; offset < bytes; offset += chunk.length) {
      const part = chunk.subarray(0, bytes - offset);
      if ((await from.read(part, offset)) < part.length)
        throw corruption(path, offset, 'the file became shorter while it was being copied');
      await file.write(part, offset);
    }
    await file.sync('segment-data');
  } finally {
    await file.close();
  }
}
