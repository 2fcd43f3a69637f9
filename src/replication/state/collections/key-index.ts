import type { Key } from '../../../base/core/key.js';

const PARTS = 256;

/**
 * The part of each hash of 12 bits. The last part gets twice as many keys as the first, and those between follow in even steps: a `Map`
 * grows whenever its size has doubled, and parts of equal size would all grow at once.
 */
const partOfHash = /* @__PURE__ */ Uint8Array.from({ length: 4096 }, (_, hash) => PARTS * Math.log2(1 + hash / 4096));

/** How many units at the end of a text count: what tells keys apart stands there. */
const HASHED_UNITS = 8;

/** So many keys are added in about a millisecond. */
const STEP_KEYS = 4096;

/** The entry of each key. One `Map` of a million keys would stop everything for 0.1 s whenever it grows. */
export class KeyIndex<K extends Key, Entry extends object> {
  readonly #parts: (Map<K, Entry> | undefined)[] = new Array<undefined>(PARTS).fill(undefined);
  /** By part, what is loaded and in no `Map` yet: each key before its entry. */
  readonly #loading: ((K | Entry)[] | undefined)[] = new Array<undefined>(PARTS).fill(undefined);

  get(key: K): Entry | undefined {
    return this.#parts[partOf(key)]?.get(key);
  }

  set(key: K, entry: Entry): void {
    (this.#parts[partOf(key)] ??= new Map()).set(key, entry);
  }

  /** As `set`, of a new key in a new index: it is found once {@link KeyIndex.loaded} has resolved. */
  load(key: K, entry: Entry): void {
    (this.#loading[partOf(key)] ??= []).push(key, entry);
  }

  /** Fills one `Map` after the other: while it grows, it stays in the cache of the processor, which halves the time. */
  async loaded(rest: () => Promise<void>): Promise<void> {
    for (const [at, entries] of this.#loading.entries()) {
      if (entries === undefined) continue;
      const part = new Map<K, Entry>();
      for (let i = 0; i < entries.length; i += 2) {
        if (i % (2 * STEP_KEYS) === 0) await rest();
        part.set(entries[i] as K, entries[i + 1] as Entry);
      }
      this.#parts[at] = part;
      this.#loading[at] = undefined;
    }
  }

  delete(key: K): void {
    this.#parts[partOf(key)]?.delete(key);
  }
}

function partOf(key: Key): number {
  let hash = typeof key === 'number' ? key : key.length;
  if (typeof key === 'string') {
    for (let i = Math.max(0, key.length - HASHED_UNITS); i < key.length; i++)
      hash = Math.imul(hash, 31) + key.charCodeAt(i);
  }
  return partOfHash[Math.imul(hash, 0x9e37_79b1) >>> 20]!; // the upper bits depend on all others
}
