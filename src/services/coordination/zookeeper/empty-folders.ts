import { Buffer } from 'node:buffer';
import type { Stat } from './load.js';
import type { ZnodeRequests } from './nodes.js';

/*
 * A folder is the parent znode of keys. Its version distinguishes a key from an earlier key with the same name, but it
 * resets when the folder is removed. A write that read before the removal could then mistake a new key for the one that
 * it saw. So a folder is removed only when that is harmless.
 */

/** Matches folders whose keys are never reused, or matter only by existing: lock queue tickets and task reminders. */
const DISPOSABLE = /^(?:(?:locks|read-write-locks|elections|semaphores)\/[^/]+|tasks\/[^/]+\/due\/\d+)\//;

/**
 * The idle time after which no write can still rely on a folder's version, in milliseconds: its call and session would
 * have timed out.
 */
const UNUSED_MS = 3_600_000;

/** The data that marks a folder as empty. Creating a key in the folder clears the mark. */
const MARK = Buffer.from('empty');

/** Whether a folder may be removed as soon as it is empty. */
export function isDisposable(folder: string): boolean {
  return DISPOSABLE.test(folder);
}

/**
 * Removes an empty folder, or marks it so that a later listing removes it.
 *
 * @param now - the stat of a znode that was just written, which carries the leader's time
 */
export async function cleanUpFolder(
  nodes: ZnodeRequests,
  { folder, path, stat }: { readonly folder: string; readonly path: string; readonly stat: Stat },
  now: Stat,
): Promise<void> {
  const isMarked = stat.dataLength > 0;
  const isUnused = isMarked && now.mtime.readBigInt64BE() - stat.mtime.readBigInt64BE() >= UNUSED_MS;
  const hasHadKeys = stat.version > 0;
  if (isDisposable(folder) || isUnused || !hasHadKeys) await nodes.remove(path, stat.version);
  else if (!isMarked) await nodes.write(path, MARK, stat.version);
}
