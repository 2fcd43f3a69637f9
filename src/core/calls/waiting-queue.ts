import { rejectWithCallerStack } from '../caller-stack.ts';
import type { Cancel, Clock } from '../clock.ts';
import { LinkedMap } from '../collections/linked-map.ts';
import { ClosedError, OverloadedError, TimeoutError } from '../errors.ts';
import { checkNumber } from '../options.ts';
import { checkSignal, Deadlines, watchTimeout, Lifetime } from '../waiting/index.ts';
import type { WaitOptions } from './policy.ts';

/** How many priorities there are: 0 to 7. */
const PRIORITIES = 8;

interface Waiter<Request, T> {
  readonly request: Request;
  readonly priority: number;
  readonly since: number;
  readonly timeoutMs: number;
  readonly resolve: (value: T | Promise<never>) => void;
  readonly reject: (error: unknown) => void;
  readonly signal: AbortSignal | undefined;
  readonly unwatch: Cancel;
}

/**
 * A bounded queue, ordered by priority and then by arrival. When it is full, a more important call displaces the newest
 * call of the lowest priority. No call waits beyond its deadline. O(log n), with one timer for all calls.
 *
 * @group Inner
 */
export class WaitingQueue<Request, T> {
  readonly #name: string;
  readonly #limit: number;
  readonly #timeoutMs: number;
  readonly #clock: Clock;
  /** One FIFO queue per priority. */
  readonly #waiting = Array.from({ length: PRIORITIES }, () => new LinkedMap<Waiter<Request, T>, Waiter<Request, T>>());
  readonly #deadlines: Deadlines<Waiter<Request, T>>;
  #length = 0;
  readonly #lifetime: Lifetime;

  /** @param name - the name of the queue in error messages */
  constructor(name: string, limit: number, timeoutMs: number, clock: Clock) {
    this.#name = name;
    this.#lifetime = new Lifetime(name);
    this.#limit = limit;
    this.#timeoutMs = timeoutMs;
    this.#clock = clock;
    this.#deadlines = new Deadlines({
      clock,
      count: () => this.#length,
      isOpen: (waiter) => this.#waiting[waiter.priority]!.has(waiter),
      expire: (waiter) => {
        this.#remove(waiter);
        waiter.resolve(rejectWithCallerStack(new TimeoutError(name, waiter.timeoutMs, { outcome: 'failed' })));
      },
    });
  }

  /** The number of waiting requests. */
  get length(): number {
    return this.#length;
  }

  /** How long the oldest request has been waiting, in milliseconds; 0 if the queue is empty. */
  get delayMs(): number {
    const now = this.#clock.now();
    let since = now;
    for (const { first } of this.#waiting) if (first !== undefined) since = Math.min(since, first.since);
    return now - since;
  }

  /**
   * Queues a request, and resolves when it is served. Keeps the process alive meanwhile.
   *
   * @throws OverloadedError if the queue is full, or the request is dropped from the queue
   * @throws TimeoutError with outcome `failed` if the request waits longer than its timeout
   * @throws ClosedError if the queue is closed
   * @throws the signal's reason if the signal aborts
   * @throws InvalidOptionError if an option is invalid
   */
  wait(request: Request, options: WaitOptions = {}): Promise<T> {
    const { priority = 0, timeoutMs = this.#timeoutMs, signal } = options;
    checkNumber('priority', priority, { min: 0, max: PRIORITIES - 1 });
    if (timeoutMs !== Infinity) checkNumber('timeoutMs', timeoutMs, { min: 0, integer: false });
    checkSignal(signal);
    this.checkOpen();
    if (this.#length >= this.#limit && !this.shed(priority)) throw new OverloadedError(this.#name, this.#limit);
    return new Promise<T>((resolve, reject) => {
      const onAbort = (reason: unknown): void => this.#refuse(waiter, reason);
      const unwatch = watchTimeout({ clock: this.#clock, signal }, () => {}, onAbort);
      const since = this.#clock.now();
      const waiter: Waiter<Request, T> = { request, priority, since, timeoutMs, resolve, reject, signal, unwatch };
      this.#waiting[priority]!.set(waiter, waiter);
      this.#length++;
      this.#deadlines.add(waiter, since + timeoutMs);
    });
  }

  /**
   * Offers the waiting requests to a function, in order.
   *
   * @param serve - returns the request's result, `null` to skip this request, or `undefined` to stop. If it throws, the
   * request is rejected with that error.
   */
  serve(serve: (request: Request) => T | undefined | null): void {
    if (this.#length === 0) return;
    for (const waiters of this.#waiting)
      for (const waiter of waiters.values()) {
        const { request, resolve, signal } = waiter;
        try {
          checkSignal(signal); // another abort listener may call this before the queue's own listener runs
          const value = serve(request);
          if (value === undefined) return;
          if (value === null) continue;
          this.#remove(waiter);
          resolve(value);
        } catch (error) {
          this.#refuse(waiter, error);
        }
      }
  }

  /**
   * Rejects the newest request of the lowest priority, if it is less important than `priority`. Returns whether a
   * request was rejected.
   *
   * @param error - the reason for the rejection; by default, an `OverloadedError` for a full queue
   */
  shed(priority: number, error = new OverloadedError(this.#name, this.#limit)): boolean {
    for (let level = PRIORITIES - 1; level > priority; level--) {
      const newest = this.#waiting[level]!.last;
      if (newest === undefined) continue;
      this.#refuse(newest, error);
      return true;
    }
    return false;
  }

  /** Throws if the queue is closed. Call it even for a request that need not wait. @throws ClosedError @internal */
  checkOpen(): void {
    this.#lifetime.requireOpen();
  }

  /** Rejects all waiting and future requests. */
  close(): void {
    void this.#lifetime.close();
    this.#deadlines.close();
    for (const waiters of this.#waiting)
      for (const waiter of waiters.values()) this.#refuse(waiter, new ClosedError(this.#name));
  }

  #refuse(waiter: Waiter<Request, T>, error: unknown): void {
    this.#remove(waiter);
    waiter.reject(error);
  }

  #remove(waiter: Waiter<Request, T>): void {
    waiter.unwatch();
    this.#deadlines.delete(waiter);
    if (this.#waiting[waiter.priority]!.delete(waiter)) this.#length--;
  }
}
