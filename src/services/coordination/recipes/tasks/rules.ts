import { isQuorateError, QuorateError } from '../../../../base/core/errors.js';
import { reasonOf } from '../../../../base/core/reason.js';
import type { Report } from '../../../../base/core/report.js';
import { verdictOf, type Verdict } from '../../../../base/waiting/verdict.js';
import { unlessRefused } from '../../../../io/client/errors.js';
import { checkValue } from '../../checks.js';
import { isOver, isPartOf, type TaskRecord } from './record.js';
import type { Reminder, StoredTask, TaskTable } from './table.js';

/** Identifies a failed attempt of a task. */
export interface TaskFailure {
  readonly id: string;
  /** The number of the attempt, from 1. */
  readonly attempt: number;
  /** Whether this was the last attempt. */
  readonly isGivenUp: boolean;
}

/** What is done with tasks, and when. */
export interface TaskTimes {
  /** How often a task is begun before it is given up. */
  readonly maxAttempts: number;
  /** The longest pause after the first attempt; it doubles each time. */
  readonly retryMs: number;
  /** How long tasks are kept that are done. */
  readonly keepMs: number;
  /** How long tasks are kept that were given up. */
  readonly keepFailedMs: number;
  /** How often workers check that the worker of a task is alive. */
  readonly lookMs: number;
  readonly random: () => number;
  readonly report: Report<[TaskFailure]>;
}

/** The longest pause before another attempt, unless `retryMs` is longer: an hour. */
const MAX_RETRY_MS = 3_600_000;

/** How much of the message of an error is kept, in characters. */
const MAX_REASON_LENGTH = 1000;

/** How long a reminder may be there before its task is. */
const EARLY_MS = 10_000;

/** How many parts are read at once. */
const BATCH = 32;

/** The name of a part of a task. */
export const partId = (id: string, part: number): string => `${id}/${part}`;

/** The steps in the life of a task. Any worker can do each of them, and it is done once. */
export class TaskRules {
  readonly #table: TaskTable;
  readonly #times: TaskTimes;

  constructor(table: TaskTable, times: TaskTimes) {
    this.#table = table;
    this.#times = times;
  }

  /**
   * Does what is due for a task that no worker has to run now: puts back those of dead workers, deletes old ones.
   *
   * @returns the task when it is to be run; else whether the reminder is dealt with
   */
  async look(reminder: Reminder, signal: AbortSignal): Promise<StoredTask | boolean> {
    const table = this.#table;
    const now = table.now();
    const task = await table.readFor(reminder, signal);
    const isEarly = task !== null && task.record.due > reminder.due;
    if (task?.record.state === 'waiting' && !isEarly) return task;
    if (reminder.isStart) return false; // most likely another worker was faster, and clears it
    if (task === null && reminder.due >= now - EARLY_MS) return false;
    if (task === null || isEarly) await table.forget(reminder, task, signal);
    else await this.#tend(task, reminder, now, signal);
    return true;
  }

