/**
 * The life cycle of a task: claiming, retrying, finishing, splitting and removal. A reminder is an entry in the
 * due-time index that tells workers when to start or check a task. A task can be split into parts (subtasks), and
 * `partsOver` counts the leading parts that have finished.
 */
import { stringifyStored } from '../../../../core/codec/stored-json.ts';
import { isQuorateError, QuorateError } from '../../../../core/errors.ts';
import { asOneCall } from '../../../../core/outcome.ts';
import { reasonOf } from '../../../../core/reason.ts';
import type { Report } from '../../../../core/report.ts';
import { observeRetry } from '../../../../core/waiting/index.ts';
import { decideRetry, type RetryDecision } from '../../../../core/waiting/retry-decision.ts';
import { nullOnError } from '../../../../engines/client/errors.ts';
import { checkValue } from '../../checks.ts';
import { copyAsStored } from '../json.ts';
import { isFinished, isPartOf, type TaskRecord } from './record.ts';
import type { Reminder, StoredTask, TaskTable } from './table.ts';

/** Identifies a failed attempt of a task. */
export interface TaskFailure {
  readonly id: string;
  /** The number of the attempt, from 1. */
  readonly attempt: number;
  /** Whether this was the last attempt. */
  readonly isGivenUp: boolean;
}

/** The retry, retention and liveness settings of a task queue. */
export interface TaskPolicy {
  /** How many attempts a task gets before it fails permanently. */
  readonly maxAttempts: number;
  /** The maximum backoff after the first attempt. It doubles with each retry. */
  readonly retryMs: number;
  /** How long completed tasks are kept. */
  readonly keepMs: number;
  /** How long permanently failed tasks are kept. */
  readonly keepFailedMs: number;
  /** How often workers check that the worker of a task is alive. */
  readonly checkMs: number;
  readonly random: () => number;
  readonly report: Report<[TaskFailure]>;
}

/** The cap on the retry backoff (one hour), unless `retryMs` is longer. */
const MAX_RETRY_MS = 3_600_000;

/** How much of the message of an error is kept, in characters. */
const MAX_REASON_LENGTH = 1000;

/**
 * How long a due reminder is kept although its task does not exist, in milliseconds. A reminder is written before its
 * task, so the task may still be on its way.
 */
const ORPHAN_GRACE_MS = 10_000;

/** How many parts are read at once. */
const PART_BATCH_SIZE = 32;

/** Returns the id of a task's part. */
export const partId = (id: string, part: number): string => `${id}/${part}`;

/** The state transitions of a task. Any worker may attempt a transition, and only one succeeds. */
export class TaskRules {
  readonly #table: TaskTable;
  readonly #policy: TaskPolicy;

  constructor(table: TaskTable, policy: TaskPolicy) {
    this.#table = table;
    this.#policy = policy;
  }

  /**
   * Handles a due reminder, including maintenance: requeues the tasks of dead workers and deletes expired tasks.
   *
   * @returns the task if it is ready to run; otherwise whether the reminder has been handled
   */
  async handleReminder(reminder: Reminder, signal: AbortSignal): Promise<StoredTask | boolean> {
    const table = this.#table;
    const now = table.now();
    const task = await table.readByReminder(reminder, signal);
    const isEarly = task !== null && task.record.due > reminder.due;
    if (task?.record.state === 'waiting' && !isEarly) return task;
    if (reminder.isStart) return false; // another worker has probably claimed the task, and will delete the reminder
    if (task === null && reminder.due >= now - ORPHAN_GRACE_MS) return false;
    if (task === null || isEarly) await table.deleteReminder(reminder, task, signal);
    else await this.#maintain(task, reminder, now, signal);
    return true;
  }

