import { Buffer } from 'node:buffer';
import type { Stat } from './load.ts';
import type { ZnodeRequests } from './nodes.ts';

/*
 * Decides when an empty folder (the parent znode of keys) may be removed. Conditional writes check the folder's version
 * to detect that a key was deleted and recreated. Removing the folder resets that version, so a write in progress could
 * mistake a new key for the key that it read. A folder is therefore removed only when no write can be misled.
 */

/**
 * Matches the folders that are safe to remove at once: those of lock queues, whose keys are never reused, and of task
 * reminders, where only a key's existence matters.
 */
const DISPOSABLE = /^(?:(?:locks|read-write-locks|elections|semaphores)\/[^/]+|tasks\/[^/]+\/due\/\d+)\//;

/**
 * How long a folder must be idle before it is deleted, in milliseconds. By then, any write that has read the folder's
 * version has timed out, and so has its session.
 */
const UNUSED_MS = 3_600_000;

/** The data that marks a folder as empty. Creating a key in the folder clears the mark. */
const EMPTY_MARK = Buffer.from('empty');

/** Whether a folder may be removed as soon as it is empty. */
export function isDisposable(folder: string): boolean {
  return DISPOSABLE.test(folder);
}

/**
 * Removes an empty folder, or marks it so that a later listing removes it.
 *
 * @param recentStat - the stat of a znode that was just written, which carries the leader's time
 */
export async function cleanUpFolder(
  nodes: ZnodeRequests,
  { folder, path, stat }: { readonly folder: string; readonly path: string; readonly stat: Stat },
  recentStat: Stat,
): Promise<void> {
  const isMarked = stat.dataLength > 0;
  const isUnused = isMarked && recentStat.mtime.readBigInt64BE() - stat.mtime.readBigInt64BE() >= UNUSED_MS;
  const hasHadKeys = stat.version > 0;
  if (isDisposable(folder) || isUnused || !hasHadKeys) await nodes.remove(path, stat.version);
  else if (!isMarked) await nodes.write(path, EMPTY_MARK, stat.version);
}
