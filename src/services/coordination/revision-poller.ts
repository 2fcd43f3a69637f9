import type { Clock } from '../../base/core/clock.js';
import { deferred, onAbort, sleepInBackground } from '../../base/waiting/index.js';
import { outsideTrace } from '../../io/requests/traced.js';

/** Options of {@link RevisionPoller}. */
export interface RevisionPollerOptions {
  readonly clock: Clock;
  /** The polling interval, in milliseconds. */
  readonly pollMs: number;
  /** Asks the engine for the revision of the last change. */
  readonly readRevision: () => Promise<bigint>;
}

/** A best-effort notification that a key changed at a revision. */
interface Hint {
  readonly key: string;
  readonly revision: bigint;
}

interface Waiter {
  readonly matches: (hint: Hint) => boolean;
  readonly revision: bigint;
  readonly resolve: () => void;
  readonly reject: (reason: unknown) => void;
}

/** How many recent hints are kept for waiters that register after a hint arrived. */
const MAX_HINTS = 100;

/**
 * Wakes the watches of a polled engine when keys may have changed. It polls the revision once for all waiters. Hints
 * (change notifications from the engine) may be lost, and only reduce latency.
 */
export class RevisionPoller {
  readonly #options: RevisionPollerOptions;
  readonly #waiters = new Set<Waiter>();
  #hints: Hint[] = [];
  #isPolling = false;

  constructor(options: RevisionPollerOptions) {
    this.#options = options;
  }

  /** Handles a change notification of the form `REVISION KEY`. Ignores other messages. */
  hint(message: string): void {
    const [, digits, key] = /^(\d+) (.+)$/su.exec(message) ?? [];
    if (digits === undefined || key === undefined) return;
    const hint = { key, revision: BigInt(digits) };
    this.#hints = [...this.#hints.slice(1 - MAX_HINTS), hint];
    this.#wake((waiter) => waiter.matches(hint));
  }

  /**
   * Resolves when keys under a prefix may have changed since a revision, or when the signal aborts. Rejects when a poll
   * fails.
   *
   * @param isExactKey - whether to match only this key instead of all keys with the prefix
   */
  async changed(prefix: string, since: bigint, signal: AbortSignal, isExactKey = false): Promise<void> {
    const matches = ({ key, revision }: Hint): boolean =>
      revision > since && (isExactKey ? key === prefix : key.startsWith(prefix));
    if (this.#hints.some(matches)) await this.#dropFalseHints();
    if (this.#hints.some(matches) || signal.aborted) return;
    const { promise: woken, resolve, reject } = deferred();
    const waiter = { matches, revision: since, resolve, reject };
    const unwatch = onAbort(signal, waiter.resolve);
    this.#waiters.add(waiter);
    if (!this.#isPolling) void outsideTrace(() => this.#poll());
    try {
      await woken;
    } finally {
      unwatch();
      this.#waiters.delete(waiter);
    }
  }

  /**
   * Drops hints that are ahead of the engine's revision. No listing would catch up with them, so watches would relist
   * in a busy loop. They come from another database on the same server, or from before a data loss.
   */
  async #dropFalseHints(): Promise<void> {
    const earlier = new Set(this.#hints);
    const latest = await this.#options.readRevision();
    this.#hints = this.#hints.filter((hint) => hint.revision <= latest || !earlier.has(hint));
  }

  async #poll(): Promise<void> {
    const { clock, pollMs, readRevision } = this.#options;
    this.#isPolling = true;
    for (;;) {
      await sleepInBackground(clock, pollMs);
      if (this.#waiters.size === 0) break;
      try {
        const revision = await readRevision();
        this.#wake((waiter) => revision !== waiter.revision); // a lower revision means that the server has lost writes
      } catch (error) {
        for (const { reject } of this.#waiters) reject(error);
      }
    }
    this.#isPolling = false;
  }

  #wake(matches: (waiter: Waiter) => boolean): void {
    for (const waiter of this.#waiters) if (matches(waiter)) waiter.resolve();
  }
}
