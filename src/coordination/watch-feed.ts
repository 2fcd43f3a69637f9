import type { Clock } from '../core/index.js';
import { checkSignal, onAbort } from '../waiting/index.js';
import { pauseAfter } from './retry.js';
import type { Listing, WatchEvent } from './store.js';

/** A single change, as an engine tells it. */
export type StoreChange = Exclude<WatchEvent, { readonly type: 'resync' }>;

/** What {@link watchFeed} is made with. */
export interface WatchFeedOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal | undefined;
  /** All that is there. */
  list(signal?: AbortSignal): Promise<Listing>;
  /**
   * Begins to tell the changes, each once and in order, and resolves once none can be missed.
   *
   * @param gap - to be called when changes may have been missed, for instance with the connection
   * @returns a function that ends it
   */
  subscribe(push: (change: StoreChange) => void, gap: () => void): Promise<() => void>;
}

/** How many changes wait for a slow reader. Then it gets a listing in their place. */
const MOST_WAITING = 1024;

/** The revision of a change. */
export function revisionOf(change: StoreChange): bigint {
  return change.type === 'put' ? change.entry.revision : change.revision;
}

/**
 * A watch on an engine that tells each change: a listing, what changed since, and another listing after each gap. To be used by the
 * stores of engines.
 */
export async function* watchFeed(options: WatchFeedOptions): AsyncGenerator<WatchEvent, never, undefined> {
  const signal = checkSignal(options.signal);
  for (let failures = 0; ; failures++) {
    const changes = new Changes(signal);
    let end = (): void => {};
    try {
      end = await options.subscribe(
        (change) => changes.push(change),
        () => changes.gap(),
      );
      const listing = await options.list(signal);
      failures = 0;
      yield { type: 'resync', ...listing };
      for (let next = await changes.next(); next !== null; next = await changes.next()) {
        for (const change of next) if (revisionOf(change) > listing.revision) yield change;
      }
    } catch (error) {
      await pauseAfter(error, failures, options.clock, signal);
    } finally {
      end();
      changes.close();
    }
  }
}

/** Changes that wait for their reader. */
class Changes {
  #waiting: StoreChange[] = [];
  #hasGap = false;
  #wake: () => void = () => {};
  readonly #signal: AbortSignal | undefined;
  readonly close: () => void;

  constructor(signal: AbortSignal | undefined) {
    this.#signal = signal;
    this.close = signal === undefined ? () => {} : onAbort(signal, () => this.#wake());
  }

  push(change: StoreChange): void {
    if (this.#waiting.length >= MOST_WAITING) return this.gap();
    this.#waiting.push(change);
    this.#wake();
  }

  gap(): void {
    this.#hasGap = true;
    this.#waiting = [];
    this.#wake();
  }

  /** Waits for changes; `null` after a gap. @throws the reason of the signal */
  async next(): Promise<readonly StoreChange[] | null> {
    while (this.#waiting.length === 0 && !this.#hasGap) {
      this.#signal?.throwIfAborted();
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    this.#signal?.throwIfAborted();
    if (this.#hasGap) return null;
    const changes = this.#waiting;
    this.#waiting = [];
    return changes;
  }
}
