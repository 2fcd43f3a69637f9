import { CANCELLED_OUTCOME, MAX_BATCH } from '../engine.ts';
import { indexKey, rowAt, prefixRange, type History, type ReadableState, type Row, type QueueStats } from './rows.ts';

/**
 * Returns a copy of a queue's `history`: the counters for the size of its finished jobs, which the memory quota uses.
 *
 * Stored format: 0.3 finished and removed jobs without updating the
 * counters. The job totals saved with them then no longer match. In that case the byte counts restart from zero, and
 * the existing jobs are recorded as uncounted.
 */
export function historyOf(
  { sequence }: ReadableState,
  { history, done, dead, finished }: Readonly<QueueStats>,
): History {
  const jobs = done + dead;
  if (history?.jobs === jobs && history.finished === finished && jobs > 0) return { ...history };
  const since = sequence.value;
  return { since, jobs, finished, uncountedDone: done, uncountedDead: dead, doneBytes: 0, cancelledBytes: 0 };
}

export function isCancelled({ outcome }: ReadableState, number: number): boolean {
  return outcome.get(number) === CANCELLED_OUTCOME;
}

/**
 * Finds a queue's oldest cancelled job. The dead list also holds failed jobs, so the cursor `failedUntil` advances past
 * them, and each is read only once.
 */
export function oldestCancelled(state: ReadableState, queue: string, stats: QueueStats): Row | undefined {
  if (stats.dead === 0) return undefined;
  const list = indexKey(queue, 'dead');
  let remaining = MAX_BATCH;
  for (const [key, number] of state.finished.entries(prefixRange(list, `${stats.failedUntil ?? ''}\0`))) {
    if (isCancelled(state, number)) return rowAt(state, number);
    stats.failedUntil = key.slice(list.length + 1);
    if (--remaining === 0) break;
  }
  return undefined;
}
