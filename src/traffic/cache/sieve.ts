import { EntryList, type Entry, type EvictionPolicy } from './entry.js';

const [UNUSED, USED] = [0, 1];

/**
 * SIEVE (Zhang et al. 2024), the default: keeps what was used since a hand last passed it. The hand goes from the oldest entry to
 * the newest and on from there. A hit only sets a mark, so it costs less than one of {@link Lru}, and what is read once goes early.
 *
 * Not for keys that are read in a loop longer than the cache: it then has no hits, as LRU. {@link WTinyLfu} has.
 */
export class Sieve implements EvictionPolicy {
  readonly #entries = new EntryList();
  /** Where the next search begins; `undefined` is at the oldest one. */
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
    this.remove(entry); // moves the hand on
    return entry;
  }
}
