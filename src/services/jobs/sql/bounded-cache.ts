import { evictOldest } from '../../../core/collections/evict.ts';

/** Equals the maximum `concurrency` of a worker, so that the cache can hold an entry for each running job. */
const MAX_ENTRIES = 10_000;

/** A bounded cache that evicts the least recently written entry. */
export class BoundedCache<Value> extends Map<string, Value> {
  override set(key: string, value: Value): this {
    this.delete(key);
    evictOldest(this, MAX_ENTRIES - 1);
    return super.set(key, value);
  }
}
