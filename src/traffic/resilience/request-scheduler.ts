import { queuedSignalOf, type Policy, type Task, type WaitOptions } from '../../core/calls/policy.ts';
import { WaitingQueue } from '../../core/calls/waiting-queue.ts';
import type { Clock } from '../../core/clock.ts';
import { OverloadedError } from '../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { systemClock } from '../../core/system.ts';
import { holdRequest } from '../../core/waiting/index.ts';

/** Options of {@link RequestScheduler}. */
export interface RequestSchedulerOptions {
  /** How many requests may be in flight at once. */
  readonly maxConcurrent: number;
  /** How many requests may wait, or `Infinity`. @defaultValue 1000 */
  readonly maxQueued?: number;
  /**
   * The longest time that a request waits in the queue, in milliseconds. `Infinity` makes the scheduler a plain queue,
   * as a batch job needs: `targetDelayMs` then defaults to `Infinity` too.
   *
   * @defaultValue 5000, because users seldom wait longer
   */
  readonly queueTimeoutMs?: number;
  /**
   * The acceptable waiting time in the queue, in milliseconds. If waiting times stay above it for `intervalMs`, the
   * scheduler starts to drop requests, however long `queueTimeoutMs` is. `Infinity` turns that off.
   *
   * @defaultValue 100, or `Infinity` if `queueTimeoutMs` is `Infinity`
   */
  readonly targetDelayMs?: number;
  /**
   * How long waiting times may stay above `targetDelayMs` before the scheduler starts to drop requests, in
   * milliseconds.
   *
   * @defaultValue 1000, so that a short burst does not count as overload
   */
  readonly intervalMs?: number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

const OPTION_KEYS = 'maxConcurrent maxQueued queueTimeoutMs targetDelayMs intervalMs clock';

/** What {@link RequestScheduler.status} returns. */
export interface RequestSchedulerStatus {
  /** The number of requests in flight. */
  readonly underWay: number;
  readonly queued: number;
}

/**
 * Limits the number of concurrent requests, in front of a balancer or on a server. Excess requests wait in order of
 * priority.
 *
 * Requests are refused when the queue is full, or when waiting times stay above `targetDelayMs` for a whole
 * `intervalMs`. In the second case the scheduler drops the newest request of the lowest priority, and does so more and
 * more often until the queue is short (like CoDel; Nichols & Jacobson 2012, "Controlling Queue Delay"). Under steady
 * load, low-priority requests may wait until they time out.
 */
export class RequestScheduler implements Policy, AsyncDisposable {
  readonly kind = 'concurrency-limit';
  readonly #maxConcurrent: number;
  readonly #targetDelayMs: number;
  readonly #intervalMs: number;
  readonly #clock: Clock;
  readonly #queue: WaitingQueue<null, () => void>;
  #inFlight = 0;
  /** When the queue delay rose above the target; `null` while it is within the target. */
  #congestedSince: number | null = null;
  #shedCount = 0;
  #nextShedAt = 0;

  /** @throws InvalidOptionError */
  constructor(options: RequestSchedulerOptions) {
    checkOptionKeys('RequestScheduler', options, OPTION_KEYS);
    const { maxConcurrent, maxQueued = 1000, queueTimeoutMs = 5000, intervalMs = 1000 } = options;
    const { targetDelayMs = queueTimeoutMs === Infinity ? Infinity : 100 } = options;
    this.#clock = options.clock ?? systemClock;
    this.#maxConcurrent = checkNumber('maxConcurrent', maxConcurrent, { min: 1 });
    for (const [name, limit] of Object.entries({ maxQueued, queueTimeoutMs, targetDelayMs }))
      if (limit !== Infinity) checkNumber(name, limit, { min: 0 });
    this.#targetDelayMs = targetDelayMs;
    this.#intervalMs = checkNumber('intervalMs', intervalMs, { min: 1 });
    this.#queue = new WaitingQueue('the request scheduler', maxQueued, queueTimeoutMs, this.#clock);
  }

  /** How many requests are open. */
  get underWay(): number {
    return this.#inFlight;
  }

  /** The number of queued requests. */
  get queued(): number {
    return this.#queue.length;
  }

  /**
   * Waits for a free slot. Resolves with a function that you must call when the request is over.
   *
   * @throws OverloadedError if the queue is full, or the request is dropped to shorten the queue
   * @throws TimeoutError with outcome `failed` if the request waits longer than its timeout
   * @throws ClosedError if the scheduler is closed
   * @throws the signal's reason if the signal aborts
   * @throws InvalidOptionError if an option is invalid
   */
  async acquire(options: WaitOptions = {}): Promise<() => void> {
    queuedSignalOf(options);
    this.#queue.checkOpen();
    if (this.#queue.length === 0 && this.#inFlight < this.#maxConcurrent) return this.#takeSlot();
    this.#shedIfCongested();
    return await this.#queue.wait(null, options);
  }

  /**
   * Runs a function once a slot is free. Rejects like {@link RequestScheduler.acquire}, or with the function's error.
   */
  async run<T>(request: Task<T>, options: WaitOptions = {}): Promise<T> {
    const done = await this.acquire(options);
    const release = holdRequest();
    try {
      return await request(options.signal);
    } finally {
      release();
      done();
    }
  }

  /** How many requests are in flight, and how many are queued. */
  status(): RequestSchedulerStatus {
    return { underWay: this.#inFlight, queued: this.#queue.length };
  }

  /** Refuses all waiting and later requests. Open requests continue. Safe to call twice. */
  close(): Promise<void> {
    this.#queue.close();
    return Promise.resolve();
  }

  /** The same as {@link RequestScheduler.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #takeSlot(): () => void {
    this.#inFlight++;
    let open = true;
    return () => {
      if (!open) return;
      open = false;
      this.#inFlight--;
      this.#queue.serve(() => (this.#inFlight < this.#maxConcurrent ? this.#takeSlot() : undefined));
      this.#shedIfCongested(); // shed last, so that no request is refused while a slot is free
    };
  }

  /** Drops queued requests at a growing rate while the queue delay stays above the target, as in CoDel. */
  #shedIfCongested(): void {
    const now = this.#clock.now();
    if (this.#queue.delayMs <= this.#targetDelayMs) {
      this.#congestedSince = null;
      return;
    }
    if (this.#congestedSince === null) {
      this.#congestedSince = now;
      this.#shedCount = 0;
      this.#nextShedAt = now + this.#intervalMs;
    }
    // Priority -1 outranks every request, so a request of any priority may be dropped.
    while (now >= this.#nextShedAt && this.#queue.shed(-1, this.#delayError()))
      this.#nextShedAt += this.#intervalMs / Math.sqrt(++this.#shedCount);
  }

  #delayError(): OverloadedError {
    const limit = `${this.#targetDelayMs} ms (targetDelayMs), which a plain queue sets to Infinity`;
    return new OverloadedError('the waiting time in the request scheduler', limit);
  }
}
