import type { Reminder, TaskTable } from './table.js';
import { TURNS_PER_MS } from './turns.js';

/** How many reminders are read at most, besides those that a worker has room for and the rest of a millisecond. */
const MAX_AHEAD = 256;

/** How many reminders of one millisecond are read to sort them: those of a few processes. */
const MAX_SORTED = 4 * TURNS_PER_MS;

/** How many reminders that start no task are handed out at once. */
const MAX_LOOKS = 32;

/**
 * The reminders that a worker has read and whose time has come, in their order. Some engines take a request for each entry of a listing, so
 * it reads about as many as it has used: a task costs the same whatever stands behind it.
 */
export class Agenda {
  readonly #table: TaskTable;
  #due: Reminder[] = [];
  /** How many were handed out since the last reading. */
  #used = 0;
  /** The keys of those that led to nothing since then. */
  #missed = new Set<string>();
  /** The keys of those that were looked after since then, and before. */
  #tended = new Set<string>();
  #tendedBefore = new Set<string>();
  /** The earliest time that the bell has named since then. */
  #rung = Infinity;

  constructor(table: TaskTable) {
    this.#table = table;
  }

  /** Whether it must be read before the next {@link Agenda.take}. */
  get isSpent(): boolean {
    return this.#due.length === 0 || this.#rung < this.#due.at(-1)!.due;
  }

  /**
   * Reads the beginning of the timetable.
   *
   * @param free - how many tasks can begin
   * @returns how long it is until the first reminder is due, in milliseconds; 0 if it is
   */
  async read(free: number, signal: AbortSignal): Promise<number> {
    this.#rung = Infinity;
    const listed = await this.#list(Math.min(2 * this.#used, MAX_AHEAD) + free + 1, signal);
    const now = this.#table.now();
    // A start that is still there was not cleared by the worker that has its task.
    const lookAgain = (one: Reminder): Reminder => (this.#missed.has(one.key) ? { ...one, isStart: false } : one);
    this.#due = listed.filter(({ due }) => due <= now).map(lookAgain);
    this.#missed = new Set();
    [this.#tendedBefore, this.#tended] = [this.#tended, new Set()];
    this.#used = 0;
    return Math.max((listed[0]?.due ?? Infinity) - now, 0);
  }

  /** Whole milliseconds, if they are due: a part of one may lack its first task. */
  async #list(limit: number, signal: AbortSignal): Promise<readonly Reminder[]> {
    const listed = await this.#table.reminders(limit, signal);
    const last = listed[limit - 1]?.due ?? Infinity;
    if (last > this.#table.now()) return listed;
    const whole = listed.filter(({ due }) => due < last);
    if (whole.length > 0) return whole;
    return limit > MAX_SORTED ? listed : this.#list(limit + TURNS_PER_MS, signal);
  }

  /** Hands out the next reminders, with at most `free` starts among them. */
  take(free: number): readonly Reminder[] {
    let [starts, looks] = [0, 0];
    for (const { isStart } of this.#due) {
      if (starts === free || looks === MAX_LOOKS) break;
      if (isStart) starts++;
      else looks++;
    }
    this.#used += starts + looks;
    return this.#due.splice(0, starts + looks);
  }

  /** Notes that a reminder led to nothing. */
  miss({ key }: Reminder): void {
    this.#missed.add(key);
  }

  /** Notes that a reminder was looked after. Says whether that is progress: one whose task changes all the time comes back. */
  tend({ key }: Reminder): boolean {
    this.#tended.add(key);
    return !this.#tendedBefore.has(key);
  }

  /** Notes that a task was added for a time: it may come before those that were read. */
  rung(due: number): void {
    this.#rung = Math.min(this.#rung, due);
  }

  /** Forgets what was read. */
  drop(): void {
    this.#due = [];
  }
}
