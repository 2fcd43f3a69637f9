import type { Clock } from '../../base/core/clock.js';
import { deferred, onAbort, pauseInBackground } from '../../base/waiting/index.js';

/** What a {@link Lookout} is made with. */
export interface LookoutOptions {
  readonly clock: Clock;
  /** The pause between two looks, in milliseconds. */
  readonly pollMs: number;
  /** Asks the engine for the revision of the last change. */
  readonly look: () => Promise<bigint>;
}

interface Hint {
  readonly key: string;
  readonly revision: bigint;
}

interface Waiter {
  readonly isMeant: (hint: Hint) => boolean;
  readonly revision: bigint;
  readonly resolve: () => void;
  readonly reject: (reason: unknown) => void;
}

/** How many hints are remembered, for those who begin to wait after they came. */
const MOST_HINTS = 100;

/**
 * Tells watches on an engine that is polled when to look. Hints of the engine, which may be lost, only make it quicker: it asks regularly
 * for the revision, once for all who wait.
 */
export class Lookout {
  readonly #options: LookoutOptions;
  readonly #waiters = new Set<Waiter>();
  #hints: Hint[] = [];
  #isPolling = false;

  constructor(options: LookoutOptions) {
    this.#options = options;
  }

  /** Takes a message of the engine that a key has changed: a revision, a space and the key. Others are not for us. */
  hint(message: string): void {
    const [, digits, key] = /^(\d+) (.+)$/su.exec(message) ?? [];
    if (digits === undefined || key === undefined) return;
    const hint = { key, revision: BigInt(digits) };
    this.#hints = [...this.#hints.slice(1 - MOST_HINTS), hint];
    this.#wake((waiter) => waiter.isMeant(hint));
  }

  /**
   * Resolves when keys under a prefix may have changed since a revision, or when the signal aborts. Rejects when a look fails.
   *
   * @param isWhole - whether the prefix is a whole key, and longer ones do not matter
   */
  async changed(prefix: string, since: bigint, signal: AbortSignal, isWhole = false): Promise<void> {
    const isMeant = ({ key, revision }: Hint): boolean =>
      revision > since && (isWhole ? key === prefix : key.startsWith(prefix));
    if (this.#hints.some(isMeant)) await this.#dropFalseHints();
    if (this.#hints.some(isMeant) || signal.aborted) return;
    const { promise: woken, resolve, reject } = deferred();
    const waiter = { isMeant, revision: since, resolve, reject };
    const unwatch = onAbort(signal, waiter.resolve);
    this.#waiters.add(waiter);
    if (!this.#isPolling) void this.#poll();
    try {
      await woken;
    } finally {
      unwatch();
      this.#waiters.delete(waiter);
    }
  }

  /**
   * Forgets hints that are ahead of the engine: no listing would catch up with them, so watches would list without a pause. They come from
   * another database of the same server, or from before it lost data.
   */
  async #dropFalseHints(): Promise<void> {
    const earlier = new Set(this.#hints);
    const latest = await this.#options.look();
    this.#hints = this.#hints.filter((hint) => hint.revision <= latest || !earlier.has(hint));
  }

  async #poll(): Promise<void> {
    const { clock, pollMs, look } = this.#options;
    this.#isPolling = true;
    for (;;) {
      await pauseInBackground(clock, pollMs);
      if (this.#waiters.size === 0) break;
      try {
        const revision = await look();
        this.#wake((waiter) => revision !== waiter.revision); // lower ones come from servers that have lost writes
      } catch (error) {
        for (const { reject } of this.#waiters) reject(error);
      }
    }
    this.#isPolling = false;
  }

  #wake(isMeant: (waiter: Waiter) => boolean): void {
    for (const waiter of this.#waiters) if (isMeant(waiter)) waiter.resolve();
  }
}
