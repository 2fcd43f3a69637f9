/**
 * The SIEVE eviction policy. `Entry.mark` records whether an entry was used since the eviction sweep last passed it.
 */
import { EntryList, type Entry, type EvictionPolicy } from './entry.js';

const [UNUSED, USED] = [0, 1];

/**
 * SIEVE (Zhang et al. 2024), the default eviction policy. A pointer sweeps from the oldest entry to the newest, and
 * evicts the first entry that was not used since the last sweep. A hit only sets a flag, so it is cheaper than in
 * {@link Lru}. Entries that are read only once are evicted early.
 *
 * Like LRU, it has no hits when keys are read in a loop longer than the cache. Use {@link WTinyLfu} for that.
 */
export class Sieve implements EvictionPolicy {
  readonly #entries = new EntryList();
  /** The entry at which the next eviction sweep starts; `undefined` means the oldest. */
  #hand: Entry | undefined;

  add(entry: Entry): void {
    this.#entries.append(entry);
  }

  touch(entry: Entry): void {
    entry.mark = USED;
  }

  remove(entry: Entry): void {
    if (entry === this.#hand) this.#hand = this.#entries.size === 1 ? undefined : this.#entries.next(entry);
    this.#entries.remove(entry);
  }

  evict(): Entry {
    let entry = this.#hand ?? this.#entries.first!;
    for (; entry.mark === USED; entry = this.#entries.next(entry)) entry.mark = UNUSED;
    this.#hand = entry;
    this.remove(entry); // advances the hand
    return entry;
  }
}
