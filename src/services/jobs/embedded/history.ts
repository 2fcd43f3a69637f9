import { CANCELLED_OUTCOME, MAX_BATCH } from '../engine.js';
import { named, rowAt, within, type History, type Readable, type Row, type Tally } from './rows.js';

/** The history of a queue, unless a leader of version 0.3 has changed the finished jobs without updating it. */
export function historyOf({ history, done, dead }: Readonly<Tally>): Readonly<History> | undefined {
  return history?.jobs === done + dead && history.jobs > 0 ? history : undefined;
}

export function isCancelled({ outcome }: Readable, number: number): boolean {
  return outcome.get(number) === CANCELLED_OUTCOME;
}

/** Finds a queue's oldest cancelled job. It moves `failedUntil` past failed jobs, so that each is read only once. */
export function oldestCancelled(state: Readable, queue: string, tally: Tally): Row | undefined {
  if (tally.dead === 0) return undefined;
  const list = named(queue, 'dead');
  let left = MAX_BATCH;
  for (const [key, number] of state.finished.entries(within(list, `${tally.failedUntil ?? ''}\0`))) {
    if (isCancelled(state, number)) return rowAt(state, number);
    tally.failedUntil = key.slice(list.length + 1);
    if (--left === 0) break;
  }
  return undefined;
}

/** The bytes that eviction can free in a queue. */
export function evictableBytes(state: Readable, queue: string, tally: Readonly<Tally>): number {
  const history = historyOf(tally);
  if (history === undefined) return 0;
  const cancelledBytes = tally.keepsDead ? 0 : history.cancelledBytes;
  if (tally.keepDone === undefined) return history.doneBytes + cancelledBytes;
  const oldest = cancelledBytes > 0 ? oldestCancelled(state, queue, { ...tally }) : undefined;
  if (oldest === undefined) return 0;
  // An estimate, for cancellations at a steady rate.
  const { maxAgeMs, maxCount } = tally.keepDone;
  const kept = Math.min(1, maxAgeMs / Math.max(state.context.time - oldest.at!, 1), maxCount / tally.dead);
  return Math.floor(cancelledBytes * (1 - kept));
}
