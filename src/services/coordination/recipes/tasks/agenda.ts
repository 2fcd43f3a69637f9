import type { Reminder, TaskTable } from './table.js';
import { TURNS_PER_MS } from './turns.js';

/** The read-ahead limit, in addition to one reminder per free slot and the rest of the last millisecond. */
const MAX_AHEAD = 256;

/** The most reminders of one millisecond that are read for sorting: enough for a few concurrent producers. */
const MAX_SORTED = 4 * TURNS_PER_MS;

/** The most maintenance reminders (those that start no task) in one batch. */
const MAX_LOOKS = 32;

/**
 * A worker's ordered buffer of due reminders. Some engines need a request per listed entry, so the read-ahead follows
 * recent consumption. That keeps the cost per task independent of the backlog.
 */
export class Agenda {
  readonly #table: TaskTable;
  #due: Reminder[] = [];
  /** How many reminders were taken since the last read. */
  #used = 0;
  /** The keys of reminders that yielded no work since the last read. */
  #missed = new Set<string>();
  /** The keys of the maintenance reminders handled since the last read, and in the round before. */
  #tended = new Set<string>();
  #tendedBefore = new Set<string>();
  /** The earliest due time that a wake-up has announced since the last read. */
  #rung = Infinity;

  constructor(table: TaskTable) {
    this.#table = table;
  }

  /** Whether the buffer must be refilled before the next {@link ReminderBuffer.take}. */
  get isSpent(): boolean {
    return this.#due.length === 0 || this.#rung < this.#due.at(-1)!.due;
  }

  /**
   * Refills the buffer with the earliest reminders.
   *
   * @param free - the number of free task slots
   * @returns the time until the first reminder is due, in milliseconds, or 0 if it is due now
   */
  async read(free: number, signal: AbortSignal): Promise<number> {
    this.#rung = Infinity;
    const listed = await this.#list(Math.min(2 * this.#used, MAX_AHEAD) + free + 1, signal);
    const now = this.#table.now();
    // A missed start reminder that still exists was not deleted by the worker that claimed its task. Treat it as
    // maintenance.
    const lookAgain = (one: Reminder): Reminder => (this.#missed.has(one.key) ? { ...one, isStart: false } : one);
    this.#due = listed.filter(({ due }) => due <= now).map(lookAgain);
    this.#missed = new Set();
    [this.#tendedBefore, this.#tended] = [this.#tended, new Set()];
    this.#used = 0;
    return Math.max((listed[0]?.due ?? Infinity) - now, 0);
  }

  /** Lists reminders, cutting due ones off at a millisecond boundary: a partial millisecond may lack its first task. */
  async #list(limit: number, signal: AbortSignal): Promise<readonly Reminder[]> {
    const listed = await this.#table.reminders(limit, signal);
    const last = listed[limit - 1]?.due ?? Infinity;
    if (last > this.#table.now()) return listed;
    const whole = listed.filter(({ due }) => due < last);
    if (whole.length > 0) return whole;
    return limit > MAX_SORTED ? listed : this.#list(limit + TURNS_PER_MS, signal);
  }

  /** Removes and returns the next reminders, of which at most `free` start a task. */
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

  /** Records that a reminder yielded no work. */
  miss({ key }: Reminder): void {
    this.#missed.add(key);
  }

  /**
   * Records that a maintenance reminder was handled. Returns `false` (no progress) if the previous round handled it
   * too, as happens when its task keeps changing.
   */
  tend({ key }: Reminder): boolean {
    this.#tended.add(key);
    return !this.#tendedBefore.has(key);
  }

  /** Records the due time of a new task, which may precede the buffered reminders. */
  rung(due: number): void {
    this.#rung = Math.min(this.#rung, due);
  }

  drop(): void {
    this.#due = [];
  }
}