  /** Performs maintenance on a running, split or finished task. */
  async #maintain(task: StoredTask, reminder: Reminder, now: number, signal: AbortSignal): Promise<void> {
    const table = this.#table;
    const { state } = task.record;
    if (state === 'running' && (await this.#failIfWorkerDead(task, reminder, signal))) return;
    if (isFinished(task.record) && !(await this.#isNeededByParent(task.record, signal))) {
      await table.remove(task, signal, reminder);
    } else if (state !== 'split' || !(await this.gather(task.record.id, signal))) {
      await table.postpone(reminder, this.#nextCheckAt(task.record, now), task, signal);
    }
  }

  /**
   * Checks that the workers of tasks marked as late are alive. Such a task's next reminder may be far in the future, if
   * a worker with a fast clock wrote it. Removes the marks of tasks that no longer run.
   */
  async checkLateTasks(signal: AbortSignal): Promise<void> {
    const table = this.#table;
    for (const mark of await table.lateMarks(signal)) {
      const task = await table.readByReminder({ name: mark.text }, signal);
      if (task?.record.state === 'running') await this.#failIfWorkerDead(task, table.reminderOf(task.record), signal);
      else await table.unmarkLate(mark, signal);
    }
  }

  /** Fails the attempt of a running task if its worker is dead. Returns whether the worker is dead. */
  async #failIfWorkerDead(task: StoredTask, reminder: Reminder, signal: AbortSignal): Promise<boolean> {
    if (await this.#table.isAlive(task.record.worker ?? '', signal)) return false;
    const error = new QuorateError('task-failed', 'its worker died, or was cut off');
    if (await this.retry(task, reminder, error, signal)) this.reportFailure(task.record, error);
    return true;
  }

  /**
   * Returns when to check a task next. The time is the task's due time plus a multiple of the interval, so that all
   * workers compute the same reminder key and create no duplicates.
   */
  #nextCheckAt(record: TaskRecord, now: number): number {
    const { keepMs, checkMs } = this.#policy;
    const everyMs = isFinished(record) ? Math.max(keepMs, checkMs) : checkMs;
    return record.due + (Math.floor((now - record.due) / everyMs) + 1) * everyMs;
  }

  /**
   * Whether a part's result is still needed by its parent. A failed parent still needs it, since it may be retried
   * manually.
   */
  async #isNeededByParent(part: TaskRecord, signal: AbortSignal): Promise<boolean> {
    const parentTask = part.parent === undefined ? null : await this.#table.read(part.parent.id, signal);
    return parentTask !== null && isPartOf(part, parentTask.record) && parentTask.record.state !== 'done';
  }

  /**
   * Claims a task for a worker. The first claim also sets `run`, which distinguishes the task from earlier tasks with
   * the same id. Fails it permanently if the worker's name makes the record too large.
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
      if (isGivenUp) this.#policy.report(error, { id, attempt: attempts + 1, isGivenUp });
      return null;
    }
  }

  /** When other workers first check that the worker of a task is alive. */
  firstCheckAt({ record }: StoredTask): number {
    return this.#nextCheckAt(record, this.#table.now());
  }

  /** Reports that the current attempt of a task has failed. */
  reportFailure({ id, attempts }: TaskRecord, error: unknown): void {
    this.#policy.report(error, { id, attempt: attempts, isGivenUp: this.#decideRetry(error, attempts).isDead });
  }

  #decideRetry(error: unknown, attempt: number): RetryDecision {
    const { maxAttempts, retryMs, random } = this.#policy;
    const maxBackoffMs = Math.max(MAX_RETRY_MS, retryMs);
    const rules = { maxAttempts, backoffMs: retryMs, maxBackoffMs, retriesFinal: true };
    return decideRetry(error, attempt, rules, random);
  }

  /**
   * Schedules a retry after a backoff, or fails the task permanently. Returns `false` if another process changed it
   * first.
   */
  async retry(task: StoredTask, reminder: Reminder, reason: unknown, signal: AbortSignal): Promise<boolean> {
    const { isDead, backoffMs } = this.#decideRetry(reason, task.record.attempts);
    const error = reasonOf(reason).slice(0, MAX_REASON_LENGTH);
    if (isDead) return this.#giveUp(task, reminder, error, signal);
    observeRetry(this.#table.store.clock, 'tasks', backoffMs, reason);
    return this.requeue({ ...task.record, error }, task.revision, reminder, { afterMs: backoffMs, signal });
  }

  async #giveUp(task: StoredTask, reminder: Reminder, error: string, signal: AbortSignal): Promise<boolean> {
    const due = this.#table.now() + this.#policy.keepFailedMs;
    const failed: TaskRecord = { ...task.record, state: 'failed', worker: undefined, error, due };
    return this.#table.markFailed(failed, signal, () => this.#storeFinalState(failed, task, reminder, signal));
  }

  /**
   * Converts a handler's return value for {@link finish}. The task is done even if that value cannot be stored, so that
   * its work is not repeated.
   */
  outcomeOf(record: TaskRecord, returned: unknown): Pick<TaskRecord, 'result' | 'error'> {
    try {
      const result = copyAsStored('the result', returned, false);
      checkValue(this.#table.store, stringifyStored({ ...record, checkpoint: undefined, error: undefined, result }));
      return { result };
    } catch (error) {
      this.#policy.report(error, { id: record.id, attempt: record.attempts, isGivenUp: false });
      return { error: (error as Error).message };
    }
  }

  /** Stores the result of a task. */
  async finish(
    task: StoredTask,
    reminder: Reminder,
    outcome: Pick<TaskRecord, 'result' | 'error'>,
    signal: AbortSignal,
  ): Promise<void> {
    const due = this.#table.now() + this.#policy.keepMs;
    const { checkpoint: _, error: __, worker: ___, ...record } = task.record;
    await this.#storeFinalState({ ...record, state: 'done', ...outcome, due }, task, reminder, signal);
  }

  async #storeFinalState(
    record: TaskRecord,
    task: StoredTask,
    reminder: Reminder,
    signal: AbortSignal,
  ): Promise<boolean> {
    const ended = await this.#table.schedule(record, task.revision, signal);
    if (ended === null) return false;
    await this.#deleteOldReminder(reminder, ended, signal);
    const { parent } = record;
    if (parent === undefined) return true;
    const parentTask = await this.#table.read(parent.id, signal);
    if (parentTask?.record.partsOver === parent.part) await this.gather(parent.id, signal);
    return true;
  }

