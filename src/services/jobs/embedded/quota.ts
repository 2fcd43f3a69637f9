/**
 * Enforces the memory quota of the embedded job engine by evicting done and cancelled jobs. Cancelled jobs share the
 * `dead` list with failed jobs, and may be evicted only if the queue's `keepsDead` is `false`.
 */
import { QuorateError } from '../../../core/errors.ts';
import type { Usage } from '../../../replication/state/capacity.ts';
import { fitsReserve, isSmallTenant } from '../../engine-client/reserve.ts';
import { MAX_CALL_BYTES, type Claim, type Settlement } from '../engine.ts';
import type { Outcome } from '../values.ts';
import { historyOf, isCancelled, oldestCancelled } from './history.ts';
import {
  sortableInt,
  firstRow,
  indexKey,
  rowAt,
  prefixRange,
  type ReadableState,
  type Row,
  type QueueStats,
} from './rows.ts';
import { ENTRY_BYTES, jobBytes, type JobWriter } from './write.ts';

/** A result up to this length is stored even when the quota is full. */
const SMALL_RESULT_LENGTH = 1024;

/**
 * Finding the oldest job requires reading every queue. To amortize that cost, an eviction removes at least one job for
 * every this many queues.
 */
const QUEUES_PER_REMOVAL = 16;

const REMEDY = 'add workers, retry or remove dead jobs, lower keep.done, or raise maxBytes and the heap of the members';

/** The size of a queue is estimated from this many jobs. */
const SAMPLE_SIZE = 32;

/**
 * Stored format: 0.3 did not track the size of finished jobs. Their total is estimated from a sample of this
 * many jobs, across all queues.
 */
const USAGE_SAMPLE_SIZE = 256;

/** How much of the quota holds jobs that cannot be evicted. */
export function usageOf(state: ReadableState, maxBytes: number): Usage {
  let used = state.bytes.value;
  for (const [queue, stats] of state.queues) used -= evictableBytes(state, queue, stats);
  return { resource: 'jobs', used: Math.max(used, 0), limit: maxBytes, remedy: REMEDY };
}

/** The bytes that eviction can free in a queue. */
function evictableBytes(state: ReadableState, queue: string, stats: Readonly<QueueStats>): number {
  const history = historyOf(state, stats);
  const uncounted = (list: string, count: number): number =>
    uncountedBytes(state, indexKey(queue, list), count, history.since);
  const cancelledBytes =
    stats.keepsDead === false ? history.cancelledBytes + uncounted('dead', history.uncountedDead) : 0;
  if (stats.keepDone === undefined)
    return history.doneBytes + uncounted('done', history.uncountedDone) + cancelledBytes;
  const oldest = cancelledBytes > 0 ? oldestCancelled(state, queue, { ...stats }) : undefined;
  if (oldest === undefined) return 0;
  // This estimate assumes that jobs are cancelled at a steady rate.
  const { maxAgeMs, maxCount } = stats.keepDone;
  const retainedFraction = Math.min(1, maxAgeMs / Math.max(state.context.time - oldest.at!, 1), maxCount / stats.dead);
  return Math.floor(cancelledBytes * (1 - retainedFraction));
}

/**
 * Estimates the size of the done or cancelled jobs among the first `count` jobs of a list, from a sample. `maxOrder` is
 * the highest `order` among those jobs.
 */
function uncountedBytes(state: ReadableState, list: string, count: number, maxOrder: number): number {
  if (count === 0) return 0;
  const firstRowFrom = (order: number): Row | undefined =>
    firstRow(state, state.finished, prefixRange(list, sortableInt(order)));
  const size = Math.min(count, Math.ceil(USAGE_SAMPLE_SIZE / state.queues.size));
  let [bytes, sampled] = [0, 0];
  for (let row = firstRowFrom(0); row !== undefined && row.order <= maxOrder && sampled < size; sampled++) {
    if (row.state === 'done' || isCancelled(state, row.number)) bytes += jobBytes(state, row);
    row = firstRowFrom(row.order + 1 + (size === count ? 0 : Math.floor((maxOrder - row.order) / (size - sampled))));
  }
  return Math.floor((bytes * count) / Math.max(sampled, 1));
}

/**
 * Evicts done and cancelled jobs until the state is within `maxBytes`, or no larger than before the command. The second
 * condition bounds the work of one command when job results have pushed the state far beyond the limit.
 *
 * @throws QuorateError with code `queue-full` if that is not possible. The removals are undone with the command.
 */
