import type { Cancel } from '../core/clock.js';
import { deferred, type Deferred } from './limit.js';
import { onAbort } from './signals.js';

/** What a {@link Feed} is made with. */
interface FeedOptions<Value> {
  /** The value now, as plain data; `undefined` while there is none. */
  readonly newest: () => Value | undefined;
  /** Stops the source. Called once, however the feed ends. */
  readonly stop?: () => void;
  /** Ends the feed: `next` rejects with its reason. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * The newest value of something, such as a list of servers: at once, and again whenever it differs. A slow reader skips values, so
 * nothing piles up. When its source is closed, a feed ends; when its signal aborts or its source fails, it throws.
 */
export class Feed<Value> implements AsyncIterableIterator<Value> {
  readonly #options: FeedOptions<Value>;
  readonly #unwatch: Cancel | undefined;
  /** The last value that was read, as JSON. */
  #read: string | undefined;
  #state: 'open' | 'ended' | { readonly reason: unknown } = 'open';
  #change: Deferred | undefined;

  constructor(options: FeedOptions<Value>) {
    const { signal } = (this.#options = options);
    signal?.throwIfAborted();
    this.#unwatch = signal && onAbort(signal, () => this.fail(signal.reason));
  }

  /** The value may have changed. */
  changed(): void {
    this.#change?.resolve();
    this.#change = undefined;
  }

  /** The source is closed. */
  end(): void {
    this.#stop('ended');
  }

  /** The source has failed for good. */
  fail(reason: unknown): void {
    this.#stop({ reason });
  }

  async next(): Promise<IteratorResult<Value, undefined>> {
    while (this.#state === 'open') {
      const value = this.#options.newest();
      const text = value === undefined ? this.#read : JSON.stringify(value);
      if (text !== this.#read) {
        this.#read = text;
        return { done: false, value: value! };
      }
      await (this.#change ??= deferred()).promise;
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
