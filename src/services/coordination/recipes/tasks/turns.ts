import { evictOldest } from '../../../../base/collections/evict.js';
import type { CoordinationStore } from '../../store.js';

/** A task's position in the due-time index. */
export interface Turn {
  /** The due time, in milliseconds since 1970. */
  readonly due: number;
  /** Orders the tasks of that millisecond; from 0. */
  readonly rank: number;
}

/** How many tasks a process puts into one millisecond. Keys order milliseconds only, so a worker must read a whole one to sort it. */
export const TURNS_PER_MS = 16;

/** How far a task may be pushed past its due time, in milliseconds. */
const MAX_DELAY_MS = 10_000;

/** How many distinct milliseconds are tracked. */
const MAX_REMEMBERED = 16_384;

const turnsByStore = new WeakMap<CoordinationStore, Turns>();

/** Assigns FIFO positions to tasks that are due at the same time. A full millisecond overflows into the next. */
export class Turns {
  /** For each millisecond, the number of consecutive positions taken, starting at its first. */
  readonly #taken = new Map<number, number>();

  /** Returns the allocator that all queues on a store share. */
  static of(store: CoordinationStore): Turns {
    const turns = turnsByStore.get(store) ?? new Turns();
    turnsByStore.set(store, turns);
    return turns;
  }

  /** Takes the first free position at or after a time. */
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

  /** Frees an unused position, unless a later one has been taken. */
  giveBack(wanted: number, { due, rank }: Turn): void {
    const isLast = this.#at(due) === rank + 1 && this.#at(wanted) === (due - wanted) * TURNS_PER_MS + rank + 1;
    if (isLast) this.#mark(wanted, due, rank);
  }

  #at(ms: number): number {
    return this.#taken.get(ms) ?? 0;
  }

  #mark(from: number, to: number, takenThere: number): void {
    this.#taken.set(to, takenThere);
    this.#taken.delete(from); // reinsert, so that it is evicted last
    this.#taken.set(from, (to - from) * TURNS_PER_MS + takenThere);
    evictOldest(this.#taken, MAX_REMEMBERED);
  }
}
