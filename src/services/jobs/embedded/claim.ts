/**
 * Decides which jobs a worker gets from the embedded engine, within the queue's concurrency and rate limits. Jobs are
 * identified by an internal `number`. A row's `at` is its lease expiry while the job runs, and the time it becomes
 * ready while it waits.
 */
import { KEY_FULL_DELAY_MS } from '../engine-parts.ts';
import { MAX_RESPONSE_BYTES, MAX_BATCH, type Claim, type JobLimits, type JobRate, type JobStalls } from '../engine.ts';
import { bytesOf, priorityHeads, longestBlocked, toWireJob, type WireJob } from './read.ts';
import {
  sortableInt,
  firstRow,
  indexKey,
  rowAt,
  statsOf,
  TOP_PRIORITY,
  prefixRange,
  type ReadableState,
  type Row,
} from './rows.ts';
import type { JobWriter } from './write.ts';

/**
 * The grace period for renewing a lease that expired while the cluster had no leader. It exceeds the workers' retry
 * backoff.
 */
const GRACE_MS = 2500;

/** The context of a claim, which is a worker's request for jobs: the queue, and the limits to enforce. */
export interface ClaimScope {
  readonly queue: string;
  readonly limits: JobLimits;
  /** The time at which the current leader was elected. */
  readonly leaderSince: number;
}

/**
 * Leases eligible jobs to a worker, and returns them with their encoded size. A retried claim gets the jobs that it has
 * already leased.
 */
export function claimJobs(writer: JobWriter, scope: ClaimScope, claim: Claim): { jobs: WireJob[]; bytes: number } {
  const { state, now } = writer;
  const { queue } = scope;
  const leaseExpiresAt = now + claim.ttlMs;
  const claimed = { jobs: [] as WireJob[], bytes: 0 };
  const addToResponse = ({ number }: Row): void => {
    claimed.jobs.push(toWireJob(state, number));
    claimed.bytes += bytesOf(claimed.jobs.at(-1)!);
  };
  for (const number of claim.isRepeat ? [...state.leases.values(prefixRange(queue))] : []) {
    const row = rowAt(state, number);
    if (row.claim !== claim.id) continue;
    writer.move(row, 'running', leaseExpiresAt);
    addToResponse(row);
  }
  if (claimed.jobs.length > 0 || statsOf(state, queue).isPaused) return claimed;
  const { rate } = scope.limits;
  const hasCapacity = (): boolean =>
    claimed.jobs.length < claim.maxJobs && claimed.bytes <= MAX_RESPONSE_BYTES && rateWaitMs(state, queue, rate) === 0;
  startJobs(writer, scope, hasCapacity, (row) => {
    const next = writer.start(row, claim.id, leaseExpiresAt);
    spendToken(writer, queue, rate);
    if (row.key !== null) spendToken(writer, indexKey(queue, row.key), scope.limits.keyRate);
    addToResponse(row);
    return next;
  });
  return claimed;
}

/**
 * Enforces `keyConcurrency` after it was lowered, when a key may have more started jobs than the new limit. An instance
 * is used for one claim or query.
 */
class KeySlots {
  readonly #state: ReadableState;
  readonly #scope: ClaimScope;
  /** The unexpired leases of each key. They are counted only once a key is over its limit. */
  #leases: Map<string | null, number> | undefined;

  constructor(state: ReadableState, scope: ClaimScope) {
    this.#state = state;
    this.#scope = scope;
  }

