import { Buffer } from 'node:buffer';
import type { Stat } from './load.js';
import type { Nodes } from './nodes.js';

/*
 * The version of a folder tells a key from an earlier one with the same name, and it begins again when the folder is removed. So a write
 * that has looked before the removal could take a new key for the one that it has seen. A folder goes only when that does no harm.
 */

/** The folders of recipes whose keys are never used again, or only need to be there: places in queues, and the timetable of tasks. */
const DISPOSABLE = /^(?:(?:locks|read-write-locks|elections|semaphores)\/[^/]+|tasks\/[^/]+\/due\/\d+)\//;

/** No write has looked so long ago, in milliseconds: its call and its session would be over. */
const UNUSED_MS = 3_600_000;

/** The data of a folder that was found empty. The next key in it removes the mark. */
const MARK = Buffer.from('empty');

/** Whether a folder may go with its last key. */
export function isDisposable(folder: string): boolean {
  return DISPOSABLE.test(folder);
}

/**
 * Removes a folder that was found empty; or marks it, so that a later listing removes it.
 *
 * @param now - a node that was just written, which has the time of the leader
 */
export async function tidy(
  nodes: Nodes,
  { folder, path, stat }: { readonly folder: string; readonly path: string; readonly stat: Stat },
  now: Stat,
): Promise<void> {
  const isMarked = stat.dataLength > 0;
  const isUnused = isMarked && now.mtime.readBigInt64BE() - stat.mtime.readBigInt64BE() >= UNUSED_MS;
  const hasHadKeys = stat.version > 0;
  if (isDisposable(folder) || isUnused || !hasHadKeys) await nodes.remove(path, stat.version);
  else if (!isMarked) await nodes.write(path, MARK, stat.version);
}
