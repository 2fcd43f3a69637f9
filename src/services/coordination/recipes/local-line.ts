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

/** The local queues, by store and then by lock prefix. A queue is removed once it has no calls. */
const lines = new WeakMap<object, Map<string, LocalLine>>();

/**
 * Queues the calls of one process that wait for the same lock. Only the first has a key in the store, so that
 * connections, keys and requests do not grow with the number of calls. The next call creates its key once the first has
 * acquired the lock or given up.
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

  /** Returns the queue for a lock, creating it if needed. The caller must enter it immediately. */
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

  /**
   * Records the outcome of the first call's request on all waiters, so that their timeout errors can mention an outage.
   */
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
      if (!this.#waiters.delete(waiter)) this.#admitted--; // it was admitted just as it was aborted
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
