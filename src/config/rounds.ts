import { TimeoutError, type Cancel, type Clock } from '../core/index.js';
import { onDeadline } from '../waiting/index.js';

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
  #over = new AbortController();
  readonly #closing = new AbortController();
  /** For the next round, or for the end of the current one. */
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
    const over = new AbortController();
    this.#over = over;
    this.#cancelTimer = onDeadline(clock, timeoutMs, () => over.abort(new TimeoutError('it', timeoutMs)));
    try {
      await round(over.signal, isAsked);
    } catch (error) {
      this.#closing.signal.throwIfAborted();
      throw error;
    } finally {
      this.#current = null;
      this.#cancelTimer();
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
      this.#next.catch(() => {}); // the round has told of it
    });
  }

  /** Ends the current round, and begins no other. */
  close(reason: unknown): void {
    this.#closing.abort(reason);
    this.#cancelTimer();
    this.#over.abort(reason);
  }
}
