import { evictOldest } from '../../../base/collections/evict.js';

/** As many as one worker may run at once. */
const MAX_ENTRIES = 10_000;

/** A map for values that only save work. It forgets the entry that was set longest ago. */
export class Recent<Value> extends Map<string, Value> {
  override set(key: string, value: Value): this {
    this.delete(key);
    evictOldest(this, MAX_ENTRIES - 1);
    return super.set(key, value);
  }
}
