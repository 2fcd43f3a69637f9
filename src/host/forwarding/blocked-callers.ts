import type { Cancel, Clock } from '../../core/clock.ts';
import { checkSignal, Lifetime } from '../../core/waiting/index.ts';
import type { CallOptions } from '../requests/call-options.ts';
import { openCall, type OpenCall } from '../requests/open-calls.ts';

/** Options of {@link BlockedCallers}. */
export interface BlockedCallersOptions {
  readonly clock: Clock;
  /**
   * Whether the node is still overloaded. If so, callers stay blocked until {@link BlockedCallers.drained} is called.
   */
  readonly isFull: () => boolean;
  /** Called once when the node has capacity again after it rejected a call as `overloaded`. */
  readonly drained: () => void;
}

/**
 * Blocks callers that were refused as `overloaded` until a retry may succeed. Then releases one caller, and twice as
 * many each millisecond while no call is refused. If thousands were released at once, most would be refused again. No
 * caller is released immediately after a refusal, because a tight retry loop would starve the event loop.
 */
export class BlockedCallers {
  readonly #options: BlockedCallersOptions;
  readonly #waiters = new Set<OpenCall<void>>();
  /** Whether a call was refused, and the `drained` callback has not been called since. */
  #isRefusing = false;
  /** How many callers to release when the timer fires. */
  #batchSize = 1;
  /** Cancels the timer that releases the next batch of callers; `null` while no release is scheduled. */
  #cancelTimer: Cancel | null = null;
  readonly #lifetime = new Lifetime('the node');

  constructor(options: BlockedCallersOptions) {
    this.#options = options;
  }

  /** Resolves when a retry may succeed: at once, if no call was refused recently. */
  async wait(options: CallOptions = {}): Promise<void> {
    checkSignal(options.signal);
    if (this.#cancelTimer === null && !this.#options.isFull()) return;
    let waiter: OpenCall<void> | undefined;
    try {
      await openCall<void>(Infinity, options, (call) => this.#waiters.add((waiter = call)), this.#options.clock);
    } finally {
      this.#waiters.delete(waiter!); // in case the signal aborted the call
    }
  }

  /** Records that a call was refused. */
  refused(): void {
    this.#isRefusing = true;
    if (this.#cancelTimer === null || this.#batchSize > 1) this.#scheduleRelease(1);
  }

  /** Called when work has finished. Starts releasing callers if there is capacity again. */
  drained(): void {
    if (this.#lifetime.isClosed || this.#options.isFull()) return;
    if (this.#isRefusing) {
      this.#isRefusing = false;
      this.#options.drained();
    }
    if (this.#cancelTimer === null && this.#waiters.size > 0) this.#scheduleRelease(1);
  }

  #scheduleRelease(count: number): void {
    if (this.#lifetime.isClosed) return;
    this.#cancelTimer?.();
    this.#batchSize = count;
    this.#cancelTimer = this.#options.clock.after(1, () => this.#release());
  }

  #release(): void {
    this.#cancelTimer = null;
    if (this.#options.isFull()) return;
    let remaining = this.#batchSize;
    for (const call of this.#waiters) {
      if (remaining-- === 0) return this.#scheduleRelease(2 * this.#batchSize);
      this.#waiters.delete(call);
      call.resolve();
    }
  }

  /** Rejects all waiting callers. */
  close(reason: unknown): void {
    void this.#lifetime.close();
    this.#cancelTimer?.();
    for (const call of this.#waiters) call.reject(reason);
    this.#waiters.clear();
  }
}
