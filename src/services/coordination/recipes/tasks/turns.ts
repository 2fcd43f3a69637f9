import { evictOldest } from '../../../../base/collections/evict.js';
import type { CoordinationStore } from '../../store.js';

/** Where a task stands in the timetable. */
export interface Turn {
  /** In milliseconds since 1970. */
  readonly due: number;
  /** Orders the tasks of that millisecond; from 0. */
  readonly rank: number;
}

/** How many tasks a process puts into one millisecond. Keys order milliseconds only, so a worker must read a whole one to sort it. */
export const TURNS_PER_MS = 16;

/** How much later than its time a task may be put, in milliseconds. */
const MAX_DELAY_MS = 10_000;

/** How many milliseconds are remembered. */
const MAX_REMEMBERED = 16_384;

const turnsByStore = new WeakMap<CoordinationStore, Turns>();

/** Gives tasks that are due at the same time their turns, in the order of asking. A full millisecond overflows into the next. */
export class Turns {
  /** By millisecond: how many turns in a row are taken from its first one on. */
  readonly #taken = new Map<number, number>();

  /** The turns of all queues on a store. */
  static of(store: CoordinationStore): Turns {
    const turns = turnsByStore.get(store) ?? new Turns();
    turnsByStore.set(store, turns);
    return turns;
  }

  /** The first free turn at a time or after it. */
  take(wanted: number): Turn {
    let [due, rank] = [wanted, 0];
    for (let taken = this.#at(due); taken > rank; taken = this.#at(due)) {
      due += Math.floor(taken / TURNS_PER_MS);
      rank = taken % TURNS_PER_MS;
    }
    if (due > wanted + MAX_DELAY_MS) return { due: wanted + MAX_DELAY_MS, rank: TURNS_PER_MS };
    this.#mark(wanted, due, rank + 1);
    return { due, rank };
  }

  /** Frees a turn that was not used, unless a later one is taken. */
  giveBack(wanted: number, { due, rank }: Turn): void {
    const isLast = this.#at(due) === rank + 1 && this.#at(wanted) === (due - wanted) * TURNS_PER_MS + rank + 1;
    if (isLast) this.#mark(wanted, due, rank);
  }

  #at(ms: number): number {
    return this.#taken.get(ms) ?? 0;
  }

  #mark(from: number, to: number, takenThere: number): void {
    this.#taken.set(to, takenThere);
    this.#taken.delete(from); // to be forgotten last
    this.#taken.set(from, (to - from) * TURNS_PER_MS + takenThere);
    evictOldest(this.#taken, MAX_REMEMBERED);
  }
}
