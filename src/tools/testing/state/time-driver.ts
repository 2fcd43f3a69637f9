/** Advances a test's virtual clock automatically, for as long as the test is waiting for something. */
import { ClosedError, QuorateError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { Lifetime } from '../../../core/waiting/index.ts';
import type { Timeline } from './timeline.ts';

/** Options of `run` of a test state or a test cluster. */
export interface RunOptions {
  /**
   * How far the clock may move for this promise, in milliseconds. Time that `advance` moves meanwhile does not count.
   *
   * @defaultValue 31 days
   */
  readonly timeoutMs?: number;
}

const RUN_TIMEOUT_MS = 31 * 86_400_000;

/** How long a change takes to reach a watch on another member, at most. */
const DELIVERY_MS = 10;

/** A pending operation that keeps the clock advancing. */
interface Wait {
  /** The method that created the wait. A `call` has no deadline here, because library calls have their own timeouts. */
  readonly kind: 'call' | 'run' | 'advance' | 'keep';
  /** The virtual time at which the wait expires. */
  until: number;
  readonly expire: () => void;
  readonly reject: (error: unknown) => void;
}

type Port = InstanceType<typeof MessageChannel>['port2'];

const wake = (port: Port): void => port.postMessage(null);

/**
 * While the test awaits an operation, the driver lets all pending promise callbacks run, fires the next timer of the
 * {@link Timeline}, and repeats.
 */
export class TimeDriver {
  readonly #timeline: Timeline;
  readonly #waits = new Set<Wait>();
  /** The number of readers that are waiting for a watch result. */
  #waitingReaderCount = 0;
  /** A short wait that lets a change reach the readers of watches; see `follow`. */
  #delivery: Wait | null = null;
  #isDriving = false;
  readonly #lifetime = new Lifetime('the test cluster');
  #isHalted = false;
  /**
   * Posts the message that starts the next step. `pauseUntil` replaces this function, so that ordinary steps need no
   * check.
   */
  #wake = wake;

  constructor(timeline: Timeline) {
    this.#timeline = timeline;
  }

  /** Moves the clock until a call of the library settles. */
  call<Value>(promise: PromiseLike<Value>): Promise<Value> {
    return this.#wait('call', Infinity, promise, (_, reject) => {
      reject(new QuorateError('timeout', 'the call would wait forever, because no timer is left; restart a member'));
    });
  }

  /**
   * Moves the clock until a promise resolves. Unlike `call`, this does not stop the timeline from skipping idle time.
   */
  keep(promise: Promise<void>): Promise<void> {
    return this.#wait('keep', Infinity, promise, (resolve) => resolve());
  }

  /** Advances the clock until an arbitrary promise settles, or `timeoutMs` has passed. */
  async run<Value>(work: PromiseLike<Value> | (() => PromiseLike<Value>), options: RunOptions = {}): Promise<Value> {
    checkOptionKeys('run', options, 'timeoutMs');
    const ms = checkNumber('timeoutMs', options.timeoutMs ?? RUN_TIMEOUT_MS, { min: 0, integer: false });
    return this.#wait('run', ms, Promise.resolve(typeof work === 'function' ? work() : work), (_, reject) => {
      const remedy = 'raise timeoutMs, or await it without run if it waits for real I/O';
      const message = `the promise given to run did not settle within ${ms} ms of virtual time; ${remedy}`;
      reject(new QuorateError('timeout', message, { outcome: 'unknown' }));
    });
  }

  /** Advances the clock by `ms`. Concurrent calls overlap, like concurrent sleeps. */
  async advance(ms: number): Promise<void> {
    checkNumber('ms', ms, { min: 0, integer: false });
    return this.#wait<void>('advance', ms, null, (resolve) => resolve());
  }

  /**
   * Waits for a watch's next result, which may never come, without running the clock indefinitely. The clock advances
   * only by `DELIVERY_MS`: once now, and once after each call or `advance`.
   */
  follow<Value>(promise: Promise<Value>): Promise<Value> {
    this.#waitingReaderCount++;
    this.#deliver();
    return promise.finally(() => this.#waitingReaderCount--);
  }

  #deliver(): void {
    if (this.#waitingReaderCount === 0 || this.#lifetime.isClosed || this.#isHalted) return;
    this.#delivery = {
      kind: 'advance',
      until: this.#timeline.clock.now() + DELIVERY_MS,
      expire: () => (this.#delivery = null),
      reject() {},
    };
    if (!this.#isDriving) void this.#drive();
  }

  /**
   * Stops virtual time until real asynchronous `work`, such as a thread pool task, has finished. `work` must not
   * reject. Call this from a virtual timer's callback.
   */
  pauseUntil(work: Promise<unknown>): void {
    this.#wake = (port) => {
      this.#wake = wake;
      void work.then(() => wake(port));
    };
  }

  /** Stops the clock permanently. Nothing is rejected, so the code that waits for the clock never runs again. */
  halt(): void {
    this.#isHalted = true;
    this.#waits.clear();
    this.#delivery = null;
  }

  /** Rejects all pending waits. */
  close(): void {
    void this.#lifetime.close();
    this.rejectAll(new ClosedError('the test cluster'));
  }

  #wait<Value>(
    kind: Wait['kind'],
    ms: number,
    work: PromiseLike<Value> | null,
    expire: (resolve: (value: Value) => void, reject: (error: unknown) => void) => void,
  ): Promise<Value> {
    const { promise, resolve, reject } = Promise.withResolvers<Value>();
    const until = this.#timeline.clock.now() + ms;
    const wait: Wait = { kind, until, expire: () => expire(resolve, reject), reject };
    work?.then(resolve, reject);
    if (!this.#isHalted) this.#waits.add(wait);
    if (kind === 'call' || kind === 'run') this.#timeline.recordActivity();
    if (this.#lifetime.isClosed) this.close();
    else if (!this.#isDriving) void this.#drive();
    return promise.finally(() => {
      this.#waits.delete(wait);
      this.#deliver();
    });
  }

  async #drive(): Promise<void> {
    this.#isDriving = true;
    // Yield to the event loop between steps through a `MessageChannel`. Its message arrives only after all pending
    // promise callbacks have run, and a test runner's fake timers do not affect it.
    const { port1, port2 } = new MessageChannel();
    for (;;) {
      await new Promise((resolve) => {
        port1.onmessage = resolve;
        this.#wake(port2);
      });
      if (this.#waits.size === 0 && (this.#waitingReaderCount === 0 || this.#delivery === null)) break;
      try {
        this.#step();
      } catch (error) {
        this.rejectAll(error);
      }
    }
    port1.close();
    this.#isDriving = false;
  }

  #step(): void {
    const waits = this.#waits.size > 0 ? [...this.#waits] : [this.#delivery!];
    const { clock } = this.#timeline;
    const isAdvancing = waits.some(({ kind }) => kind === 'advance');
    const expirableWaits = isAdvancing ? waits.filter(({ kind }) => kind !== 'run') : waits;
    const first = expirableWaits.reduce((a, b) => (b.until < a.until ? b : a));
    const [before, maySkipIdleTime] = [clock.now(), waits.every(({ kind }) => kind !== 'call')];
    if (!this.#timeline.step(first.until, maySkipIdleTime)) first.expire();
    if (isAdvancing) for (const wait of waits) if (wait.kind === 'run') wait.until += clock.now() - before;
  }

  /** Ends all waits with an error. */
  rejectAll(error: unknown): void {
    this.#delivery = null;
    for (const { reject } of this.#waits) reject(error);
  }
}
