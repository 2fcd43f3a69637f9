import { CROWDED_MS } from '../engine-parts.js';
import { MAX_ANSWER_BYTES, MAX_BATCH, type Claim, type JobLimits, type JobRate, type JobStalls } from '../engine.js';
import { bytesOf, heads, longestBlocked, sentJob, type SentJob } from './read.js';
import { digits, firstRow, named, rowAt, tallyOf, TOP_PRIORITY, within, type Readable, type Row } from './rows.js';
import type { Write } from './write.js';

/**
 * The grace period for renewing a lease that expired while the cluster had no leader. It exceeds the workers' retry
 * backoff.
 */
const GRACE_MS = 2500;

/** The queue and limits that a claim applies to. */
export interface Terms {
  readonly queue: string;
  readonly limits: JobLimits;
  /** The time at which the current leader was elected. */
  readonly ledSince: number;
}

/** Starts jobs, and returns them with their size. */
export function claimJobs(write: Write, terms: Terms, claim: Claim): { jobs: SentJob[]; bytes: number } {
  const { state, now } = write;
  const { queue } = terms;
  const until = now + claim.ttlMs;
  const taken = { jobs: [] as SentJob[], bytes: 0 };
  const take = ({ number }: Row): void => {
    taken.jobs.push(sentJob(state, number));
    taken.bytes += bytesOf(taken.jobs.at(-1)!);
  };
  for (const number of claim.isRepeat ? [...state.leases.values(within(queue))] : []) {
    const row = rowAt(state, number);
    if (row.claim !== claim.id) continue;
    write.move(row, 'running', until);
    take(row);
  }
  if (taken.jobs.length > 0 || tallyOf(state, queue).isPaused) return taken;
  const { rate } = terms.limits;
  const hasRoom = (): boolean =>
    taken.jobs.length < claim.maxJobs && taken.bytes <= MAX_ANSWER_BYTES && waitMs(state, queue, rate) === 0;
  startJobs(write, terms, hasRoom, (row) => {
    const next = write.start(row, claim.id, until);
    spend(write, queue, rate);
    if (row.key !== null) spend(write, named(queue, row.key), terms.limits.keyRate);
    take(row);
    return next;
  });
  return taken;
}

/** Applies a lowered `keyConcurrency` to the jobs that started under a higher one. It lasts for one claim or query. */
class KeySlots {
  readonly #state: Readable;
  readonly #terms: Terms;
  /** The unexpired leases of each key. They are counted only once a key is over its limit. */
  #leases: Map<string | null, number> | undefined;

  constructor(state: Readable, terms: Terms) {
    this.#state = state;
    this.#terms = terms;
  }

