import type { Cancel, Clock } from '../core/index.js';
import { withLimit } from '../waiting/index.js';

/** When {@link Rounds} begin. */
export interface RoundsOptions {
  readonly clock: Clock;
  /** From a change to the round that looks at it. */
  readonly settleMs: number;
  /** Between rounds without a change; `Infinity` for none. */
  readonly refreshMs: number;
  /** How long a round may take. */
  readonly timeoutMs: number;
  /** @param isAsked - whether the program asked for it */
  readonly round: (signal: AbortSignal, isAsked: boolean) => Promise<void>;
}

/** Does something again after each change, one round at a time, and with one timer. */
export class Rounds {
  readonly #options: RoundsOptions;
  #current: Promise<void> | null = null;
  /** Waits for the current one. */
  #next: Promise<void> | null = null;
  #isNextAsked = false;
  /** Whether something changed after the last round began. */
  #isStale = false;
  readonly #closing = new AbortController();
  /** Of the next round. */
  #cancelTimer: Cancel = () => {};

  constructor(options: RoundsOptions) {
    this.#options = options;
  }

  /** Something may have changed. */
  changed(): void {
    if (this.#isStale) return;
    this.#isStale = true;
    if (this.#current === null && this.#next === null) this.#schedule();
  }

  /** Runs a round that begins from now on: all who ask while one waits share it. */
  run(): Promise<void> {
    this.#isNextAsked = true;
    return (this.#next ??= this.#begin());
  }

  async #begin(): Promise<void> {
    await this.#current?.catch(() => {});
    this.#closing.signal.throwIfAborted();
    const isAsked = this.#isNextAsked;
    this.#current = this.#next;
    this.#next = null;
    this.#isNextAsked = false;
    this.#isStale = false;
    this.#cancelTimer();
    const { clock, timeoutMs, round } = this.#options;
    const limit = { clock, timeoutMs, signal: this.#closing.signal, awaitsAction: true, letsProcessEnd: true };
    try {
      await withLimit({ ...limit, what: 'it' }, (signal) => round(signal, isAsked));
    } catch (error) {
      this.#closing.signal.throwIfAborted();
      throw error;
    } finally {
      this.#current = null;
      if (this.#next === null) this.#schedule();
    }
  }

  #schedule(): void {
    const { clock, settleMs, refreshMs } = this.#options;
    const waitMs = this.#isStale ? settleMs : refreshMs;
    this.#cancelTimer();
    if (this.#closing.signal.aborted || waitMs === Infinity) return;
    this.#cancelTimer = clock.after(waitMs, () => {
      this.#next ??= this.#begin();
      this.#next.catch(() => {}); // the round has reported it
    });
  }

  /** Ends the current round, and begins no other. */
  close(reason: unknown): void {
    this.#closing.abort(reason);
    this.#cancelTimer();
  }
}
