/** The hash index of a replicated map. It is split into shards, so that no single rehash blocks the event loop. */
import type { Key } from '../../../core/key.ts';

const SHARDS = 256;

/**
 * Maps a 12-bit hash to a shard. The distribution is uneven on purpose: the last shard gets twice as many keys as the
 * first. A `Map` rehashes whenever its size doubles, so shards of equal size would all rehash at the same time.
 */
const shardOfHash = /* @__PURE__ */ Uint8Array.from({ length: 4096 }, (_, hash) => SHARDS * Math.log2(1 + hash / 4096));

/** How many code units at the end of a string are hashed. Keys usually differ at the end. */
const HASHED_UNITS = 8;

/** Loading yields to the event loop after this many keys, which take about a millisecond to add. */
const KEYS_PER_YIELD = 4096;

/**
 * A sharded map from key to entry. A single `Map` of a million keys would block the event loop for 0.1 s on each
 * rehash.
 */
export class KeyIndex<K extends Key, Entry extends object> {
  readonly #shards: (Map<K, Entry> | undefined)[] = new Array<undefined>(SHARDS).fill(undefined);
  /** Loaded entries that are not in a `Map` yet, by shard, flattened as key, entry, key, entry. */
  readonly #loading: ((K | Entry)[] | undefined)[] = new Array<undefined>(SHARDS).fill(undefined);

  get(key: K): Entry | undefined {
    return this.#shards[shardOf(key)]?.get(key);
  }

  set(key: K, entry: Entry): void {
    (this.#shards[shardOf(key)] ??= new Map()).set(key, entry);
  }

  /** Bulk-loads a new key into a new index. It becomes visible once {@link KeyIndex.loaded} has resolved. */
  load(key: K, entry: Entry): void {
    (this.#loading[shardOf(key)] ??= []).push(key, entry);
  }

  /** Builds the shards one at a time, so that each stays in the CPU cache. That halves the load time. */
  async loaded(yieldToLoop: () => Promise<void>): Promise<void> {
    for (const [at, entries] of this.#loading.entries()) {
      if (entries === undefined) continue;
      const shard = new Map<K, Entry>();
      for (let i = 0; i < entries.length; i += 2) {
        if (i % (2 * KEYS_PER_YIELD) === 0) await yieldToLoop();
        shard.set(entries[i] as K, entries[i + 1] as Entry);
      }
      this.#shards[at] = shard;
      this.#loading[at] = undefined;
    }
  }

  delete(key: K): void {
    this.#shards[shardOf(key)]?.delete(key);
  }
}

function shardOf(key: Key): number {
  let hash = typeof key === 'number' ? key : key.length;
  if (typeof key === 'string') {
    for (let i = Math.max(0, key.length - HASHED_UNITS); i < key.length; i++)
      hash = Math.imul(hash, 31) + key.charCodeAt(i);
  }
  return shardOfHash[Math.imul(hash, 0x9e37_79b1) >>> 20]!; // multiplicative hashing: the top bits are the best mixed
}
