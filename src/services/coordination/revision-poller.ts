import type { Clock } from '../../core/clock.ts';
import { onAbort, sleepInBackground } from '../../core/waiting/index.ts';
import { outsideTrace } from '../../host/requests/traced.ts';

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

/** A notification that follows the hints of a write: no other key has changed between these revisions. */
interface Step {
  readonly from: bigint;
  readonly to: bigint;
}

interface Waiter {
  readonly matches: (hint: Hint) => boolean;
  readonly revision: bigint;
  /** The revision up to which an unbroken series of steps has shown that the waiter's keys are unchanged. */
  unchangedUntil: bigint;
  readonly resolve: () => void;
  readonly reject: (reason: unknown) => void;
}

/** How many recent hints and steps are kept for waiters that register after a hint arrived. */
const MAX_HINTS = 100;

/** How long a poll waits for notifications that its response has overtaken, as a fraction of `pollMs`. */
const GRACE_FRACTION = 0.1;

function advance(waiter: Waiter, { from, to }: Step): void {
  if (waiter.unchangedUntil === from) waiter.unchangedUntil = to;
}

/**
 * Wakes the watches of a polled engine when keys may have changed. It polls the revision once for all waiters. Hints
 * (change notifications from the engine) may be lost, and only reduce latency. A poll that finds a new revision wakes
 * each waiter that may have missed a hint.
 */
export class RevisionPoller {
  readonly #options: RevisionPollerOptions;
  readonly #waiters = new Set<Waiter>();
  #hints: Hint[] = [];
  readonly #steps: Step[] = [];
  /** The highest revision of the hints that no longer fit. */
  #forgotten = 0n;
  #hasSteppedSincePoll = false;
  #isPolling = false;

  constructor(options: RevisionPollerOptions) {
    this.#options = options;
  }

  /** Handles a change notification of the form `REVISION KEY`, or a step `FROM>TO`. Ignores other messages. */
  hint(message: string): void {
    const [, from, to] = /^(\d+)>(\d+)$/.exec(message) ?? [];
    if (from !== undefined) return this.#step({ from: BigInt(from), to: BigInt(to!) });
    const [, digits, key] = /^(\d+) (.+)$/su.exec(message) ?? [];
    if (digits === undefined || key === undefined) return;
    const hint = { key, revision: BigInt(digits) };
    const dropped = this.#hints.push(hint) > MAX_HINTS ? this.#hints.shift()!.revision : 0n;
    if (dropped > this.#forgotten) this.#forgotten = dropped;
    this.#wake((waiter) => waiter.matches(hint));
  }

  #step(step: Step): void {
    if (this.#steps.push(step) > MAX_HINTS) this.#steps.shift();
    this.#hasSteppedSincePoll = true;
    for (const waiter of this.#waiters) advance(waiter, step);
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
    const { promise: woken, resolve, reject } = Promise.withResolvers<void>();
    const waiter = { matches, revision: since, unchangedUntil: since, resolve, reject };
    if (since >= this.#forgotten) for (const step of this.#steps) advance(waiter, step);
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
    const { clock, pollMs } = this.#options;
    this.#isPolling = true;
    for (;;) {
      await sleepInBackground(clock, pollMs);
      if (this.#waiters.size === 0) break;
      try {
        await this.#wakeOutdated();
      } catch (error) {
        for (const { reject } of this.#waiters) reject(error);
      }
    }
    this.#isPolling = false;
  }

  async #wakeOutdated(): Promise<void> {
    const { clock, pollMs, readRevision } = this.#options;
    const earlier = new Set(this.#waiters);
    const revision = await readRevision();
    // A revision below that of an earlier listing means that the server has lost writes.
    this.#wake((waiter) => revision < waiter.revision && earlier.has(waiter));
    const isBehind = (waiter: Waiter): boolean => waiter.unchangedUntil < revision;
    if (this.#hasSteppedSincePoll && [...this.#waiters].some(isBehind))
      await sleepInBackground(clock, pollMs * GRACE_FRACTION);
    this.#hasSteppedSincePoll = false;
    this.#wake(isBehind);
  }

  #wake(matches: (waiter: Waiter) => boolean): void {
    for (const waiter of this.#waiters) if (matches(waiter)) waiter.resolve();
  }
}
