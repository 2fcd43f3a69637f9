/**
 * The SIEVE eviction policy. `Entry.mark` is odd if an entry was used since the eviction sweep last passed it. The
 * sweep keeps the higher bits, which the default policy uses.
 */
import { EntryList, type Entry, type EvictionPolicy } from './entry.ts';

/** The pointer makes progress if it passes one used entry in this many evictions. */
const EVICTIONS_PER_PASS = 1000;
/** The fewest evictions without progress that restart a sweep. In a small cache, shorter runs occur by chance. */
const MIN_STALL = 1000;

/**
 * SIEVE (Zhang et al. 2024). A pointer sweeps from the oldest entry to the newest, and evicts the first entry that was
 * not used since the last sweep. A hit only sets a flag, so it is cheaper than in {@link Lru}. Entries that are read
 * only once are evicted early.
 *
 * It suits keys whose popularity lasts. If keys come and go, it can have far fewer hits than LRU, which the default
 * policy prevents. Like LRU, it has no hits when keys are read in a loop longer than the cache. Use {@link WTinyLfu}
 * for that.
 */
export class Sieve implements EvictionPolicy {
  readonly #entries = new EntryList();
  /** The entry at which the next eviction sweep starts; `undefined` means the oldest. */
  #hand: Entry | undefined;
  /**
   * Evictions without progress. The published algorithm can stay among the newest entries forever: it evicts each
   * before its second use, and never returns to the old entries.
   */
  #stall = 0;

  add(entry: Entry): void {
    this.#entries.append(entry);
  }

  touch(entry: Entry): void {
    entry.mark = 1;
  }

  remove(entry: Entry): void {
    if (entry === this.#hand) this.#hand = this.#entries.size === 1 ? undefined : this.#entries.next(entry);
    this.#entries.remove(entry);
  }

  evict(): Entry {
    if (++this.#stall > Math.max(this.#entries.size, MIN_STALL)) {
      this.#hand = undefined;
      this.#stall = 0;
    }
    let entry = this.#hand ?? this.#entries.first!;
    for (; entry.mark % 2 === 1; entry = this.#entries.next(entry)) {
      entry.mark--;
      this.#stall = Math.max(0, this.#stall - EVICTIONS_PER_PASS);
    }
    this.#hand = entry;
    this.remove(entry); // advances the hand
    return entry;
  }
}
