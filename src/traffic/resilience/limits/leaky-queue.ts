import { RefusedError, signalOf, type CallOptions, type Policy, type Task } from '../../../core/calls/policy.ts';
import type { Cancel, Clock } from '../../../core/clock.ts';
import { LinkedMap } from '../../../core/collections/linked-map.ts';
import { ClosedError, OverloadedError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { systemClock } from '../../../core/system.ts';
import { Deadlines, onDeadline, timerBackup, watchTimeout, Lifetime } from '../../../core/waiting/index.ts';
import { KeyedNumbers } from './keyed-numbers.ts';

/** Options of {@link LeakyQueue}. */
export interface LeakyQueueOptions {
  /** How many calls of a key pass in `windowMs`, evenly spread. */
  readonly limit: number;
  readonly windowMs: number;
  /**
   * The longest time that a call may wait in the queue, in milliseconds. A call that would have to wait longer is
   * refused at once.
   */
  readonly maxWaitMs: number;
  /**
   * The maximum number of waiting calls, across all keys.
   *
   * @defaultValue the number of calls that one key may make in `maxWaitMs`, but at least 1000 and at most 100000
   */
  readonly maxQueued?: number;
  /**
   * The maximum number of keys whose pace is tracked. Beyond it, the least recently used keys are forgotten.
   *
   * @defaultValue 1000000
   */
  readonly maxKeys?: number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** What {@link LeakyQueue.status} returns. */
export interface LeakyQueueStatus {
  readonly queued: number;
  readonly passed: number;
  readonly refused: number;
}

/** The usual upper bound on timer lateness. Timer resolution is 1 ms in Node.js, and 16 ms on Windows. */
const TIMER_SLACK_MS = 20;

/**
 * A leaky bucket that queues calls and releases those of each key at an even pace. Use it for a service that must not
 * get bursts, such as a third-party API. Queueing adds latency, so use `RateLimiter` if the caller can retry. Calls
 * that become due between two timer ticks are released together, but no more than the rate allows in 20 ms.
 *
 * O(1) per call, with one timer for all calls.
 */
export class LeakyQueue implements Policy, AsyncDisposable {
  readonly kind = 'rate-limit';
  readonly #intervalMs: number;
  readonly #maxWaitMs: number;
  readonly #maxQueued: number;
  readonly #clock: Clock;
  /** When the next call may pass, for each key with waiting calls. */
  readonly #deadlines: Deadlines<string>;
  /**
   * Two timestamps per key. At the key's offset: when its next call may pass. At offset + 1: the end of a short
   * catch-up period, in which new calls may pass faster than the usual pace to make up for a late timer.
   */
  readonly #keyTimes: KeyedNumbers;
  /** The FIFO queue of waiting calls for each key. */
  readonly #queues = new Map<string, LinkedMap<PromiseWithResolvers<void>, PromiseWithResolvers<void>>>();
  #queued = 0;
  #passedCount = 0;
  #refusedCount = 0;
  readonly #lifetime = new Lifetime('the leaky queue');

  /** @throws InvalidOptionError */
  constructor(options: LeakyQueueOptions) {
    checkOptionKeys('LeakyQueue', options, 'limit windowMs maxWaitMs maxQueued maxKeys clock');
    const limit = checkNumber('limit', options.limit, { min: 1 });
    this.#intervalMs = checkNumber('windowMs', options.windowMs, { min: 1, integer: false }) / limit;
    this.#maxWaitMs = checkNumber('maxWaitMs', options.maxWaitMs, { min: 0, integer: false });
    const defaultMaxQueued = Math.min(Math.max(1000, Math.ceil(this.#maxWaitMs / this.#intervalMs)), 100_000);
    this.#maxQueued = checkNumber('maxQueued', options.maxQueued ?? defaultMaxQueued, { min: 0 });
    const maxKeys = checkNumber('maxKeys', options.maxKeys ?? 1_000_000, { min: 1 });
    this.#keyTimes = new KeyedNumbers(2, Math.max(this.#intervalMs, TIMER_SLACK_MS), maxKeys);
    this.#clock = options.clock ?? systemClock;
    this.#deadlines = new Deadlines({
      clock: this.#clock,
      count: () => this.#queues.size,
      isOpen: (key) => this.#queues.has(key),
      expire: (key) => this.#releaseDue(key),
    });
  }

  /**
   * Waits in the queue of `key`, and then runs the task.
   *
   * @throws RefusedError with code `rate-limited` if the call would wait longer than `maxWaitMs`
   * @throws OverloadedError if `maxQueued` calls are already waiting
   * @throws ClosedError if the queue is closed
   * @throws the signal's reason if the signal aborts
   * @throws any error that the task throws
   */
  async run<T>(task: Task<T>, options?: CallOptions): Promise<T> {
    const signal = signalOf(options);
    const { key = '' } = options ?? {};
    this.#lifetime.requireOpen();
    this.#releaseMissed(key);
    if (!this.#tryPassNow(key)) await this.#wait(key, signal);
    this.#passedCount++;
    return await task(signal);
  }

  /** Returns the counters, and how many calls are waiting. */
  status(): LeakyQueueStatus {
    return { queued: this.#queued, passed: this.#passedCount, refused: this.#refusedCount };
  }

  /** Rejects waiting and later calls with the code `closed`. Safe to call twice. */
  close(): Promise<void> {
    void this.#lifetime.close();
    this.#deadlines.close();
    for (const queue of this.#queues.values())
      for (const { reject } of queue.values()) reject(new ClosedError('the leaky queue'));
    return Promise.resolve();
  }

  /** The same as {@link LeakyQueue.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #tryPassNow(key: string): boolean {
    const now = this.#clock.now();
    const offset = this.#keyTimes.offsetOf(key, now);
    const { numbers } = this.#keyTimes;
    if (this.#queues.has(key) || numbers[offset]! > now) return false;
    // During the catch-up period, continue the old schedule. Otherwise start a new one now.
    numbers[offset] = (now < numbers[offset + 1]! ? numbers[offset]! : now) + this.#intervalMs;
    return true;
  }

  async #wait(key: string, signal: AbortSignal | undefined): Promise<void> {
    const queue = this.#queues.get(key) ?? new LinkedMap<PromiseWithResolvers<void>, PromiseWithResolvers<void>>();
    const waitMs = this.#msUntilNext(key) + queue.size * this.#intervalMs;
    if (waitMs > this.#maxWaitMs || this.#queued >= this.#maxQueued) {
      this.#refusedCount++;
      if (waitMs <= this.#maxWaitMs) throw new OverloadedError('the leaky queue', this.#maxQueued);
      throw new RefusedError('rate-limited', 'the call would wait longer than maxWaitMs', waitMs - this.#maxWaitMs);
    }
    const waiter = Promise.withResolvers<void>();
    const unwatch = watchTimeout({ clock: this.#clock, signal }, () => {}, waiter.reject);
    this.#queued++;
    queue.set(waiter, waiter);
    if (!this.#queues.has(key)) this.#deadlines.add(key, this.#clock.now() + this.#msUntilNext(key));
    this.#queues.set(key, queue);
    const cancelBackupTimer = this.#startBackupTimer(key, waitMs);
    try {
      await waiter.promise;
    } finally {
      this.#queued--;
      queue.delete(waiter); // an aborted call frees its slot
      unwatch();
      cancelBackupTimer?.();
    }
  }

  /** Releases the calls that a lost timer has left in the key's queue. */
  readonly #releaseMissed = timerBackup((key: string) => this.#releaseOverdue(key));

  /** Starts a waiting caller's own timer, which releases the key's due calls if the shared timer is lost. */
  readonly #startBackupTimer = timerBackup((key: string, waitMs: number): Cancel => {
    const check = (): void => {
      this.#releaseOverdue(key);
      cancel = onDeadline(this.#clock, Math.max(1, this.#msUntilNext(key)), check);
    };
    let cancel = onDeadline(this.#clock, waitMs, check);
    return () => cancel();
  });

  #releaseOverdue(key: string): void {
    if (this.#queues.has(key) && this.#msUntilNext(key) === 0) this.#releaseDue(key);
  }

  #msUntilNext(key: string): number {
    const now = this.#clock.now();
    return Math.max(0, this.#keyTimes.get(key, now) - now);
  }

  /** Releases the key's calls that are due, and deletes its queue if none is left. */
  #releaseDue(key: string): void {
    const queue = this.#queues.get(key)!;
    const now = this.#clock.now();
    const offset = this.#keyTimes.offsetOf(key, now);
    const { numbers } = this.#keyTimes;
    // Catch up after a late timer, but not so far that a long stall releases a burst.
    numbers[offset] = Math.max(numbers[offset]!, now - Math.max(this.#intervalMs / 2, TIMER_SLACK_MS));
    const hadCalls = queue.size > 0;
    do {
      const waiter = queue.first;
      if (waiter === undefined) {
        // Open a 1 ms catch-up period. A caller that awaits each call in turn is about to call again, and should not
        // lose throughput because this timer was late.
        if (hadCalls) numbers[offset + 1] = now + 1;
        return void this.#queues.delete(key);
      }
      numbers[offset] += this.#intervalMs;
      queue.delete(waiter);
      waiter.resolve();
    } while (numbers[offset] <= now);
    this.#deadlines.add(key, numbers[offset]);
  }
}
