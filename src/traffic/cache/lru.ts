import { EntryList, type Entry, type EvictionPolicy } from './entry.ts';

/**
 * Evicts the least recently used entry. Use it if a key is usually either read again soon, or never read again.
 * Otherwise the default policy usually has more hits.
 */
export class Lru implements EvictionPolicy {
  readonly #entries = new EntryList();

  add(entry: Entry): void {
    this.#entries.append(entry);
  }

  touch(entry: Entry): void {
    this.#entries.moveToEnd(entry);
  }

  remove(entry: Entry): void {
    this.#entries.remove(entry);
  }

  evict(): Entry {
    const entry = this.#entries.first!;
    this.#entries.remove(entry);
    return entry;
  }
}
