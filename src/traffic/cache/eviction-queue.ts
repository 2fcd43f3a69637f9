import { isPromise } from '../../core/callback-results.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import { OverloadedError } from '../../core/errors.ts';
import type { Report } from '../../core/report.ts';
import { soon } from '../../core/waiting/index.ts';
import type { EvictionReason } from './options.ts';

type Eviction<Key, Value> = [value: Value, key: Key, reason: EvictionReason];

/** Options of {@link EvictionQueue}. */
interface EvictionQueueOptions<Key, Value> {
  readonly onEvict: (...eviction: Eviction<Key, Value>) => unknown;
  readonly report: Report<[key: Key]>;
  readonly clock: Clock;
  readonly isCached: (key: Key, value: Value) => boolean;
}

/** A value that a running load has as `previous`, and its postponed evictions. */
interface Hold<Key, Value> {
  readonly value: Value;
  readonly evictions: Eviction<Key, Value>[];
}

/** The microtask turns from the end of a load until the code that awaits `fetch` has run. */
const TURNS_TO_CALLER = 3;
/** Further turns for the functions that wrap `fetch`, because `soon` is only one turn on a virtual clock. */
const TURNS_TO_WRAPPERS = 16;
/** Ends the loop of an `onEvict` that puts each value back into a full cache. Chains of deletes end by themselves. */
const MAX_CHAINED = 100_000;

/**
 * Holds the values that left a cache, so that `onEvict` never sees a half-finished change, and never releases a value
 * that a load still uses or is about to return.
 */
export class EvictionQueue<Key, Value> {
  readonly #options: EvictionQueueOptions<Key, Value>;
  readonly #queue: Eviction<Key, Value>[] = [];
  /** At most one hold for each running load. */
  readonly #holds = new Map<Key, Hold<Key, Value>[]>();
  /** The results of loads whose callers have not run yet. */
  readonly #undelivered = new Set<Value | undefined>();
  /** Where `add` puts a value: the queue, or a separate list during `deliver`. */
  #target = this.#queue;
  #isFlushing = false;
  /** How many values the writes of `onEvict` have displaced during this flush. */
  #chained = 0;

  constructor(options: EvictionQueueOptions<Key, Value>) {
    this.#options = options;
  }

  add(value: Value | undefined, key: Key, reason: EvictionReason): void {
    if (value === undefined) return;
    const hold = this.#holds.get(key)?.find((held) => held.value === value);
    if (this.#isFlushing && reason !== 'delete' && ++this.#chained > MAX_CHAINED)
      this.#options.report(new OverloadedError('the number of evictions that onEvict itself causes', MAX_CHAINED), key);
    else (hold?.evictions ?? this.#target).push([value, key, reason]);
  }

  /** Keeps a value from `onEvict` until the returned function is called, and the callers of its load have run. */
  hold(key: Key, value: Value): Cancel {
    const hold: Hold<Key, Value> = { value, evictions: [] };
    this.#holds.set(key, [...(this.#holds.get(key) ?? []), hold]);
    return () => {
      const others = this.#holds.get(key)?.filter((held) => held !== hold) ?? [];
      if (others.length === 0) this.#holds.delete(key);
      else this.#holds.set(key, others);
      if (hold.evictions.length > 0) void this.#releaseLater(hold.evictions.splice(0), true);
    };
  }

  /** Runs `change`, which stores or discards a load's result. Its evictions wait until the load's callers have run. */
  deliver(result: Value | undefined, change: () => void): void {
    const evictions: Eviction<Key, Value>[] = [];
    this.#undelivered.add(result);
    this.#target = evictions;
    try {
      change();
    } finally {
      this.#target = this.#queue;
      const isAwaited = evictions.some(([value]) => this.#undelivered.has(value));
      void this.#releaseLater(evictions, isAwaited, () => this.#undelivered.delete(result));
    }
  }

  /**
   * @param isAwaited - whether a caller may be waiting for one of these values. Only then does the release wait for the
   * event loop, because a loop of loads that never yields would otherwise release nothing.
   */
  async #releaseLater(evictions: Eviction<Key, Value>[], isAwaited: boolean, onDelivered?: () => void): Promise<void> {
    const { clock, isCached } = this.#options;
    for (let turn = 0; turn < TURNS_TO_CALLER; turn++) await Promise.resolve();
    onDelivered?.();
    if (isAwaited) {
      for (let turn = 0; turn < TURNS_TO_WRAPPERS; turn++) await Promise.resolve();
      await new Promise<void>((resolve) => soon(clock, resolve));
    }
    for (const [value, key, reason] of evictions) if (!isCached(key, value)) this.add(value, key, reason);
    this.flush();
  }

  /** Calls `onEvict` for each value. If it removes more values, the same loop handles them, so calls never nest. */
  flush(): void {
    if (this.#isFlushing || this.#queue.length === 0) return;
    const { onEvict, report } = this.#options;
    this.#isFlushing = true;
    for (const [value, key, reason] of this.#queue) {
      try {
        const result = onEvict(value, key, reason);
        if (isPromise(result)) result.then(null, (error: unknown) => report(error, key));
      } catch (error) {
        report(error, key);
      }
    }
    this.#queue.length = this.#chained = 0;
    this.#isFlushing = false;
  }
}