  /** Looks after a task that does not wait for a worker. */
  async #tend(task: StoredTask, reminder: Reminder, now: number, signal: AbortSignal): Promise<void> {
    const table = this.#table;
    const { state } = task.record;
    if (state === 'running' && (await this.#rescue(task, reminder, signal))) return;
    if (isOver(task.record) && !(await this.#isAwaited(task.record, signal))) {
      await table.remove(task, signal, reminder);
    } else if (state !== 'split' || !(await this.gather(task.record.id, signal))) {
      await table.postpone(reminder, this.#nextLook(task.record, now), task, signal);
    }
  }

  /** Checks the workers of tasks whose reminders may come too late, and removes the marks of tasks that no longer run. */
  async tendLate(signal: AbortSignal): Promise<void> {
    const table = this.#table;
    for (const mark of await table.lateMarks(signal)) {
      const task = await table.readFor({ name: mark.text }, signal);
      if (task?.record.state === 'running') await this.#rescue(task, table.reminderOf(task.record), signal);
      else await table.unmarkLate(mark, signal);
    }
  }

  /** Fails the attempt of a running task if its worker is dead. Says whether the worker is dead. */
  async #rescue(task: StoredTask, reminder: Reminder, signal: AbortSignal): Promise<boolean> {
    if (await this.#table.isAlive(task.record.worker ?? '', signal)) return false;
    const error = new QuorateError('task-failed', 'its worker died, or was cut off');
    if (await this.retry(task, reminder, error, signal)) this.reportFailure(task.record, error);
    return true;
  }

  /** At fixed times, so that two reminders of a task become one. */
  #nextLook(record: TaskRecord, now: number): number {
    const { keepMs, lookMs } = this.#times;
    const everyMs = isOver(record) ? Math.max(keepMs, lookMs) : lookMs;
    return record.due + (Math.floor((now - record.due) / everyMs) + 1) * everyMs;
  }

  /** Whether a part has a result that its task still needs. One that was given up needs it when people retry it. */
  async #isAwaited(part: TaskRecord, signal: AbortSignal): Promise<boolean> {
    const whole = part.parent === undefined ? null : await this.#table.read(part.parent.id, signal);
    return whole !== null && isPartOf(part, whole.record) && whole.record.state !== 'done';
  }

  /**
   * Takes a task for a worker. Gives it up if it has no room for the name of the worker.
   *
   * @returns null when another worker was faster
   */
  async claim(task: StoredTask, reminder: Reminder, worker: string, signal: AbortSignal): Promise<StoredTask | null> {
    const { rank: _, ...record } = task.record;
    const { id, attempts, run = `${task.revision}` } = record;
    try {
      return await this.#table.update(
        task,
        { ...record, state: 'running', run, worker, attempts: attempts + 1 },
        signal,
      );
    } catch (error) {
      if (!isQuorateError(error, 'too-large')) throw error;
      const isGivenUp = await this.#giveUp({ ...task, record }, reminder, error.message, signal);
      if (isGivenUp) this.#times.report(error, { id, attempt: attempts + 1, isGivenUp });
      return null;
    }
  }

  /** When other workers first check that the worker of a task is alive. */
  firstLook({ record }: StoredTask): number {
    return this.#nextLook(record, this.#table.now());
  }

  /** Reports that the present attempt of a task has failed. */
  reportFailure({ id, attempts }: TaskRecord, error: unknown): void {
    this.#times.report(error, { id, attempt: attempts, isGivenUp: this.#verdictOf(error, attempts).isDead });
  }

