import type { Cancel, Clock } from '../../../../base/core/clock.js';
import { checkSignal } from '../../../../base/waiting/index.js';
import type { CallOptions } from '../../../../io/requests/call-options.js';
import { openCall, type OpenCall } from '../../../../io/requests/open-calls.js';

/** Options of {@link HeldCallers}. */
export interface HeldCallersOptions {
  readonly clock: Clock;
  /** Whether retries will be refused until {@link HeldCallers.drained} is called. */
  readonly isFull: () => boolean;
  /** Called once after a refusal, as soon as a retry may succeed. */
  readonly drained: () => void;
}

/**
 * Blocks callers that were refused as `overloaded` until a retry may succeed. Then releases one caller, and twice as
 * many each millisecond while no call is refused. If thousands were released at once, most would be refused again. No
 * caller is released immediately after a refusal, because a tight retry loop would starve the event loop.
 */
export class HeldCallers {
  readonly #options: HeldCallersOptions;
  readonly #held = new Set<OpenCall<void>>();
  /** Whether a call was refused, and the `drained` callback has not been called since. */
  #isRefusing = false;
  /** How many callers to release when the timer fires. */
  #count = 1;
  /**
   * The timer runs from a refusal or {@link HeldCallers.drained} until all callers are released or `isFull` returns
   * true.
   */
  #cancelTimer: Cancel | null = null;
  #closed = false;

  constructor(options: HeldCallersOptions) {
    this.#options = options;
  }

  /** Resolves when a retry may succeed: at once, if no call was refused recently. */
  async hold(options: CallOptions = {}): Promise<void> {
    checkSignal(options.signal);
    if (this.#cancelTimer === null && !this.#options.isFull()) return;
    let held: OpenCall<void> | undefined;
    try {
      await openCall<void>(Infinity, options, (call) => this.#held.add((held = call)), this.#options.clock);
    } finally {
      this.#held.delete(held!); // in case the signal aborted the call
    }
  }

  /** Records that a call was refused. */
  refused(): void {
    this.#isRefusing = true;
    if (this.#cancelTimer === null || this.#count > 1) this.#letGoSoon(1);
  }

  /** Called when work has finished. Starts releasing callers if there is capacity again. */
  drained(): void {
    if (this.#closed || this.#options.isFull()) return;
    if (this.#isRefusing) {
      this.#isRefusing = false;
      this.#options.drained();
    }
    if (this.#cancelTimer === null && this.#held.size > 0) this.#letGoSoon(1);
  }

  #letGoSoon(count: number): void {
    if (this.#closed) return;
    this.#cancelTimer?.();
    this.#count = count;
    this.#cancelTimer = this.#options.clock.after(1, () => this.#letGo());
  }

  #letGo(): void {
    this.#cancelTimer = null;
    if (this.#options.isFull()) return;
    let left = this.#count;
    for (const call of this.#held) {
      if (left-- === 0) return this.#letGoSoon(2 * this.#count);
      this.#held.delete(call);
      call.resolve();
    }
  }

  /** Rejects all waiting callers. */
  close(reason: unknown): void {
    this.#closed = true;
    this.#cancelTimer?.();
    for (const call of this.#held) call.reject(reason);
    this.#held.clear();
  }
}
