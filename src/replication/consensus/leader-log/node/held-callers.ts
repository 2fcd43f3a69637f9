import type { Cancel, Clock } from '../../../../base/core/clock.js';
import { checkSignal } from '../../../../base/waiting/index.js';
import type { CallOptions } from '../../../../io/requests/call-options.js';
import { openCall, type OpenCall } from '../../../../io/requests/open-calls.js';

/** What {@link HeldCallers} are made with. */
export interface HeldCallersOptions {
  readonly clock: Clock;
  /** Whether to ask again is in vain until {@link HeldCallers.drained} is called. */
  readonly isFull: () => boolean;
  /** It makes sense to ask again, for the first time since something was refused. */
  readonly drained: () => void;
}

/**
 * Callers that were refused since too much waits, until it makes sense to ask again. Then a few are let go, and twice as
 * many each millisecond for as long as none is refused: of thousands at once most would be refused again, each time. Nobody
 * is let go at once after a refusal: who does nothing but ask again would keep the event loop from all else.
 */
export class HeldCallers {
  readonly #options: HeldCallersOptions;
  readonly #held = new Set<OpenCall<void>>();
  /** Whether something was refused, and nobody was told that it is taken again. */
  #isRefusing = false;
  /** How many are let go when the timer fires. */
  #count = 1;
  /** Armed from a refusal or {@link HeldCallers.drained} on, until all are let go or it is full. */
  #cancelTimer: Cancel | null = null;
  #closed = false;

  constructor(options: HeldCallersOptions) {
    this.#options = options;
  }

  /** Resolves when it makes sense to ask again: at once, if nothing was refused lately. */
  async hold(options: CallOptions = {}): Promise<void> {
    checkSignal(options.signal);
    if (this.#cancelTimer === null && !this.#options.isFull()) return;
    let held: OpenCall<void> | undefined;
    try {
      await openCall<void>(Infinity, options, (call) => this.#held.add((held = call)), this.#options.clock);
    } finally {
      this.#held.delete(held!); // given up by its signal
    }
  }

  /** Something was refused. */
  refused(): void {
    this.#isRefusing = true;
    if (this.#cancelTimer === null || this.#count > 1) this.#letGoSoon(1);
  }

  /** Something was done, so that what was full may be so no longer. */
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

  /** Rejects what is open. */
  close(reason: unknown): void {
    this.#closed = true;
    this.#cancelTimer?.();
    for (const call of this.#held) call.reject(reason);
    this.#held.clear();
  }
}
