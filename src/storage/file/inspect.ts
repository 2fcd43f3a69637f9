/**
 * Verifies a journal or backup and summarizes its contents. It runs the normal recovery on a frozen (read-only,
 * point-in-time) view of the files, so nothing on disk changes.
 */
import { join } from 'node:path';
import { openAttachedFiles, verifyAttached } from './attached.ts';
import { freeze, type FrozenFiles } from './frozen-files.ts';
import { BACKUP_NAME, METADATA_NAME, readMetadata } from './metadata.ts';
import { checkDirectory } from './options.ts';
import { recover } from './recovery.ts';
import { replay } from './replay.ts';
import { JournalState } from './store.ts';
import { openFailure } from './system-failure.ts';

/** A summary of the contents of a journal or a backup. */
export interface JournalReport {
  /** The directory of the journal or backup, as an absolute path. */
  readonly directory: string;
  readonly cluster: string;
  readonly node: string;
  /** When the backup was taken, as an ISO date; `null` for a journal. */
  readonly takenAt: string | null;
  readonly groups: readonly JournalGroupReport[];
  /** The total size in bytes of the files in use. */
  readonly bytes: number;
  /**
   * The files of an embedded stream engine, if there are any. `isVerified` is `false` if no manifest lists them, as
   * after a copy with `--accept-truncated`. Stored format: version 0.2.0 wrote no manifest.
   */
  readonly records?: { readonly bytes: number; readonly isVerified: boolean };
  /**
   * The incomplete last write, which the next open truncates. A crash interrupted it, or it is still in progress.
   * Damage to the very last write looks the same, unless the journal was closed cleanly since.
   */
  readonly unfinished: { readonly path: string; readonly offset: number; readonly bytes: number } | null;
}

/** What a journal holds for one group. */
export interface JournalGroupReport {
  readonly group: string;
  /** The index of the first entry that is kept; 0 when there is none. */
  readonly firstIndex: number;
  /** The index of the last entry; 0 when there is none. */
  readonly lastIndex: number;
  /** The number of records with index 0, such as votes. */
  readonly otherRecords: number;
  readonly checkpoint: { readonly sequence: number; readonly bytes: number } | null;
}

/**
 * Reads and verifies a whole journal or backup without changing it. It also works while another process has the journal
 * open, and then reports the state at one moment. It includes the records of streams. O(bytes of the files).
 *
 * @throws (as rejections) JournalError: `journal-corrupt` or `journal-missing-file` if the journal is damaged,
 * `journal-directory` if the directory holds no journal, or another code of `openFileJournal`
 */
export async function inspectFileJournal(directory: string): Promise<JournalReport> {
  return withFrozenJournal(checkDirectory('directory', directory), reportWithRecords);
}

/** Like {@link buildReport}, but also verifies the attached record files. */
export async function reportWithRecords(journal: JournalState, files: FrozenFiles): Promise<JournalReport> {
  const report = await buildReport(journal, files);
  const attached = await openAttachedFiles(journal);
  if (attached.length === 0) return report;
  const bytes = attached.reduce((sum, file) => sum + file.bytes, 0);
  const isVerified = await verifyAttached(journal.directory, attached);
  return { ...report, bytes: report.bytes + bytes, records: { bytes, isVerified } };
}

interface LoadOptions {
  /** Whether the journal may be shorter than its recorded length. */
  readonly acceptTruncated?: boolean;
}

/** Opens a point-in-time view of a journal, and verifies its segments. The caller closes the files. */
export async function openFrozenJournal(
  directory: string,
  options?: LoadOptions,
): Promise<{ journal: JournalState; files: FrozenFiles }> {
  let files: FrozenFiles | undefined;
  try {
    files = await freeze(directory);
    return { journal: await load(directory, files, options), files };
  } catch (error) {
    await files?.close();
    throw openFailure(directory, error);
  }
}

/** Runs `use` on a point-in-time view of a journal. */
export async function withFrozenJournal<T>(
  directory: string,
  use: (journal: JournalState, files: FrozenFiles) => Promise<T>,
  options?: LoadOptions,
): Promise<T> {
  const { journal, files } = await openFrozenJournal(directory, options);
  try {
    return await use(journal, files);
  } finally {
    await files.close();
  }
}

/** Reads and verifies the files of a journal or a backup without changing them. */
export async function load(
  directory: string,
  { names, layer }: Pick<FrozenFiles, 'names' | 'layer'>,
  { acceptTruncated = false }: LoadOptions = {},
): Promise<JournalState> {
  const name = names.includes(BACKUP_NAME) ? BACKUP_NAME : METADATA_NAME;
  const metadata = await readMetadata(layer, join(directory, name));
  const journal = new JournalState(layer, directory, acceptTruncated ? { ...metadata, minEnd: 0 } : metadata);
  await recover(journal, names);
  return journal;
}

/** Summarizes a journal whose segments have been verified, and verifies its checkpoints. */
export async function buildReport(
  journal: JournalState,
  { truncations }: Pick<FrozenFiles, 'truncations'>,
): Promise<JournalReport> {
  const unindexedCounts = await countUnindexed(journal);
  const { cluster, node, takenAt = null } = journal.metadata;
  const groups = [...journal.groups.values()].map(({ name, entries, checkpoint }): JournalGroupReport => {
    const empty = entries.last < entries.first;
    return {
      group: name,
      firstIndex: empty ? 0 : entries.first,
      lastIndex: empty ? 0 : entries.last,
      otherRecords: unindexedCounts.get(name) ?? 0,
      checkpoint:
        checkpoint === undefined ? null : { sequence: checkpoint.footer.sequence, bytes: checkpoint.footer.size },
    };
  });
  const bytes = journal.segments.reduce((sum, segment) => sum + segment.fileBytes, 0);
  const checkpointBytes = groups.reduce((sum, { checkpoint }) => sum + (checkpoint?.bytes ?? 0), 0);
  const unfinished = truncations.at(-1) ?? null;
  return { directory: journal.directory, cluster, node, takenAt, groups, bytes: bytes + checkpointBytes, unfinished };
}

/** How many records with index 0 each group has. Reads checkpoints too, which verifies them. */
async function countUnindexed(journal: JournalState): Promise<Map<string, number>> {
  const counts = new Map<string, number>();
  for await (const item of replay(journal)) {
    if (item.type === 'checkpoint') {
      for await (const _ of item.chunks);
    } else if (item.record.index === 0) {
      counts.set(item.record.group, (counts.get(item.record.group) ?? 0) + 1);
    }
  }
  return counts;
}
