import { isEntry } from 'quorate/raft';
import type { Entry, RaftRecord } from 'quorate/raft/core';

/** Rebuilds the log from a disk's records. An entry replaces all entries at or after its index. */
export function durableLog(records: readonly RaftRecord[]): readonly Entry[] {
  const log: Entry[] = [];
  for (const record of records) {
    if (!isEntry(record)) continue;
    log.length = record.index - 1;
    log.push(record);
  }
  return log;
}
