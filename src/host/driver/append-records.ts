import type { Journal, JournalRecord } from '../../core/journal.ts';
import { checkWrite } from './check-methods.ts';

/** The size limit of one append, unless a single record is larger. A slow disk writes this in under a second. */
const MAX_APPEND_BYTES = 1024 * 1024;

/**
 * Appends a batch of records to the journal (a write-ahead log), and resolves when all are durable. A large batch is
 * split into several appends, so that even a slow disk reports progress within an election timeout.
 *
 * @param onDurable - called with the number of durable records while others are still pending
 */
export function appendRecords(
  journal: Journal,
  records: readonly JournalRecord[],
  onDurable: (count: number) => void,
): Promise<void> {
  let earlierAppends: Promise<void> | undefined;
  let chunkStart = 0;
  let bytes = 0;
  for (let i = 0; i < records.length; i++) {
    const { data } = records[i]!;
    if (i > chunkStart && bytes + data.length > MAX_APPEND_BYTES) {
      const append = checkWrite('append', journal.append(records.slice(chunkStart, i)));
      earlierAppends = Promise.all([earlierAppends, append]).then(() => onDurable(i));
      chunkStart = i;
      bytes = 0;
    }
    bytes += data.length;
  }
  if (chunkStart === 0) return checkWrite('append', journal.append(records));
  return Promise.all([earlierAppends, checkWrite('append', journal.append(records.slice(chunkStart)))]).then(
    () => undefined,
  );
}
