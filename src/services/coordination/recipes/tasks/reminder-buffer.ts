/**
 * Prefetches due reminders for a task worker. A reminder is an entry in the task queue's due-time index. It tells
 * workers either to start a task, or to perform maintenance on it, such as checking that its worker is alive.
 */
import type { Reminder, TaskTable } from './table.ts';
import { TASKS_PER_MS } from './positions.ts';

/**
 * The maximum number of reminders to prefetch. A read also fetches one reminder per free task slot, and any others that
 * are due in the same millisecond as the last.
 */
const MAX_PREFETCH = 256;

/** The most reminders of one millisecond that are read for sorting: enough for a few concurrent producers. */
const MAX_SORTED = 4 * TASKS_PER_MS;

/** The most maintenance reminders (those that start no task) in one batch. */
const MAX_MAINTENANCE = 32;

/**
 * A worker's ordered buffer of due reminders. Some engines need a request per listed entry, so the read-ahead follows
 * recent consumption. That keeps the cost per task independent of the backlog.
 */
export class ReminderBuffer {
  readonly #table: TaskTable;
  #dueReminders: Reminder[] = [];
  /** How many reminders were taken since the last read. */
  #takenCount = 0;
  /** The keys of reminders that yielded no work since the last read. */
  #missedKeys = new Set<string>();
  /** The keys of the maintenance reminders handled since the last read, and in the round before. */
  #handledKeys = new Set<string>();
  #previousHandledKeys = new Set<string>();
  /** The earliest due time of the tasks that were added since the last read, as reported to `onTaskAdded`. */
  #earliestAdded = Infinity;

  constructor(table: TaskTable) {
    this.#table = table;
  }

  /** Whether the buffer must be refilled before the next {@link ReminderBuffer.take}. */
  get needsRefill(): boolean {
    return this.#dueReminders.length === 0 || this.#earliestAdded < this.#dueReminders.at(-1)!.due;
  }

  /**
   * Refills the buffer with the earliest reminders.
   *
   * @param freeSlots - the number of free task slots
   * @returns the time until the first reminder is due, in milliseconds, or 0 if it is due now
   */
  async read(freeSlots: number, signal: AbortSignal): Promise<number> {
    this.#earliestAdded = Infinity;
    const listed = await this.#list(Math.min(2 * this.#takenCount, MAX_PREFETCH) + freeSlots + 1, signal);
    const now = this.#table.now();
    // This reminder yielded no task last time but still exists, so the worker that claimed the task has not deleted it.
    // Treat it as a maintenance reminder, so that it gets cleaned up.
    const demoteIfMissed = (reminder: Reminder): Reminder =>
      this.#missedKeys.has(reminder.key) ? { ...reminder, isStart: false } : reminder;
    this.#dueReminders = listed.filter(({ due }) => due <= now).map(demoteIfMissed);
    this.#missedKeys = new Set();
    [this.#previousHandledKeys, this.#handledKeys] = [this.#handledKeys, new Set()];
    this.#takenCount = 0;
    return Math.max((listed[0]?.due ?? Infinity) - now, 0);
  }

  /**
   * Lists the earliest reminders, in whole milliseconds where possible. Keys within a millisecond are not in task
   * order, so a millisecond that `limit` cuts off may lack its first task. That millisecond is dropped from the result
   * or, if nothing else was listed, read again with a higher limit.
   */
  async #list(limit: number, signal: AbortSignal): Promise<readonly Reminder[]> {
    const listed = await this.#table.reminders(limit, signal);
    const lastDue = listed[limit - 1]?.due ?? Infinity;
    if (lastDue > this.#table.now()) return listed;
    const completeGroups = listed.filter(({ due }) => due < lastDue);
    if (completeGroups.length > 0) return completeGroups;
    return limit > MAX_SORTED ? listed : this.#list(limit + TASKS_PER_MS, signal);
  }

  /** Removes and returns the next reminders, of which at most `freeSlots` start a task. */
  take(freeSlots: number): readonly Reminder[] {
    let [starts, checks] = [0, 0];
    for (const { isStart } of this.#dueReminders) {
      if (starts === freeSlots || checks === MAX_MAINTENANCE) break;
      if (isStart) starts++;
      else checks++;
    }
    this.#takenCount += starts + checks;
    return this.#dueReminders.splice(0, starts + checks);
  }

  /** Records that a reminder yielded no work. */
  markMissed({ key }: Reminder): void {
    this.#missedKeys.add(key);
  }

  /**
   * Records that a maintenance reminder was handled. Returns `false` (no progress) if the previous round handled it
   * too, as happens when its task keeps changing.
   */
  markHandled({ key }: Reminder): boolean {
    this.#handledKeys.add(key);
    return !this.#previousHandledKeys.has(key);
  }

  /** Records the due time of a new task, which may precede the buffered reminders. */
  onTaskAdded(due: number): void {
    this.#earliestAdded = Math.min(this.#earliestAdded, due);
  }

  clear(): void {
    this.#dueReminders = [];
  }
}