export function enforceQuota(writer: JobWriter, maxBytes: number): void {
  const { growth, state } = writer;
  const usedBytes = state.bytes.value + state.buckets.size * ENTRY_BYTES;
  const fits = (): boolean => writer.growth <= 0 || usedBytes + writer.growth <= maxBytes;
  if (fits()) return;
  const queueBytes = (): number =>
    Math.max(
      growth,
      ...Array.from(writer.queuesAddedTo, (queue) => estimateSize(state, queue, writer.stats(queue)).bytes),
    );
  // Small queues may exceed `maxBytes` by a reserve, so that one large queue cannot block them. Once that reserve is in
  // use, a large queue may evict only its own jobs. Otherwise it would take over the reserve by evicting the finished
  // jobs of small queues.
  const reserveThreshold = maxBytes + maxBytes / 32;
  const evictsOwnJobsOnly =
    usedBytes > reserveThreshold &&
    usageOf(state, maxBytes).used > reserveThreshold &&
    !isSmallTenant(maxBytes, queueBytes());
  const queues = [...state.queues].filter(([queue]) => !evictsOwnJobsOnly || writer.queuesAddedTo.has(queue));
  for (const list of evictionOrder(state)) if (!fits()) evict(writer, queues, list, fits);
  if (fits() || mayUseReserve(writer, maxBytes, usedBytes + writer.growth, queueBytes())) return;
  const problem = `all queues hold ${usedBytes} bytes, and ${growth} more exceed the limit of ${maxBytes}`;
  throw new QuorateError('queue-full', `${problem}; ${REMEDY}`);
}

/**
 * Chooses the list to evict from first. Done jobs go first, unless they make up less than a quarter of the done and
 * cancelled bytes: otherwise new results would be evicted immediately.
 */
function evictionOrder(state: ReadableState): ('done' | 'dead')[] {
  let surplus = 0;
  for (const stats of state.queues.values()) {
    const { cancelledBytes, doneBytes, uncountedDead, uncountedDone } = historyOf(state, stats);
    if (stats.keepsDead === false) surplus += cancelledBytes + uncountedDead * ENTRY_BYTES;
    surplus -= 3 * (doneBytes + uncountedDone * ENTRY_BYTES);
  }
  return surplus > 0 ? ['dead', 'done'] : ['done', 'dead'];
}

/**
 * Whether a queue may use the reserve: the space beyond `maxBytes` that only small queues get. The errors and
 * checkpoints of large queues are left out of the total. They are always stored, even over quota, so they could
 * otherwise use up the reserve.
 */
function mayUseReserve(writer: JobWriter, maxBytes: number, totalBytes: number, queueBytes: number): boolean {
  if (fitsReserve(maxBytes, totalBytes, queueBytes)) return true;
  if (!isSmallTenant(maxBytes, queueBytes)) return false;
  const { state } = writer;
  const sampleSize = Math.ceil(USAGE_SAMPLE_SIZE / state.queues.size);
  let [counted, exempt] = [writer.growth, 0];
  const largeQueues = new Set<string>();
  for (const [queue, stats] of state.queues) {
    const { bytes, reportedBytes } = estimateSize(state, queue, stats, sampleSize);
    if (!isSmallTenant(maxBytes, bytes)) largeQueues.add(queue);
    const exemptBytes = largeQueues.has(queue) ? reportedBytes : 0;
    counted += bytes - exemptBytes;
    exempt += exemptBytes;
  }
  // `counted` is only an estimate. In case it is too low, also check the exact total minus twice the estimated exempt
  // bytes.
  const fitsWithout = (bytes: number): boolean =>
    fitsReserve(maxBytes, Math.max(counted, totalBytes - 2 * bytes), queueBytes);
  return fitsWithout(exempt) || fitsWithout(estimateOutcomes(state, largeQueues));
}

/**
 * Estimates the total size of the stored results and errors of these queues. It samples evenly across all outcomes,
 * because the first jobs of a queue, which `estimateSize` samples, may not have failed.
 */
function estimateOutcomes(state: ReadableState, queues: ReadonlySet<string>): number {
  const [last = -1] = state.outcome.keys({ reverse: true });
  let [bytes, sampled] = [0, 0];
  for (let from = 0; from <= last; sampled++) {
    const [number = last] = state.outcome.keys({ from });
    if (queues.has(rowAt(state, number).queue)) bytes += state.outcome.get(number)!.length;
    from = number + 1 + Math.floor((last - number) / (USAGE_SAMPLE_SIZE - sampled));
  }
  return (bytes * state.outcome.size) / Math.max(sampled, 1);
}

