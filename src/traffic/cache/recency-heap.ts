import type { Entry } from './entry.ts';

/**
 * Finds the least recently used entry, while a use only has to raise `Entry.mark` above all others. It is a 4-ary
 * min-heap that orders each entry by an earlier mark, and corrects that when the entry reaches the top. `Entry.hash`
 * holds an entry's index, so an entry is in at most one heap.
 */
export class RecencyHeap {
  readonly #entries: Entry[] = [];
  /** For each index, the entry's `mark` when it was last positioned. */
  readonly #ranks: number[] = [];

  get size(): number {
    return this.#entries.length;
  }

  /** Returns the least recently used entry. The heap must not be empty. */
  oldest(): Entry {
    for (;;) {
      const top = this.#entries[0]!;
      if (top.mark <= this.#ranks[0]!) return top;
      this.#position(top, top.mark, 0);
    }
  }

  add(entry: Entry): void {
    this.#position(entry, entry.mark, this.size);
  }

  remove(entry: Entry): void {
    const last = this.#entries.pop()!;
    const rank = this.#ranks.pop()!;
    if (last !== entry) this.#position(last, rank, entry.hash);
  }

  /** Puts `successor`, which has the same `mark`, in the place of `entry`. */
  replace(entry: Entry, successor: Entry): void {
    this.#put(successor, this.#ranks[entry.hash]!, entry.hash);
  }

  /** Fills the gap at `index`, moving it up or down until the rank fits. */
  #position(entry: Entry, rank: number, index: number): void {
    const entries = this.#entries;
    const ranks = this.#ranks;
    let gap = index;
    for (let parent = (gap - 1) >> 2; gap > 0 && ranks[parent]! > rank; parent = (gap - 1) >> 2) {
      this.#put(entries[parent]!, ranks[parent]!, gap);
      gap = parent;
    }
    for (let first = 4 * gap + 1; first < ranks.length; first = 4 * gap + 1) {
      const end = Math.min(first + 4, ranks.length);
      let child = first;
      for (let other = first + 1; other < end; other++) if (ranks[other]! < ranks[child]!) child = other;
      if (ranks[child]! >= rank) break;
      this.#put(entries[child]!, ranks[child]!, gap);
      gap = child;
    }
    this.#put(entry, rank, gap);
  }

  #put(entry: Entry, rank: number, index: number): void {
    this.#entries[index] = entry;
    this.#ranks[index] = rank;
    entry.hash = index;
  }
}
