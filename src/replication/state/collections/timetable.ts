/**
 * The index from which a replicated state finds the map entries that have expired, and the scheduled calls that are
 * due.
 */
import type { StateKey } from './keys.ts';
import { KeyOrderedMap } from './ordered-map.ts';
import { SCHEDULE } from './schedule.ts';
import { SortedPages } from './sorted-pages.ts';

/** When an entry expires, the number of the command that set the expiry, and a counter within that command. */
export type ExpirySlot = readonly [time: number, command: number, count: number];

/** Identifies a map entry by its collection and key. */
export type EntryRef = readonly [name: string, kind: string, key: StateKey];

/**
 * All entries that expire and all scheduled calls, in time order. Two indexes are derived from them, and are not stored
 * in snapshots: the scheduled calls alone, and each map's expiry counts.
 */
export class Timetable extends KeyOrderedMap<ExpirySlot, EntryRef> {
  readonly #calls = new SortedPages<ExpirySlot, true>();
  /** The expiry counts of each map, by its kind and name. */
  readonly #counts = new Map<string, TimeCounts>();

  /** The slot of the earliest scheduled call. */
  get firstCall(): ExpirySlot | undefined {
    return this.#calls.firstKey;
  }

  /** How many entries of a map expire at each time. */
  countsOf(name: string, kind: string): TimeCounts {
    const id = `${kind} ${name}`;
    let counts = this.#counts.get(id);
    if (counts === undefined) this.#counts.set(id, (counts = new TimeCounts()));
    return counts;
  }

  /** Sets or clears a slot, and updates both indexes. `entry` identifies the map entry that expires in the slot. */
  protected override write(slot: ExpirySlot, entry: EntryRef | undefined): EntryRef | undefined {
    const before = super.write(slot, entry);
    if (before !== undefined) this.#index(slot, before, -1);
    if (entry !== undefined) this.#index(slot, entry, 1);
    return before;
  }

  #index(slot: ExpirySlot, [name, kind]: EntryRef, change: 1 | -1): void {
    if (kind !== SCHEDULE) this.countsOf(name, kind).add(slot[0], change);
    else if (change > 0) this.#calls.set(slot, true);
    else this.#calls.delete(slot);
  }
}

/**
 * A histogram of expiry times with prefix sums. The last prefix sum is cached, so the next query only reads the times
 * between the two cutoffs.
 */
class TimeCounts {
  readonly #counts = new SortedPages<number, number>();
  #summedTo = 0;
  #sum = 0;

  add(time: number, change: number): void {
    const count = (this.#counts.get(time) ?? 0) + change;
    if (count === 0) this.#counts.delete(time);
    else this.#counts.set(time, count);
    if (time < this.#summedTo) this.#sum += change;
  }

  sumBefore(time: number): number {
    const sign = Math.sign(time - this.#summedTo);
    const between = { from: Math.min(time, this.#summedTo), to: Math.max(time, this.#summedTo) };
    for (const [, count] of this.#counts.entries(between)) this.#sum += sign * count;
    this.#summedTo = time;
    return this.#sum;
  }
}
