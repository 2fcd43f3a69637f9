/**
 * Prefetching lets a worker claim more jobs than it has slots, so that a freed slot is refilled without a round trip.
 * Each claimed job is a `JobRun`: one attempt at that job.
 */
import type { Clock } from '../../core/clock.ts';
import { checkNumber } from '../../core/options.ts';
import { soon } from '../../core/waiting/index.ts';
import type { Claimed, JobLimits } from './engine.ts';
import type { JobRun } from './run.ts';

/**
 * How long a prefetched job may wait for a slot before it returns to the queue. Meanwhile no other worker can take the
 * job, and this worker may not know that it was paused or cancelled.
 */
export const MAX_PREFETCH_MS = 200;

/** The weight of the newest run in the average duration. */
const SMOOTHING = 1 / 16;

/**
 * The number of event-loop iterations that it takes to send the next claim: the worker, the batcher and the driver each
 * defer by one.
 */
const SENDING_TURNS = 3;

/**
 * The effective `prefetch`: 0 if the queue has limits. Engines apply limits at claim time, so jobs that start later
 * could exceed a rate, or keep slots from other workers.
 */
export function effectivePrefetch({ concurrency, rate, keyRate }: JobLimits, prefetch: number): number {
  checkNumber('prefetch', prefetch, { min: 0, max: 10_000 });
  return (concurrency ?? rate ?? keyRate) === undefined ? prefetch : 0;
}

interface Waiter {
  readonly resolve: (hasSlot: boolean) => void;
  /**
   * When the job returns to the queue if it still has no slot. The time counts from the first attempt to assign a slot,
   * not from the claim, so that a blocked event loop cannot make all claimed jobs time out.
   */
  deadline: number;
}

/**
 * Keeps jobs with a key in order under a `keyConcurrency` above 1, where later jobs could overtake one that returned to
 * the queue. Instead, the buffer requests a claim to check that the queue is not paused, and extends their deadline.
 */
interface JobOrder {
  readonly requestClaim: () => void;
}

/** Holds a worker's prefetched jobs, and assigns them free slots in order. */
export class PrefetchBuffer {
  readonly #clock: Clock;
  readonly #slots: number;
  readonly #order: JobOrder | undefined;
  readonly #waiting = new Map<JobRun, Waiter>();
  /** The waiters that need a new deadline. */
  readonly #newWaiters: Waiter[] = [];
  /** The start time of each run that has a slot. */
  readonly #startTimes = new Map<JobRun, number>();
  #averageMs: number | undefined;
  #limit = Infinity;
  /** How long the last claim took. */
  #claimMs = 0;
  #isSending = false;
  #hasTimer = false;
  #needsClaim = false;

  constructor(clock: Clock, slots: number, order?: JobOrder) {
    this.#clock = clock;
    this.#slots = slots;
    this.#order = order;
  }

  /** The number of runs that wait for a slot. */
  get size(): number {
    return this.#waiting.size;
  }

  /**
   * How many jobs to prefetch: the number expected to start within one claim's round trip plus half of {@link
   * MAX_PREFETCH_MS}. After a job has returned to the queue, the limit is 0 until a handler ends.
   */
  get limit(): number {
    return this.#limit;
  }

  /** Whether the worker must send a claim, even without a free slot. See {@link JobOrder}. */
  get needsClaim(): boolean {
    return this.#needsClaim;
  }

  /** The fewest jobs to ask for. */
  get minClaimSize(): number {
    return this.#needsClaim ? 0 : 1;
  }

  /** Waits for a slot. Resolves with `false` if the run is aborted or dismissed first, or waits too long. */
  enter(run: JobRun): Promise<boolean> {
    return new Promise((resolve) => {
      if (run.reason !== undefined) return resolve(false);
      const waiter = { resolve, deadline: Infinity };
      this.#waiting.set(run, waiter);
      this.#newWaiters.push(waiter);
      run.onAbort = () => this.#endWait(run, { hasSlot: false });
      if (!this.#isSending) this.#fillSlots();
    });
  }

  /** Frees the slot of a run, if it has one. */
  leave(run: JobRun): void {
    const startedAt = this.#startTimes.get(run);
    if (startedAt === undefined) return;
    this.#startTimes.delete(run);
    const ms = this.#clock.now() - startedAt;
    this.#averageMs = ms * SMOOTHING + (this.#averageMs ?? ms) * (1 - SMOOTHING);
    // Cap the claim's duration, so that one slow claim does not inflate the limit. While it is pending, the worker can
    // only finish the jobs that it already has.
    const claimMs = Math.min(this.#claimMs, Math.max(this.#averageMs, MAX_PREFETCH_MS));
    this.#limit = Math.floor((this.#slots * (claimMs + MAX_PREFETCH_MS / 2)) / Math.max(this.#averageMs, 0));
    this.#fillSlots();
  }

  /**
   * Handles a claim response. Call it before `enter` for the claimed jobs. Their handlers start only after the next
   * claim has been sent, so that the engine and the handlers work in parallel.
   */
  onClaimed({ jobs, nextInMs }: Claimed, elapsedMs = 0): void {
    this.#claimMs = elapsedMs;
    if (this.#needsClaim) this.#newWaiters.push(...this.#waiting.values());
    this.#needsClaim = false;
    // No jobs and no next due time means that the queue is paused: otherwise `nextInMs` would be the lease expiry of
    // the prefetched jobs.
    if (jobs.length === 0 && nextInMs === null) this.dismiss();
    else if (!this.#isSending) void this.#startAfterSending();
  }

  /** Ends the wait of the jobs with these ids, or of all jobs, and returns their runs. */
  dismiss(ids?: ReadonlySet<string>): JobRun[] {
    const runs = [...this.#waiting.keys()].filter((run) => ids?.has(run.stored.id) ?? true);
    for (const run of runs) this.#endWait(run, { hasSlot: false });
    return runs;
  }

  async #startAfterSending(): Promise<void> {
    this.#isSending = true;
    for (let turn = 0; turn < SENDING_TURNS; turn++) await new Promise<void>((resolve) => soon(this.#clock, resolve));
    this.#isSending = false;
    this.#fillSlots();
  }

  #fillSlots(): void {
    const now = this.#clock.now();
    for (const waiter of this.#newWaiters.splice(0)) waiter.deadline = now + MAX_PREFETCH_MS;
    for (const [run, { deadline }] of this.#waiting) {
      const isFull = this.#startTimes.size >= this.#slots;
      if (now >= deadline) return this.#timeOut();
      if (isFull) return this.#checkAfter(deadline - now);
      this.#startTimes.set(run, now);
      this.#endWait(run, { hasSlot: true });
    }
  }

  /**
   * Called when the first waiting job is overdue. Returns that job to the queue along with the later jobs, so that they
   * do not overtake it. See {@link JobOrder} for the exception.
   */
  #timeOut(): void {
    const order = this.#order;
    for (const run of this.#waiting.keys())
      if (order === undefined || run.stored.key === null) this.#endWait(run, { hasSlot: false });
    this.#needsClaim = this.#waiting.size > 0;
    if (this.#needsClaim) order!.requestClaim();
  }

  #checkAfter(ms: number): void {
    if (this.#hasTimer) return;
    this.#hasTimer = true;
    this.#clock.after(ms, () => {
      this.#hasTimer = false;
      this.#fillSlots();
    });
  }

  #endWait(run: JobRun, { hasSlot }: { readonly hasSlot: boolean }): void {
    if (!hasSlot) this.#limit = 0;
    run.onAbort = undefined;
    this.#waiting.get(run)!.resolve(hasSlot);
    this.#waiting.delete(run);
  }
}
