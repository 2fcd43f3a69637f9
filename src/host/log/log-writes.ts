import type { Journal, JournalRecord } from '../../core/journal.ts';
import { appendRecords } from '../driver/append-records.ts';

/** Where and how the node of a log writes its records. */
export interface LogWrites<Write> {
  readonly journal: Journal;
  readonly group: string;
  readonly encode: (group: string, writes: readonly Write[]) => readonly JournalRecord[];
  /** Returns a record of the commit index, if that has advanced since the last such record. */
  readonly takeCommitMarker?: () => Write | null;
}

/**
 * Appends the machine's writes to the journal. A record of the commit index is piggybacked, so it needs no extra fsync.
 */
export function storeWrites<Write>(
  { journal, group, encode, takeCommitMarker }: LogWrites<Write>,
  writes: readonly Write[],
  stored: (count: number) => void,
): Promise<void> {
  const marker = takeCommitMarker?.();
  return appendRecords(journal, encode(group, marker ? [...writes, marker] : writes), stored);
}

/** Appends the latest commit index when the node closes. Never rejects. */
export async function storeLastCommit<Write>(log: LogWrites<Write>): Promise<void> {
  try {
    const marker = log.takeCommitMarker?.();
    if (marker) await log.journal.append(log.encode(log.group, [marker]));
  } catch {
    // The journal is already closed or broken. It keeps the previous commit index.
  }
}
