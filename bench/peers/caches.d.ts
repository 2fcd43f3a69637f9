declare module 'lru-cache' {
  /** The subset of the API that the benchmarks use. */
  export class LRUCache<Key, Value> {
    constructor(options: { readonly max: number; readonly ttl?: number });
    get(key: Key): Value | undefined;
    set(key: Key, value: Value): this;
  }
}
