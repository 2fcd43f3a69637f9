import { Entry } from './entry.js';

/** Entries in an order, the oldest first. An entry is in one list at a time. Every call takes O(1). */
export class EntryList {
  /** Stands between the last and the first. */
  readonly #end = new Entry();
  size = 0;

  /** The first one; `undefined` when there is none. */
  get first(): Entry | undefined {
    return this.size === 0 ? undefined : this.#end.after;
  }

  /** The one after this one, and after the last one the first. */
  next(entry: Entry): Entry {
    const { after } = entry;
    return after === this.#end ? after.after : after;
  }

  /** Puts an entry last that is in no list. */
  append(entry: Entry): void {
    linkBefore(this.#end, entry);
    this.size++;
  }

  /** Takes an entry of this list out. */
  remove(entry: Entry): void {
    unlink(entry);
    entry.before = entry.after = entry; // else what is gone would keep others in memory
    this.size--;
  }

  /** Puts an entry of this list last. */
  moveToEnd(entry: Entry): void {
    if (entry.after === this.#end) return;
    unlink(entry);
    linkBefore(this.#end, entry);
  }
}

function linkBefore(next: Entry, entry: Entry): void {
  const { before } = next;
  entry.before = before;
  entry.after = next;
  before.after = next.before = entry;
}

function unlink({ before, after }: Entry): void {
  before.after = after;
  after.before = before;
}