  isFull({ queue, key }: Row): boolean {
    const state = this.#state;
    const { keyConcurrency = 1 } = this.#scope.limits;
    if (key === null || (state.started.get(indexKey(queue, key)) ?? 0) <= keyConcurrency) return false;
    if (this.#leases === undefined) {
      this.#leases = new Map();
      for (const number of state.leases.values(prefixRange(queue, sortableInt(state.context.time + 1))))
        this.take(rowAt(state, number));
    }
    return (this.#leases.get(key) ?? 0) >= keyConcurrency;
  }

  take({ key }: Row): void {
    this.#leases?.set(key, (this.#leases.get(key) ?? 0) + 1);
  }
}

/**
 * Starts eligible jobs while the claim has capacity.
 *
 * @param start - starts a job, and returns the next job of its key if that became ready
 */
function startJobs(
  writer: JobWriter,
  scope: ClaimScope,
  hasCapacity: () => boolean,
  start: (row: Row) => Row | undefined,
): void {
  const { state, now } = writer;
  const { queue, limits } = scope;
  const { concurrency = Infinity, keyConcurrency = 1 } = limits;
  const stats = writer.stats(queue);
  const slots = new KeySlots(state, scope);
  stats.windowMs = limits.rate?.windowMs;
  // If the per-key limit has changed, re-evaluate whether the next job of each active key is ready.
  if (stats.keyConcurrency !== keyConcurrency) {
    stats.keyConcurrency = keyConcurrency;
    for (const queueKey of state.started.keys(prefixRange(queue)))
      writer.advance(queue, queueKey.slice(queue.length + 1));
  }
  for (const number of state.leases.values(prefixRange(queue))) {
    const row = rowAt(state, number);
    if (row.at! > now || !hasCapacity()) break;
    if (reclaimInMs(state, scope, row, slots) > 0) continue;
    slots.take(row);
    start(row);
  }
  // Release the jobs that were throttled under an earlier, stricter key rate.
  for (let remaining = MAX_BATCH, row; remaining > 0 && (row = firstOverThrottled(state, scope)); remaining--)
    writer.move(row, 'waiting', now);
  let priority = TOP_PRIORITY;
  let postponed = 0;
  while (stats.running < concurrency && postponed < MAX_BATCH && hasCapacity()) {
    const row = firstDue(state, queue, priority);
    if (row === undefined) return;
    const delayMs = keyWaitMs(state, scope, row);
    priority = row.priority;
    if (slots.isFull(row)) {
      writer.move(row, 'waiting', now + KEY_FULL_DELAY_MS);
      postponed++;
    } else if (delayMs === 0) {
      slots.take(row);
      priority = Math.max(priority, start(row)?.priority ?? priority);
    } else {
      writer.throttle(row, now + delayMs);
      postponed++;
    }
  }
}

function firstDue(state: ReadableState, queue: string, priority: number): Row | undefined {
  for (const row of priorityHeads(state, queue, priority)) if (row.at! <= state.context.time) return row;
  return undefined;
}

/**
 * The first job that is throttled for longer than the current key rate allows, because the rate was raised or removed.
 */
function firstOverThrottled(state: ReadableState, { queue, limits: { keyRate } }: ClaimScope): Row | undefined {
  const longestMs = keyRate === undefined ? 0 : Math.ceil(keyRate.windowMs / keyRate.limit);
  return firstRow(state, state.throttled, prefixRange(queue, sortableInt(state.context.time + longestMs + 1)));
}

/** The time until a claim would find work, unless the queue changes: 0 for now, `null` for never. */
export function nextInMs(state: ReadableState, scope: ClaimScope): number | null {
  const { queue, limits } = scope;
  const { concurrency = Infinity, keyConcurrency = 1 } = limits;
  const { time } = state.context;
  const stats = statsOf(state, queue);
  if (stats.isPaused) return null;
  const slots = new KeySlots(state, scope);
  let soonest = Infinity;
  for (const number of state.leases.values(prefixRange(queue))) {
    const row = rowAt(state, number);
    soonest = Math.min(soonest, row.at! > time ? row.at! - time : reclaimInMs(state, scope, row, slots));
    if (soonest === 0 || row.at! > time) break;
  }
  if (stats.waiting > 0 && stats.running < concurrency) {
    if (stats.keyConcurrency !== keyConcurrency || firstOverThrottled(state, scope)) soonest = 0;
    for (const { at } of priorityHeads(state, queue)) if ((soonest = Math.min(soonest, at! - time)) <= 0) break;
  }
  return soonest === Infinity ? null : Math.max(soonest, rateWaitMs(state, queue, limits.rate));
}

/**
 * Collects what may be holding up a queue, for health checks: its earliest lease expiry, its rate limit, and its
 * longest-blocked key.
 */
export function readStalls(state: ReadableState, queue: string): JobStalls {
  const { windowMs } = statsOf(state, queue);
  return {
    now: state.context.time,
    firstLeaseEndsAt: firstRow(state, state.leases, prefixRange(queue))?.at ?? null,
    isRateLimited: windowMs !== undefined && refillMs(state, bucketOf(queue, { windowMs })) > 0,
    blocked: longestBlocked(state, queue),
  };
}

/** The time until a job with an expired lease can start again. */
function reclaimInMs(state: ReadableState, scope: ClaimScope, row: Row, slots: KeySlots): number {
  const graceMs = row.at! <= scope.leaderSince ? scope.leaderSince + GRACE_MS - state.context.time : 0;
  return Math.max(graceMs, keyWaitMs(state, scope, row), slots.isFull(row) ? KEY_FULL_DELAY_MS : 0);
}

function keyWaitMs(state: ReadableState, { queue, limits }: ClaimScope, { key }: Row): number {
  return key === null ? 0 : rateWaitMs(state, indexKey(queue, key), limits.keyRate);
}

/** The time until the token bucket of a queue or key allows one more start. */
function rateWaitMs(state: ReadableState, queueOrKey: string, rate: JobRate | undefined): number {
  if (rate === undefined) return 0;
  const stepMs = rate.windowMs / rate.limit;
  const slackMs = Math.min(0.001, stepMs / 2); // allows for floating-point error
  return Math.max(0, Math.ceil(refillMs(state, bucketOf(queueOrKey, rate)) + stepMs - slackMs - rate.windowMs));
}

/** The key of a token bucket. It includes the window, because the stored deficit is only meaningful for that window. */
function bucketOf(queueOrKey: string, { windowMs }: Pick<JobRate, 'windowMs'>): string {
  return indexKey(String(windowMs), queueOrKey);
}

/** The time until a token bucket is full again. */
function refillMs({ buckets, context }: ReadableState, bucket: string): number {
  const [updatedAt, ms] = buckets.get(bucket) ?? [0, 0];
  return Math.max(0, ms - (context.time - updatedAt));
}

function spendToken({ state, now }: JobWriter, queueOrKey: string, rate: JobRate | undefined): void {
  if (rate === undefined) return;
  const bucket = bucketOf(queueOrKey, rate);
  const ms = refillMs(state, bucket) + rate.windowMs / rate.limit;
  // Round the expiry up to a whole second, so that one log entry removes many buckets.
  state.buckets.set(bucket, [now, ms], { expiresAt: Math.ceil((now + ms + 1) / 1000) * 1000 });
}