  isFull({ queue, key }: Row): boolean {
    const state = this.#state;
    const { keyConcurrency = 1 } = this.#terms.limits;
    if (key === null || (state.started.get(named(queue, key)) ?? 0) <= keyConcurrency) return false;
    if (this.#leases === undefined) {
      this.#leases = new Map();
      for (const number of state.leases.values(within(queue, digits(state.context.time + 1))))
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
function startJobs(write: Write, terms: Terms, hasRoom: () => boolean, start: (row: Row) => Row | undefined): void {
  const { state, now } = write;
  const { queue, limits } = terms;
  const { concurrency = Infinity, keyConcurrency = 1 } = limits;
  const tally = write.tally(queue);
  const slots = new KeySlots(state, terms);
  tally.windowMs = limits.rate?.windowMs;
  if (tally.keyConcurrency !== keyConcurrency) {
    tally.keyConcurrency = keyConcurrency;
    for (const line of state.started.keys(within(queue))) write.advance(queue, line.slice(queue.length + 1));
  }
  for (const number of state.leases.values(within(queue))) {
    const row = rowAt(state, number);
    if (row.at! > now || !hasRoom()) break;
    if (lostInMs(state, terms, row, slots) > 0) continue;
    slots.take(row);
    start(row);
  }
  for (let left = MAX_BATCH, row; left > 0 && (row = firstOverThrottled(state, terms)); left--)
    write.move(row, 'waiting', now);
  let priority = TOP_PRIORITY;
  let postponed = 0;
  while (tally.running < concurrency && postponed < MAX_BATCH && hasRoom()) {
    const row = firstDue(state, queue, priority);
    if (row === undefined) return;
    const delayMs = keyWaitMs(state, terms, row);
    priority = row.priority;
    if (slots.isFull(row)) {
      write.move(row, 'waiting', now + CROWDED_MS);
      postponed++;
    } else if (delayMs === 0) {
      slots.take(row);
      priority = Math.max(priority, start(row)?.priority ?? priority);
    } else {
      write.throttle(row, now + delayMs);
      postponed++;
    }
  }
}

function firstDue(state: Readable, queue: string, priority: number): Row | undefined {
  for (const row of heads(state, queue, priority)) if (row.at! <= state.context.time) return row;
  return undefined;
}

/**
 * The first job that is throttled for longer than the current key rate allows, because the rate was raised or removed.
 */
function firstOverThrottled(state: Readable, { queue, limits: { keyRate } }: Terms): Row | undefined {
  const longestMs = keyRate === undefined ? 0 : Math.ceil(keyRate.windowMs / keyRate.limit);
  return firstRow(state, state.throttled, within(queue, digits(state.context.time + longestMs + 1)));
}

/** The time until a claim would find work, unless the queue changes: 0 for now, `null` for never. */
export function nextInMs(state: Readable, terms: Terms): number | null {
  const { queue, limits } = terms;
  const { concurrency = Infinity, keyConcurrency = 1 } = limits;
  const { time } = state.context;
  const tally = tallyOf(state, queue);
  if (tally.isPaused) return null;
  const slots = new KeySlots(state, terms);
  let soonest = Infinity;
  for (const number of state.leases.values(within(queue))) {
    const row = rowAt(state, number);
    soonest = Math.min(soonest, row.at! > time ? row.at! - time : lostInMs(state, terms, row, slots));
    if (soonest === 0 || row.at! > time) break;
  }
  if (tally.waiting > 0 && tally.running < concurrency) {
    if (tally.keyConcurrency !== keyConcurrency || firstOverThrottled(state, terms)) soonest = 0;
    for (const { at } of heads(state, queue)) if ((soonest = Math.min(soonest, at! - time)) <= 0) break;
  }
  return soonest === Infinity ? null : Math.max(soonest, waitMs(state, queue, limits.rate));
}

export function stallsOf(state: Readable, queue: string): JobStalls {
  const { windowMs } = tallyOf(state, queue);
  return {
    now: state.context.time,
    firstLeaseEndsAt: firstRow(state, state.leases, within(queue))?.at ?? null,
    isRateLimited: windowMs !== undefined && fillMs(state, bucketOf(queue, { windowMs })) > 0,
    blocked: longestBlocked(state, queue),
  };
}

/** The time until a job with an expired lease can start again. */
function lostInMs(state: Readable, terms: Terms, row: Row, slots: KeySlots): number {
  const graceMs = row.at! <= terms.ledSince ? terms.ledSince + GRACE_MS - state.context.time : 0;
  return Math.max(graceMs, keyWaitMs(state, terms, row), slots.isFull(row) ? CROWDED_MS : 0);
}

function keyWaitMs(state: Readable, { queue, limits }: Terms, { key }: Row): number {
  return key === null ? 0 : waitMs(state, named(queue, key), limits.keyRate);
}

/** The time until the token bucket of a queue or key allows one more start. */
function waitMs(state: Readable, owner: string, rate: JobRate | undefined): number {
  if (rate === undefined) return 0;
  const stepMs = rate.windowMs / rate.limit;
  const slackMs = Math.min(0.001, stepMs / 2); // allows for floating-point error
  return Math.max(0, Math.ceil(fillMs(state, bucketOf(owner, rate)) + stepMs - slackMs - rate.windowMs));
}

/** The key of a token bucket. It includes the window, because the stored deficit is only meaningful for that window. */
function bucketOf(owner: string, { windowMs }: Pick<JobRate, 'windowMs'>): string {
  return named(String(windowMs), owner);
}

function fillMs({ buckets, context }: Readable, bucket: string): number {
  const [at, ms] = buckets.get(bucket) ?? [0, 0];
  return Math.max(0, ms - (context.time - at));
}

function spend({ state, now }: Write, owner: string, rate: JobRate | undefined): void {
  if (rate === undefined) return;
  const bucket = bucketOf(owner, rate);
  const ms = fillMs(state, bucket) + rate.windowMs / rate.limit;
  // Round the expiry up to a whole second, so that one log entry removes many buckets.
  state.buckets.set(bucket, [now, ms], { expiresAt: Math.ceil((now + ms + 1) / 1000) * 1000 });
}
