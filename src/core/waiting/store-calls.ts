import type { Cancel, Clock } from '../clock.ts';
import { ClosedError } from '../errors.ts';
import { Lifetime } from './lifetime.ts';
import { onDeadline } from './timers.ts';
import { CLOSE_MS, DRAIN_MS } from './work.ts';

/**
 * The calls of a part that wait for the user's store or database, which has no timeout and cannot be aborted. Once the
 * part is closing, they are abandoned if none of them settles for `DRAIN_MS + CLOSE_MS`. So a slow store that keeps
 * answering gets as long as it needs.
 */
export class StoreCalls {
  readonly #clock: Clock;
  readonly #partName: string;
  /** The function that rejects each pending call. */
  readonly #pending = new Set<(error: unknown) => void>();
  readonly #abandoned = new AbortController();
  readonly #lifetime = new Lifetime('the store');
  #onIdle: (() => void) | undefined;
  #cancelTimeout: Cancel | undefined;

  constructor(clock: Clock, partName: string) {
    this.#clock = clock;
    this.#partName = partName;
  }

  /** Aborts when the calls are abandoned. Later calls are then abandoned at once. */
  get abandoned(): AbortSignal {
    return this.#abandoned.signal;
  }

  /** Waits for a call. @throws ClosedError with outcome `unknown` if the call is abandoned */
  track<Result>(call: Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      const end = (): void => {
        this.#pending.delete(reject);
        this.#restartTimeout();
      };
      call.then(
        (result) => (resolve(result), end()),
        (error: unknown) => (reject(error), end()),
      );
      if (this.abandoned.aborted) reject(this.abandoned.reason);
      else if (this.#pending.add(reject).size === 1) this.#restartTimeout();
    });
  }

  /** Starts to limit the calls. Resolves when no call is pending, and does not keep the process alive. */
  close(): Promise<void> {
    return this.#lifetime.close(
      () =>
        new Promise<void>((resolve) => {
          this.#onIdle = resolve;
          this.#restartTimeout();
        }),
    );
  }

  #restartTimeout(): void {
    if (this.#onIdle === undefined) return;
    this.#cancelTimeout?.();
    if (this.#pending.size === 0) this.#onIdle();
    else this.#cancelTimeout = onDeadline(this.#clock, DRAIN_MS + CLOSE_MS, () => this.#abandon());
  }

  #abandon(): void {
    this.#abandoned.abort(new ClosedError(this.#partName, { outcome: 'unknown' }));
    for (const reject of this.#pending) reject(this.abandoned.reason);
    this.#pending.clear();
    this.#onIdle!();
  }
}
