/**
 * Keeps tasks in the order in which they were added. The task queue's index is sorted by due time, so tasks that are
 * due in the same millisecond also get a rank.
 */
import { evictOldest } from '../../../../core/collections/evict.ts';
import { internalsOf } from '../../internals.ts';
import type { CoordinationStore } from '../../store.ts';

/** A task's position in the due-time index. */
export interface TaskPosition {
  /** The due time, in milliseconds since 1970. */
  readonly due: number;
  /** Orders the tasks of that millisecond; from 0. */
  readonly rank: number;
}

/**
 * The maximum number of tasks that one process schedules for the same millisecond. Keys are sorted only by millisecond,
 * so a worker must read all tasks of a millisecond to put them in order.
 */
export const TASKS_PER_MS = 16;

/** How far a task may be pushed past its due time, in milliseconds. */
const MAX_DELAY_MS = 10_000;

/** How many distinct milliseconds are tracked. */
const MAX_REMEMBERED = 16_384;

/** Assigns FIFO positions to tasks that are due at the same time. A full millisecond overflows into the next. */
export class PositionAllocator {
  /**
   * For each millisecond, how many consecutive positions are taken, starting at its rank 0. The count can extend into
   * later milliseconds.
   */
  readonly #takenCounts = new Map<number, number>();

  /** Returns the allocator that all queues on a store share. */
  static of(store: CoordinationStore): PositionAllocator {
    return (internalsOf(store).positions ??= new PositionAllocator());
  }

  /** Takes the first free position at or after a time. */
  take(requestedDue: number): TaskPosition {
    let [due, rank] = [requestedDue, 0];
    for (let taken = this.#takenCountAt(due); taken > rank; taken = this.#takenCountAt(due)) {
      due += Math.floor(taken / TASKS_PER_MS);
      rank = taken % TASKS_PER_MS;
    }
    if (due > requestedDue + MAX_DELAY_MS) return { due: requestedDue + MAX_DELAY_MS, rank: TASKS_PER_MS };
    this.#markTaken(requestedDue, due, rank + 1);
    return { due, rank };
  }

  /** Frees an unused position, unless a later one has been taken. */
  release(requestedDue: number, { due, rank }: TaskPosition): void {
    const isLast =
      this.#takenCountAt(due) === rank + 1 &&
      this.#takenCountAt(requestedDue) === (due - requestedDue) * TASKS_PER_MS + rank + 1;
    if (isLast) this.#markTaken(requestedDue, due, rank);
  }

  #takenCountAt(ms: number): number {
    return this.#takenCounts.get(ms) ?? 0;
  }

  /**
   * Records that all positions are taken from millisecond `from` through the first `countAtEnd` ranks of millisecond
   * `to`.
   */
  #markTaken(from: number, to: number, countAtEnd: number): void {
    this.#takenCounts.set(to, countAtEnd);
    this.#takenCounts.delete(from); // reinsert, so that it is evicted last
    this.#takenCounts.set(from, (to - from) * TASKS_PER_MS + countAtEnd);
    evictOldest(this.#takenCounts, MAX_REMEMBERED);
  }
}