/**
 * Estimates the size of a queue's jobs from a sample. `reportedBytes` is the part that workers wrote: outcomes,
 * checkpoints and progress.
 */
function estimateSize(
  state: ReadableState,
  queue: string,
  { waiting, running, done, dead }: Readonly<QueueStats>,
  sampleSize = SAMPLE_SIZE,
): { readonly bytes: number; readonly reportedBytes: number } {
  let [bytes, reportedBytes, count] = [0, 0, 0];
  for (const number of state.numbers.values(prefixRange(queue))) {
    bytes += jobBytes(state, rowAt(state, number));
    for (const texts of [state.outcome, state.checkpoint, state.progress])
      reportedBytes += texts.get(number)?.length ?? 0;
    if (++count === sampleSize) break;
  }
  const scale = (waiting + running + done + dead) / Math.max(count, 1);
  return { bytes: bytes * scale, reportedBytes: reportedBytes * scale };
}

/** Evicts finished jobs of these queues, oldest first, until `isEnough` returns true or no evictable job is left. */
function evict(
  writer: JobWriter,
  queues: readonly (readonly [string, Readonly<QueueStats>])[],
  list: 'done' | 'dead',
  isEnough: () => boolean,
): void {
  const heads = queues.flatMap(([queue, stats]) => oldestEvictable(writer, list, queue, { ...stats }));
  let minRemovals = Math.floor(queues.length / QUEUES_PER_REMOVAL);
  while (heads.length > 0 && (minRemovals-- > 0 || !isEnough())) {
    const oldest = heads.reduce((a, b) => (a.order < b.order ? a : b));
    writer.remove(oldest);
    heads.splice(heads.indexOf(oldest), 1, ...oldestEvictable(writer, list, oldest.queue, writer.stats(oldest.queue)));
  }
}

/**
 * Returns a queue's oldest evictable job as a list of zero or one rows. An explicit `keep.done` protects cancelled jobs
 * as well as done jobs, because both prevent a job with the same id from being added again.
 */
function oldestEvictable({ state, now }: JobWriter, list: 'done' | 'dead', queue: string, stats: QueueStats): Row[] {
  const { [list]: count, keepDone, keepsDead } = stats;
  if (count === 0 || (list === 'dead' && keepsDead !== false)) return [];
  const row =
    list === 'dead'
      ? oldestCancelled(state, queue, stats)
      : firstRow(state, state.finished, prefixRange(indexKey(queue, list)));
  if (row === undefined) return [];
  return keepDone !== undefined && count <= keepDone.maxCount && now - row.at! < keepDone.maxAgeMs ? [] : [row];
}

/** Whether a claim changes the queue's stored retention settings. A queue without jobs stores none. */
export function changesRetention({ queues }: ReadableState, queue: string, claim: Claim | undefined): boolean {
  const stats = queues.get(queue);
  if (stats === undefined) return false;
  const [stored, requested] = [stats.keepDone, claim?.keepDone];
  if (stored?.maxAgeMs !== requested?.maxAgeMs || stored?.maxCount !== requested?.maxCount) return true;
  // `keepsDead: false` permits evicting cancelled jobs. To save a write, it is not stored until the queue has dead
  // jobs. Revoking the permission is always stored immediately.
  return stats.keepsDead !== claim?.keepsDead && (stats.dead > 0 || stats.keepsDead === false);
}

/**
 * Replaces a large result with an error when the state is far over its quota. Workers continue beyond `maxBytes`, but
 * their results must not fill the heap, or the member could not even restart.
 */
export function dropOversizedResult(
  writer: JobWriter,
  queue: string,
  settlement: Settlement,
  maxBytes: number,
): Settlement {
  const { type, outcome = '' } = settlement;
  if (type !== 'done' || outcome.length <= SMALL_RESULT_LENGTH) return settlement;
  const usedBytes = writer.state.bytes.value + writer.growth;
  if (usedBytes + outcome.length <= 1.5 * maxBytes + MAX_CALL_BYTES) return settlement;
  const queueBytes = estimateSize(writer.state, queue, writer.stats(queue)).bytes + outcome.length;
  if (mayUseReserve(writer, maxBytes, usedBytes + outcome.length, queueBytes)) return settlement;
  const message = `the result was not kept, since all queues hold ${usedBytes} bytes; keep fewer finished jobs, or raise maxBytes (${maxBytes})`;
  const error = { name: 'QuorateError', message, code: 'too-large' };
  return { ...settlement, outcome: JSON.stringify({ error } satisfies Outcome) };
}
