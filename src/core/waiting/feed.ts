import type { Cancel } from '../clock.ts';
import { onAbort } from './signals.ts';

/** Options of a {@link Feed}. */
interface FeedOptions<Value> {
  /** Returns the current value, as plain data; `undefined` while there is none. */
  readonly newest: (follower: Follower) => Value | undefined;
  /** Whether there is a value, and it is not provisional. @defaultValue whether a reader has got a value */
  readonly isKnown?: () => boolean;
  /** Whether concurrent calls of `next` share one promise, so that an abandoned call swallows no value. */
  readonly sharesPendingRead?: boolean;
  /** Stops the source. Called once, however the feed ends. */
  readonly stop?: () => void;
  /** Ends the feed: `next` rejects with its reason. */
  readonly signal?: AbortSignal | undefined;
}

/** What a part of this library asks of its reader. */
export interface Follower {
  /** Whether the reader gets a provisional value again once that value is known. */
  readonly awaitsKnown?: boolean;
  /** Whether a list of heartbeat peers includes the suspected ones. */
  readonly keepsSuspected?: boolean;
}

/** The position of one reader. */
interface Cursor<Value> extends Follower {
  /** The last value that was read, as JSON. */
  json?: string;
  pending?: Promise<Step<Value>> | undefined;
  isDone?: boolean;
  /** Whether the reader is a part of this library, which applies each value at once and then reads on. */
  readonly isFollower?: boolean;
  /** The change for which the reader last waited. */
  awaited?: unknown;
}

type Step<Value> = IteratorResult<Value, undefined>;

/**
 * Yields the current value of a source, such as a server list, and then each change, to any number of readers. A slow
 * reader skips values, so nothing is buffered. Iteration ends when the source closes, and throws if the signal aborts
 * or the source fails. The source stops with its last reader.
 */
export class Feed<Value> implements AsyncIterableIterator<Value>, AsyncDisposable {
  /** Whether the feed ended because its last reader stopped. */
  isAbandoned = false;
  readonly #options: FeedOptions<Value>;
  readonly #unwatch: Cancel | undefined;
  /** The cursors of the running loops. */
  readonly #cursors = new Set<Cursor<Value>>();
  /** The cursor of `next`. The first `for await` loop continues from it. */
  #own: Cursor<Value> = {};
  #hasValue = false;
  #state: 'open' | 'ended' | { readonly reason: unknown } = 'open';
  #nextChange: PromiseWithResolvers<void> | undefined;
  /** Resolves when a reader begins to wait, or the readers are woken. */
  #nextProgress: PromiseWithResolvers<void> | undefined;

  constructor(options: FeedOptions<Value>) {
    const { signal } = (this.#options = options);
    signal?.throwIfAborted();
    this.#unwatch = signal && onAbort(signal, () => this.fail(signal.reason));
  }

  get isKnown(): boolean {
    return this.#options.isKnown?.() ?? this.#hasValue;
  }

  /** Wakes the readers, because the value may have changed. */
  changed(): void {
    this.#nextChange?.resolve();
    this.#nextChange = undefined;
    this.#reportProgress();
  }

  /** Resolves once the parts of this library that follow the feed have applied its current value. */
  async applied(): Promise<void> {
    const isBehind = ({ isFollower, awaited }: Cursor<Value>): boolean =>
      isFollower === true && (awaited === undefined || awaited !== this.#nextChange);
    while (this.#state === 'open' && this.#cursors.values().some(isBehind))
      await (this.#nextProgress ??= Promise.withResolvers<void>()).promise;
  }

  /** Ends the iteration, because the source has closed. */
  end(): void {
    this.#stop('ended');
  }

  /** Makes the iteration throw, because the source has failed permanently. */
  fail(reason: unknown): void {
    this.#stop({ reason });
  }

  async close(): Promise<void> {
    this.end();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  next(): Promise<Step<Value>> {
    return this.#next(this.#own);
  }

  /** Ends the feed for all readers. */
  async return(): Promise<Step<Value>> {
    this.end();
    return { done: true, value: undefined };
  }

  /** Opens a reader. @param follower - set by the parts of this library, which always begin with the current value */
  [Symbol.asyncIterator](follower?: Follower): AsyncIterableIterator<Value> {
    const cursor =
      follower === undefined && !this.#cursors.has(this.#own)
        ? this.#own
        : { ...follower, isFollower: follower !== undefined };
    this.#cursors.add(cursor);
    const reader: AsyncIterableIterator<Value> = {
      next: () => this.#next(cursor),
      return: () => this.#release(cursor),
      [Symbol.asyncIterator]: () => reader,
    };
    return reader;
  }

  #next(cursor: Cursor<Value>): Promise<Step<Value>> {
    if (this.#options.sharesPendingRead !== true) return this.#read(cursor);
    return (cursor.pending ??= this.#read(cursor).finally(() => (cursor.pending = undefined)));
  }

  async #read(cursor: Cursor<Value>): Promise<Step<Value>> {
    while (this.#state === 'open' && !cursor.isDone) {
      const value = this.#options.newest(cursor);
      if (value !== undefined) {
        this.#hasValue = true;
        const json = JSON.stringify([value, cursor.awaitsKnown && this.isKnown]);
        if (json !== cursor.json) {
          cursor.json = json;
          return { done: false, value };
        }
      }
      // A source that starts in `newest` may have ended the feed there.
      if (this.#state !== 'open') break;
      cursor.awaited = this.#nextChange ??= Promise.withResolvers<void>();
      this.#reportProgress();
      await this.#nextChange.promise;
    }
    if (typeof this.#state === 'object' && !cursor.isDone) throw this.#state.reason;
    return { done: true, value: undefined };
  }

  async #release(cursor: Cursor<Value>): Promise<Step<Value>> {
    cursor.isDone = true;
    if (cursor === this.#own) this.#own = {};
    if (this.#cursors.delete(cursor) && this.#cursors.size === 0) {
      this.isAbandoned ||= this.#state === 'open';
      this.end();
    }
    this.changed();
    return { done: true, value: undefined };
  }

  #reportProgress(): void {
    this.#nextProgress?.resolve();
    this.#nextProgress = undefined;
  }

  #stop(state: 'ended' | { readonly reason: unknown }): void {
    if (this.#state !== 'open') return;
    this.#state = state;
    this.#unwatch?.();
    this.#options.stop?.();
    this.changed();
  }
}
