import type { Cancel } from '../core/clock.js';
import { deferred, type Deferred } from './timeout.js';
import { onAbort } from './signals.js';

/** Options of a {@link Feed}. */
interface FeedOptions<Value> {
  /** Returns the current value, as plain data; `undefined` while there is none. */
  readonly newest: () => Value | undefined;
  /** Stops the source. Called once, however the feed ends. */
  readonly stop?: () => void;
  /** Ends the feed: `next` rejects with its reason. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * An async iterator that yields the current value of a source, such as a server list, and then each change. A slow
 * reader skips values, so nothing is buffered. Iteration ends when the source closes, and throws if the signal aborts
 * or the source fails.
 */
export class Feed<Value> implements AsyncIterableIterator<Value> {
  readonly #options: FeedOptions<Value>;
  readonly #unwatch: Cancel | undefined;
  /** The last value that was read, as JSON. */
  #lastJson: string | undefined;
  #state: 'open' | 'ended' | { readonly reason: unknown } = 'open';
  #nextChange: Deferred | undefined;

  constructor(options: FeedOptions<Value>) {
    const { signal } = (this.#options = options);
    signal?.throwIfAborted();
    this.#unwatch = signal && onAbort(signal, () => this.fail(signal.reason));
  }

  /** Wakes the reader, because the value may have changed. */
  changed(): void {
    this.#nextChange?.resolve();
    this.#nextChange = undefined;
  }

  /** Ends the iteration, because the source has closed. */
  end(): void {
    this.#stop('ended');
  }

  /** Makes the iteration throw, because the source has failed permanently. */
  fail(reason: unknown): void {
    this.#stop({ reason });
  }

  async next(): Promise<IteratorResult<Value, undefined>> {
    while (this.#state === 'open') {
      const value = this.#options.newest();
      const json = value === undefined ? this.#lastJson : JSON.stringify(value);
      if (json !== this.#lastJson) {
        this.#lastJson = json;
        return { done: false, value: value! };
      }
      // A source that starts in `newest` may have ended the feed there.
      if (this.#state === 'open') await (this.#nextChange ??= deferred()).promise;
    }
    if (this.#state !== 'ended') throw this.#state.reason;
    return { done: true, value: undefined };
  }

  async return(): Promise<IteratorResult<Value, undefined>> {
    this.end();
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #stop(state: 'ended' | { readonly reason: unknown }): void {
    if (this.#state !== 'open') return;
    this.#state = state;
    this.#unwatch?.();
    this.#options.stop?.();
    this.changed();
  }
}
