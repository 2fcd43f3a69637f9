import { LinkedMap } from '../../../base/collections/linked-map.js';
import { OverloadedError } from '../../../base/core/errors.js';
import { deferred, noteError, unlessAborted } from '../../../base/waiting/index.js';

/** How many calls of a process may wait for one lock. */
export const MOST_WAITERS = 100_000;

/** How many readers of a process may wait at the engine together. One at a time would make reading as slow as writing. */
const MOST_SHARED = 16;

interface Waiter {
  readonly isShared: boolean;
  readonly signal: AbortSignal;
  readonly admit: () => void;
}

/** By store, then by the prefix of the queue. A line is here only while it has calls. */
const lines = new WeakMap<object, Map<string, LocalLine>>();

/**
 * The calls of one process that wait for one lock. Only the first has a place at the engine, so that connections, keys and requests do
 * not grow with their number. The next one takes a place when the first has got the lock, or has given up.
 */
export class LocalLine {
  readonly #prefix: string;
  readonly #all: Map<string, LocalLine>;
  readonly #waiters = new LinkedMap<Waiter, Waiter>();
  #admitted = 0;
  #areShared = false;
  #hasNoted = false;

  private constructor(prefix: string, all: Map<string, LocalLine>) {
    this.#prefix = prefix;
    this.#all = all;
  }

  /** The line of a queue, for a call that enters it at once. */
  static of(store: object, prefix: string): LocalLine {
    let all = lines.get(store);
    if (all === undefined) lines.set(store, (all = new Map<string, LocalLine>()));
    let line = all.get(prefix);
    if (line === undefined) all.set(prefix, (line = new LocalLine(prefix, all)));
    return line;
  }

  /** Runs `wait` when it is the turn of this call. @throws OverloadedError; the reason of the signal */
  async enter<Result>(isShared: boolean, signal: AbortSignal, wait: () => Promise<Result>): Promise<Result> {
    if (this.#waiters.size === 0 && this.#hasRoom(isShared)) this.#count(isShared);
    else await this.#untilAdmitted(isShared, signal);
    try {
      return await wait();
    } finally {
      this.#admitted--;
      this.#admit();
    }
  }

  /** Passes on how a request of the first call has ended, so that the timeouts of the others can name an outage. */
  note(error?: unknown): void {
    if (error === undefined && !this.#hasNoted) return;
    this.#hasNoted = error !== undefined;
    for (const { signal } of this.#waiters.values()) noteError(signal, error);
  }

  async #untilAdmitted(isShared: boolean, signal: AbortSignal): Promise<void> {
    if (this.#waiters.size >= MOST_WAITERS) throw new OverloadedError(`the queue for ${this.#prefix}`, MOST_WAITERS);
    const { promise, resolve } = deferred();
    const waiter = { isShared, signal, admit: resolve };
    this.#waiters.set(waiter, waiter);
    try {
      await unlessAborted(promise, signal);
    } catch (error) {
      if (!this.#waiters.delete(waiter)) this.#admitted--; // it was admitted in the same moment
      this.#admit();
      throw error;
    }
  }

  #hasRoom(isShared: boolean): boolean {
    return this.#admitted === 0 || (isShared && this.#areShared && this.#admitted < MOST_SHARED);
  }

  #count(isShared: boolean): void {
    this.#admitted++;
    this.#areShared = isShared;
  }

  #admit(): void {
    for (
      let next = this.#waiters.first;
      next !== undefined && this.#hasRoom(next.isShared);
      next = this.#waiters.first
    ) {
      this.#waiters.delete(next);
      this.#count(next.isShared);
      next.admit();
    }
    if (this.#admitted === 0) this.#all.delete(this.#prefix);
  }
}
