import { isPromise } from '../../base/core/callback-results.js';
import { OverloadedError } from '../../base/core/errors.js';
import type { Report } from '../../base/core/report.js';
import type { EvictionReason } from './options.js';

type OnEvict<Key, Value> = (value: Value, key: Key, reason: EvictionReason) => unknown;

/** Ends the loop of an `onEvict` that puts each value back into a full cache. Chains of deletes end by themselves. */
const MAX_CHAINED = 100_000;

/** Holds the values that left a cache during one call, so that `onEvict` never sees a half-finished change. */
export class EvictionQueue<Key, Value> {
  readonly #onEvict: OnEvict<Key, Value>;
  readonly #report: Report<[key: Key]>;
  readonly #queue: Parameters<OnEvict<Key, Value>>[] = [];
  #isFlushing = false;
  /** How many values the writes of `onEvict` have displaced during this flush. */
  #chained = 0;

  constructor(onEvict: OnEvict<Key, Value>, report: Report<[key: Key]>) {
    this.#onEvict = onEvict;
    this.#report = report;
  }

  add(value: Value | undefined, key: Key, reason: EvictionReason): void {
    if (value === undefined) return;
    if (this.#isFlushing && reason !== 'delete' && ++this.#chained > MAX_CHAINED)
      this.#report(new OverloadedError('the number of evictions that onEvict itself causes', MAX_CHAINED), key);
    else this.#queue.push([value, key, reason]);
  }

  /** Calls `onEvict` for each value. If it removes more values, the same loop handles them, so calls never nest. */
  flush(): void {
    if (this.#isFlushing || this.#queue.length === 0) return;
    this.#isFlushing = true;
    for (const [value, key, reason] of this.#queue) {
      try {
        const result = this.#onEvict(value, key, reason);
        if (isPromise(result)) result.then(null, (error: unknown) => this.#report(error, key));
      } catch (error) {
        this.#report(error, key);
      }
    }
    this.#queue.length = this.#chained = 0;
    this.#isFlushing = false;
  }
}
