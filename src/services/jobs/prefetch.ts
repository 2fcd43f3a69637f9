/**
 * Prefetching lets a worker claim more jobs than it has slots, so that a freed slot is refilled without a round trip.
 * Each claimed job is a `JobRun`: one attempt at that job.
 */
import type { Clock } from '../../base/core/clock.js';
import { checkNumber } from '../../base/core/options.js';
import { soon } from '../../base/waiting/index.js';
import type { Claimed, JobLimits } from './engine.js';
import type { JobRun } from './run.js';

/**
 * How long after a claim response prefetched jobs may still be started. After that, the queue may have been paused
 * without this worker knowing, so the jobs wait for the next response.
 */
const FRESH_MS = 100;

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

/** Holds a worker's prefetched jobs, and assigns them free slots in order. */
export class PrefetchBuffer {
  readonly #clock: Clock;
  readonly #slots: number;
  readonly #waiting = new Map<JobRun, (hasSlot: boolean) => void>();
  readonly #running = new Set<JobRun>();
  #freshUntil = -Infinity;
  #isSending = false;

  constructor(clock: Clock, slots: number) {
    this.#clock = clock;
    this.#slots = slots;
  }

  /** The number of runs that wait for a slot. */
  get size(): number {
    return this.#waiting.size;
  }

  /** Waits for a slot. Resolves with `false` if the run is aborted or dismissed first. */
  enter(run: JobRun): Promise<boolean> {
    return new Promise((resolve) => {
      if (run.reason !== undefined) return resolve(false);
      this.#waiting.set(run, resolve);
      run.onAbort = () => this.#resolve(run, false);
      if (!this.#isSending) this.#fillSlots();
    });
  }

  /** Frees the slot of a run, if it has one. */
  leave(run: JobRun): void {
    if (this.#running.delete(run) && this.#clock.now() < this.#freshUntil) this.#fillSlots();
  }

  /**
   * Handles a claim response. Call it before `enter` for the claimed jobs. Their handlers start only after the next
   * claim has been sent, so that the engine and the handlers work in parallel.
   */
  onClaimed({ jobs, nextInMs }: Claimed): void {
    // No jobs and no next due time means that the queue is paused: otherwise `nextInMs` would be the lease expiry of
    // the prefetched jobs.
    if (jobs.length === 0 && nextInMs === null) this.dismissAll();
    else if (!this.#isSending) void this.#startAfterSending();
  }

  dismissAll(): void {
    for (const run of this.#waiting.keys()) this.#resolve(run, false);
  }

  async #startAfterSending(): Promise<void> {
    this.#isSending = true;
    for (let turn = 0; turn < SENDING_TURNS; turn++) await new Promise<void>((resolve) => soon(this.#clock, resolve));
    this.#isSending = false;
    this.#freshUntil = this.#clock.now() + FRESH_MS;
    this.#fillSlots();
  }

  #fillSlots(): void {
    for (const run of this.#waiting.keys()) {
      if (this.#running.size >= this.#slots) return;
      this.#running.add(run);
      this.#resolve(run, true);
    }
  }

  #resolve(run: JobRun, hasSlot: boolean): void {
    run.onAbort = undefined;
    this.#waiting.get(run)!(hasSlot);
    this.#waiting.delete(run);
  }
}