  /** Puts a task back into the `waiting` state. Returns `false` if another process changed it first. */
  async requeue(
    record: TaskRecord,
    ifRevision: bigint,
    reminder: Reminder,
    { afterMs, signal }: { readonly afterMs: number; readonly signal: AbortSignal },
  ): Promise<boolean> {
    const due = this.#table.now() + afterMs;
    return asOneCall(signal, async (write) => {
      const waiting = await write(
        this.#table.schedule({ ...record, state: 'waiting', worker: undefined, due }, ifRevision, signal),
      );
      if (waiting === null) return false;
      this.#table.wakeWorkers(due);
      await this.#deleteOldReminder(reminder, waiting, signal);
      return true;
    });
  }

  /**
   * Deletes a task's previous reminder, unless the new reminder has the same due time. In that case both have the same
   * key, and deleting it would leave the task without a reminder.
   */
  async #deleteOldReminder(reminder: Reminder, task: StoredTask, signal: AbortSignal): Promise<void> {
    if (reminder.due !== task.record.due) await this.#table.deleteReminder(reminder, task, signal);
  }

  /**
   * Makes a task wait for its parts, which already exist.
   *
   * @throws QuorateError with code `too-large` if its record would be too large to resume
   */
  async split(task: StoredTask, parts: number, signal: AbortSignal): Promise<void> {
    const record: TaskRecord = { ...task.record, state: 'split', worker: undefined, attempts: 0, parts, partsOver: 0 };
    const due = this.#table.now() + this.#policy.keepFailedMs;
    const largest = { ...record, state: 'waiting', due, partsOver: parts, error: undefined };
    checkValue(this.#table.store, stringifyStored(largest));
    const split = await this.#table.update(task, record, signal);
    if (split !== null) await this.gather(record.id, signal);
  }

  /**
   * Advances `partsOver`, the index of the first unfinished part, and requeues the task once all parts have finished. A
   * part that finishes calls this method only if its index equals `partsOver`. So after writing `partsOver`, the loop
   * reads that part again, in case it finished just before the write.
   *
   * @returns whether the task has stopped waiting for its parts
   */
  async gather(id: string, signal: AbortSignal): Promise<boolean> {
    for (;;) {
      const task = await this.#table.read(id, signal);
      if (task?.record.state !== 'split') return true;
      const { parts = 0, partsOver: before = 0 } = task.record;
      const finishedParts = await this.#countFinished(task.record, before, parts, signal);
      if (finishedParts === parts) {
        const record = { ...task.record, partsOver: finishedParts };
        await this.requeue(record, task.revision, this.#table.reminderOf(record), { afterMs: 0, signal });
        return true;
      }
      if (finishedParts === before) return false;
      await this.#table.update(task, { ...task.record, partsOver: finishedParts }, signal);
    }
  }

  async #countFinished(parentTask: TaskRecord, from: number, parts: number, signal: AbortSignal): Promise<number> {
    for (let first = from, size = 1; first < parts; first += size, size = Math.min(2 * size, PART_BATCH_SIZE)) {
      const found = await this.readParts(parentTask, first, Math.min(first + size, parts), signal);
      const unfinished = found.findIndex((part) => part !== null && !isFinished(part.record));
      if (unfinished >= 0) return first + unfinished;
    }
    return parts;
  }

  /** Reads the parts with indexes in [`from`, `to`). Removed parts are `null`. */
  async readParts(
    parentTask: TaskRecord,
    from: number,
    to: number,
    signal: AbortSignal,
  ): Promise<(StoredTask | null)[]> {
    const ids = Array.from({ length: to - from }, (_, index) => partId(parentTask.id, from + index));
    const found = await Promise.all(ids.map((id) => this.#table.read(id, signal)));
    return found.map((part) => (part !== null && isPartOf(part.record, parentTask) ? part : null));
  }

  /**
   * Removes a task and its parts, and returns whether it existed.
   *
   * @param parentTask - if given, the task is removed only if it is a part of this task
   */
  async remove(id: string, signal: AbortSignal, parentTask?: TaskRecord): Promise<boolean> {
    return asOneCall(signal, async (write) => {
      for (;;) {
        const task = await this.#table.read(id, signal);
        if (task === null || (parentTask !== undefined && !isPartOf(task.record, parentTask))) return false;
        if (!(await write(this.#table.remove(task, signal)))) continue;
        await this.#removeParts(task.record, signal);
        return true;
      }
    });
  }

  /**
   * Removes a task's parts. It continues past the recorded count while more are found, since an interrupted attempt may
   * have added them.
   */
  async #removeParts(parentTask: TaskRecord, signal: AbortSignal): Promise<void> {
    const { id, parts = 0 } = parentTask;
    for (let first = 0, size = 1; ; first += size, size = Math.min(2 * size, PART_BATCH_SIZE)) {
      const ids = Array.from({ length: size }, (_, index) => partId(id, first + index));
      // If a part's id is too long to be a key, that part cannot exist, so ignore `invalid-key`.
      const removing = ids.map((part) => nullOnError('invalid-key', this.remove(part, signal, parentTask)));
      if (!(await Promise.all(removing)).includes(true) && first + size >= parts) return;
    }
  }
}