  #verdictOf(error: unknown, attempt: number): Verdict {
    const { maxAttempts, retryMs, random } = this.#times;
    const maxBackoffMs = Math.max(MAX_RETRY_MS, retryMs);
    const rules = { maxAttempts, backoffMs: retryMs, maxBackoffMs, retriesFinal: true };
    return verdictOf(error, attempt, rules, random);
  }

  /** Runs a task again after a pause, or gives it up; says whether no other process was faster. */
  async retry(task: StoredTask, reminder: Reminder, reason: unknown, signal: AbortSignal): Promise<boolean> {
    const { isDead, pauseMs } = this.#verdictOf(reason, task.record.attempts);
    const error = reasonOf(reason).slice(0, MAX_REASON_LENGTH);
    if (isDead) return this.#giveUp(task, reminder, error, signal);
    return this.wait({ ...task.record, error }, task.revision, reminder, { afterMs: pauseMs, signal });
  }

  async #giveUp(task: StoredTask, reminder: Reminder, error: string, signal: AbortSignal): Promise<boolean> {
    const due = this.#table.now() + this.#times.keepFailedMs;
    const failed: TaskRecord = { ...task.record, state: 'failed', worker: undefined, error, due };
    return this.#table.givingUp(failed, signal, () => this.#end(failed, task, reminder, signal));
  }

  /** Stores the result of a task. */
  async finish(task: StoredTask, reminder: Reminder, result: unknown, signal: AbortSignal): Promise<void> {
    const due = this.#table.now() + this.#times.keepMs;
    const { checkpoint: _, error: __, worker: ___, ...record } = task.record;
    await this.#end({ ...record, state: 'done', result, due }, task, reminder, signal);
  }

  async #end(record: TaskRecord, task: StoredTask, reminder: Reminder, signal: AbortSignal): Promise<boolean> {
    const ended = await this.#table.schedule(record, task.revision, signal);
    if (ended === null) return false;
    await this.#forgetFormer(reminder, ended, signal);
    const { parent } = record;
    if (parent === undefined) return true;
    const whole = await this.#table.read(parent.id, signal);
    if (whole?.record.partsOver === parent.part) await this.gather(parent.id, signal);
    return true;
  }

  /** Lets a task wait for a worker; says whether no other process was faster. */
  async wait(
    record: TaskRecord,
    over: bigint,
    reminder: Reminder,
    { afterMs, signal }: { readonly afterMs: number; readonly signal: AbortSignal },
  ): Promise<boolean> {
    const due = this.#table.now() + afterMs;
    const waiting = await this.#table.schedule({ ...record, state: 'waiting', worker: undefined, due }, over, signal);
    if (waiting === null) return false;
    this.#table.ring(due);
    await this.#forgetFormer(reminder, waiting, signal);
    return true;
  }

  /** Removes the former reminder of a task. Two reminders for the same millisecond share one key, and the task needs that key. */
  async #forgetFormer(reminder: Reminder, task: StoredTask, signal: AbortSignal): Promise<void> {
    if (reminder.due !== task.record.due) await this.#table.forget(reminder, task, signal);
  }

  /** Lets a task wait for its parts, which are there. @throws QuorateError with code `too-large` if it could not go on after them */
  async split(task: StoredTask, parts: number, signal: AbortSignal): Promise<void> {
    const record: TaskRecord = { ...task.record, state: 'split', worker: undefined, attempts: 0, parts, partsOver: 0 };
    const due = this.#table.now() + this.#times.keepFailedMs;
    const largest = { ...record, state: 'waiting', due, partsOver: parts, error: undefined };
    checkValue(this.#table.store, JSON.stringify(largest));
    const split = await this.#table.update(task, record, signal);
    if (split !== null) await this.gather(record.id, signal);
  }

  /**
   * Counts the parts that are over, and lets the task run again once all are. Each part that ends looks only whether the count waits for it;
   * so the count is written before the next part is read, and none is missed.
   *
   * @returns whether the task waits for them no longer
   */
  async gather(id: string, signal: AbortSignal): Promise<boolean> {
    for (;;) {
      const task = await this.#table.read(id, signal);
      if (task?.record.state !== 'split') return true;
      const { parts = 0, partsOver: before = 0 } = task.record;
      const partsOver = await this.#countOver(task.record, before, parts, signal);
      if (partsOver === parts) {
        const record = { ...task.record, partsOver };
        await this.wait(record, task.revision, this.#table.reminderOf(record), { afterMs: 0, signal });
        return true;
      }
      if (partsOver === before) return false;
      await this.#table.update(task, { ...task.record, partsOver }, signal);
    }
  }

  async #countOver(whole: TaskRecord, from: number, parts: number, signal: AbortSignal): Promise<number> {
    for (let first = from, size = 1; first < parts; first += size, size = Math.min(2 * size, BATCH)) {
      const found = await this.readParts(whole, first, Math.min(first + size, parts), signal);
      const open = found.findIndex((part) => part !== null && !isOver(part.record));
      if (open >= 0) return first + open;
    }
    return parts;
  }

  /** The parts of a task from one to before another; `null` for those that were removed. */
  async readParts(whole: TaskRecord, from: number, to: number, signal: AbortSignal): Promise<(StoredTask | null)[]> {
    const ids = Array.from({ length: to - from }, (_, index) => partId(whole.id, from + index));
    const found = await Promise.all(ids.map((id) => this.#table.read(id, signal)));
    return found.map((part) => (part !== null && isPartOf(part.record, whole) ? part : null));
  }

  /**
   * Removes a task and its parts, and says whether there was one.
   *
   * @param whole - removes it only if it is a part of this task
   */
  async remove(id: string, signal: AbortSignal, whole?: TaskRecord): Promise<boolean> {
    for (;;) {
      const task = await this.#table.read(id, signal);
      if (task === null || (whole !== undefined && !isPartOf(task.record, whole))) return false;
      if (!(await this.#table.remove(task, signal))) continue;
      await this.#removeParts(task.record, signal);
      return true;
    }
  }

  /** Goes on beyond `parts` as long as it finds some: an attempt may have added them, and ended early. */
  async #removeParts(whole: TaskRecord, signal: AbortSignal): Promise<void> {
    const { id, parts = 0 } = whole;
    for (let first = 0, size = 1; ; first += size, size = Math.min(2 * size, BATCH)) {
      const ids = Array.from({ length: size }, (_, index) => partId(id, first + index));
      const removing = ids.map((part) => unlessRefused('invalid-key', this.remove(part, signal, whole))); // too long for a part
      if (!(await Promise.all(removing)).includes(true) && first + size >= parts) return;
    }
  }
}
