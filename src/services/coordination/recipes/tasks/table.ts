/**
 * The storage layer of the task queue. Under the queue's prefix, `tasks/` holds the tasks, `due/` an index by due time,
 * `workers/` the live workers, and `late/` and `failed/` the markers of overdue and failed tasks.
 */
import { wallForDueTimes } from '../../../../clock/due-time.ts';
import { tryOrUndefined } from '../../../../core/callback-results.ts';
import { stringifyStored } from '../../../../core/codec/stored-json.ts';
import { isQuorateError } from '../../../../core/errors.ts';
import { asOneCall, type TrackWrite } from '../../../../core/outcome.ts';
import type { Report } from '../../../../core/report.ts';
import { nullOnError } from '../../../../engines/client/errors.ts';
import { reportUnlessOutage } from '../../background.ts';
import { checkName, checkValue } from '../../checks.ts';
import { countKeys } from '../../create-store.ts';
import type { Entry } from '../../entry.ts';
import type { CoordinationStore, Guard, ListOptions } from '../../store.ts';
import { retryCall } from '../../waits.ts';
import { PositionAllocator } from './positions.ts';
import { checkTaskSize, parseRecord, type TaskRecord } from './record.ts';

/** A task with the revision at which it was read or written. */
export interface StoredTask {
  readonly record: TaskRecord;
  readonly revision: bigint;
}

/** An entry in the due-time index. It tells workers when a task needs attention. */
export interface Reminder {
  readonly key: string;
  readonly due: number;
  /** The encoded task id: the last segment of the task's key. */
  readonly name: string;
  /** Whether the task should start at that time, rather than just be checked. */
  readonly isStart: boolean;
  readonly lateMark?: LateMark;
}

/**
 * A key under `late/` that marks a running task whose reminder looked long overdue to the worker that postponed it. The
 * cause is either a backlog or a fast clock on that worker. With a fast clock, the new reminder lies far in the future,
 * and the worker's death would go unnoticed. So other workers check marked tasks periodically, regardless of due times.
 */
type LateMark = Pick<Entry, 'key' | 'revision'>;

/** A reminder is long overdue after this many milliseconds. */
const LATE_MS = 30_000;

/** How many marks are read at once. */
const MAX_MARKS = 1000;

/** Writes a task, conditional on its expected revision. */
type PutTask = (guard?: Guard) => Promise<bigint>;

/**
 * Stores tasks along with a due-time index of reminders, so that the next tasks are found without a full scan.
 *
 * Invariant: a task always has a reminder at or after its `due` time. So the reminder is written first, and the task
 * only if the reminder still exists. An orphaned reminder is harmless: a worker removes it when it is due.
 */
export class TaskTable {
  readonly store: CoordinationStore;
  readonly #report: Report;
  readonly #prefix: string;
  readonly #wallTime: () => number;

  /** @throws InvalidOptionError */
  constructor(store: CoordinationStore, name: string, report: Report) {
    this.store = store;
    this.#report = report;
    this.#wallTime = wallForDueTimes(store.clock);
    this.#prefix = `tasks/${checkName(name)}/`;
  }

  /** The wall-clock time that due times are compared with, in whole milliseconds. */
  now(): number {
    return Math.max(Math.floor(this.#wallTime()), 0);
  }

  /** The prefix that workers watch for wake-ups, which are writes to the key `bell/ring`. */
  get wakeUpPrefix(): string {
    return `${this.#prefix}bell/`;
  }

  /** Notifies workers of a task that is due at the given time. Failure is harmless, since workers also poll. */
  wakeWorkers(due: number): void {
    this.store.put(`${this.#prefix}bell/ring`, `${due}`).catch(reportUnlessOutage(this.#report));
  }

  /** Returns the key that exists as long as a worker is alive. */
  workerKey(worker: string): string {
    return `${this.#prefix}workers/${worker}`;
  }

  async isAlive(worker: string, signal: AbortSignal): Promise<boolean> {
    return (await this.store.get(this.workerKey(worker), { signal })) !== null;
  }

  #key(id: string): string {
    return `${this.#prefix}tasks/${checkName(id)}`;
  }

  async has(id: string, signal: AbortSignal): Promise<boolean> {
    return (await this.store.get(this.#key(id), { signal })) !== null;
  }

  /** Reads a task by its id. Returns `null` if it does not exist. @throws MalformedError */
  async read(id: string, signal?: AbortSignal): Promise<StoredTask | null> {
    return this.readByReminder({ name: checkName(id) }, signal);
  }

  /** Reads the task that a reminder points to. Returns `null` if it does not exist. @throws MalformedError */
  async readByReminder({ name }: Pick<Reminder, 'name'>, signal?: AbortSignal): Promise<StoredTask | null> {
    const entry = await this.store.get(`${this.#prefix}tasks/${name}`, { signal });
    return entry === null ? null : { record: parseRecord(entry), revision: entry.revision };
  }

  /**
   * Adds a task after any that this process has added for the same time.
   *
   * @param mayAdd - called once the task's position is assigned, before anything is written
   * @returns null if `mayAdd` declines, or if a task with this id exists
   * @throws QuorateError with code `too-large`
   */
  async add(task: TaskRecord, signal: AbortSignal, mayAdd?: () => Promise<boolean>): Promise<StoredTask | null> {
    checkTaskSize(this.store, task);
    const positions = PositionAllocator.of(this.store);
    const position = positions.take(task.due);
    let added: StoredTask | null = null;
    try {
      if (mayAdd === undefined || (await mayAdd())) added = await this.schedule({ ...task, ...position }, 0n, signal);
      return added;
    } finally {
      if (added === null) positions.release(task.due, position);
    }
  }

  /**
   * Writes a task with a new `due` time.
   *
   * @param ifRevision - the task's expected revision, or `0n` if it must not exist
   * @returns null when another process was faster
   */
  async schedule(record: TaskRecord, ifRevision: bigint, signal: AbortSignal): Promise<StoredTask | null> {
    const { caps } = this.store;
    checkValue(this.store, stringifyStored({ ...record, error: undefined })); // check before writing the reminder
    const putReminder = (): Promise<Guard> => this.#putReminder(this.reminderOf(record), record.rank, signal);
    const scheduled = await this.#write(record, ifRevision, signal, async (put) => {
      while (caps.guards) {
        const written = await nullOnError('not-held', put(await putReminder())); // a worker may remove the reminder
        if (written !== null) return written;
      }
      await putReminder();
      const revision = await put();
      await putReminder(); // in case a worker removed it in between
      return revision;
    });
    if (scheduled === null)
      await this.#deleteUnusedReminder(this.reminderOf(record), signal).catch(this.#reportUnlessAborted(signal));
    return scheduled;
  }

  #reportUnlessAborted(signal: AbortSignal): (error: unknown) => void {
    return (error) => void (signal.aborted || reportUnlessOutage(this.#report)(error));
  }

  /**
   * Cleans up the reminder that `schedule` wrote before its write of the task failed with a conflict. The reminder is
   * kept if the stored task may need it too.
   */
  async #deleteUnusedReminder(reminder: Reminder, signal: AbortSignal): Promise<void> {
    const task = await this.readByReminder(reminder, signal);
    const isObsolete = task === null || (task.record.state === 'waiting' && task.record.due !== reminder.due);
    if (isObsolete) await this.deleteReminder(reminder, task, signal);
  }

  /**
   * Writes a task without changing its `due` time.
   *
   * @param guard - writes only while this lock is held, on engines that can do so
   * @returns null when another process was faster
   */
  async update(task: StoredTask, record: TaskRecord, signal: AbortSignal, guard?: Guard): Promise<StoredTask | null> {
    const condition = this.store.caps.guards ? guard : undefined;
    return this.#write(record, task.revision, signal, (put) => put(condition));
  }

  /** Writes a task, truncating its error message until the record fits the value limit. */
  async #write(
    initial: TaskRecord,
    ifRevision: bigint,
    signal: AbortSignal,
    attempt: (put: PutTask) => Promise<bigint>,
  ): Promise<StoredTask | null> {
    const key = this.#key(initial.id);
    let record = initial;
    const put: PutTask = async (guard) => {
      try {
        return await this.store.put(key, stringifyStored(record), { ifRevision, signal, ...(guard && { guard }) });
      } catch (error) {
        if (!isQuorateError(error, 'too-large') || record.error === undefined) throw error;
        record = { ...record, error: record.error.slice(0, record.error.length / 2) || undefined };
        return put(guard);
      }
    };
    let mayBeWritten = false;
    const tryWrite = async (write: TrackWrite): Promise<StoredTask | null> => {
      try {
        const revision = await attempt((guard) => write(put(guard)));
        return { record, revision };
      } catch (error) {
        if (!isQuorateError(error, 'conflict')) {
          mayBeWritten = true;
          throw error;
        }
      }
      if (!mayBeWritten) return null;
      const text = stringifyStored(record);
      const entry = await this.store.get(key, { signal }); // perhaps an earlier attempt, whose answer was lost
      return entry?.text === text ? { record, revision: entry.revision } : null;
    };
    return asOneCall(signal, (write) => retryCall(this.store, signal, () => tryWrite(write)));
  }

  /**
   * Writes a reminder. Its value is `run` (followed by the rank, if any) to start the task, or `look` to check on it.
   */
  async #putReminder({ key, isStart }: Reminder, rank: number | undefined, signal: AbortSignal): Promise<Guard> {
    const start = rank === undefined || rank === 0 ? 'run' : `run ${rank}`;
    return { key, token: await this.store.put(key, isStart ? start : 'look', { signal }) };
  }

  /** Times are zero-padded, so that the earliest are listed first. */
  #reminderKey(name: string, due: number): string {
    return `${this.#prefix}due/${`${due}`.padStart(16, '0')}/${name}`;
  }

  /** Returns the reminder at a task's own due time. If it was postponed, the stored reminder has a later time. */
  reminderOf({ id, due, state }: TaskRecord): Reminder {
    const name = checkName(id);
    return { key: this.#reminderKey(name, due), due, name, isStart: state === 'waiting' };
  }

  /** Moves a reminder to a later time, and resolves with the new reminder. */
  async postpone(reminder: Reminder, due: number, lastRead: StoredTask | null, signal: AbortSignal): Promise<Reminder> {
    const { name } = reminder;
    const later = { key: this.#reminderKey(name, due), due, name, isStart: false };
    const isLate = lastRead?.record.state === 'running' && this.now() - reminder.due > LATE_MS;
    const key = `${this.#prefix}late/${name}`;
    const mark = isLate && { lateMark: { key, revision: await this.store.put(key, name, { signal }) } };
    await this.#putReminder(later, 0, signal);
    await this.deleteReminder(reminder, lastRead, signal);
    return { ...later, ...mark };
  }

  /** Lists the marks of late tasks. Each mark's value is its task's encoded id. */
  async lateMarks(signal: AbortSignal): Promise<readonly Entry[]> {
    return (await this.store.list(`${this.#prefix}late/`, { limit: MAX_MARKS, signal })).entries;
  }

  /** Removes a mark, unless a later attempt has written it again. */
  async unmarkLate({ key, revision }: LateMark, signal: AbortSignal): Promise<void> {
    await this.#delete(key, revision, signal);
  }

  /**
   * Deletes a reminder that the task no longer needed when it was last read. Keeps it if the task has changed since and
   * may need it.
   */
  async deleteReminder({ key, name }: Reminder, lastRead: StoredTask | null, signal: AbortSignal): Promise<void> {
    const taskKey = `${this.#prefix}tasks/${name}`;
    if (lastRead !== null && this.store.caps.guards) {
      const guard = { key: taskKey, token: lastRead.revision };
      await nullOnError('not-held', this.store.delete(key, { signal, guard }));
      return;
    }
    await this.store.delete(key, { signal });
    const entry = await this.store.get(taskKey, { signal });
    const record = entry === null ? null : this.#tryParse(entry);
    if (record !== null && this.reminderOf(record).key === key)
      await this.#putReminder(this.reminderOf(record), record.rank, signal);
  }

  #tryParse(entry: Entry): TaskRecord | null {
    return tryOrUndefined(() => parseRecord(entry)) ?? null;
  }

  /** Lists the earliest reminders, sorted by due time, rank and revision. */
  async reminders(limit: number, signal?: AbortSignal): Promise<readonly Reminder[]> {
    const prefix = `${this.#prefix}due/`;
    const { entries } = await this.store.list(prefix, { limit, signal });
    const reminders = entries.map(({ key, text, revision }) => {
      const [due = '', name = ''] = key.slice(prefix.length).split('/');
      const [kind, rank] = text.split(' ');
      const position = { due: /^\d+$/.test(due) ? Number(due) : 0, rank: Number(rank) || 0, revision };
      return { key, name, isStart: kind === 'run', ...position };
    });
    return reminders.sort((a, b) => a.due - b.due || a.rank - b.rank || Number(a.revision - b.revision));
  }

  /**
   * Returns the approximate number of tasks, possibly capped at `limit`. Falls back to a listing if counting is not
   * permitted.
   */
  async count(limit: number): Promise<number> {
    const counted = await nullOnError('unauthorized', countKeys(this.store, `${this.#prefix}tasks/`));
    return counted ?? (await this.reminders(limit)).length;
  }

  /** Deletes a task and its reminder. Returns `false` if the task has changed since it was read. */
  async remove({ record, revision }: StoredTask, signal: AbortSignal, reminder?: Reminder): Promise<boolean> {
    const remove = (): Promise<boolean> => this.#delete(this.#key(record.id), revision, signal);
    const isRemoved = await (record.state === 'failed' ? this.unmarkFailed(record, signal, remove) : remove());
    if (isRemoved)
      await this.deleteReminder(reminder ?? this.reminderOf(record), null, signal).catch(
        this.#reportUnlessAborted(signal),
      );
    return isRemoved;
  }

  async #delete(key: string, ifRevision: bigint, signal?: AbortSignal): Promise<boolean> {
    return (await nullOnError('conflict', this.store.delete(key, { ifRevision, signal }))) !== null;
  }

  #failedKey({ id }: TaskRecord): string {
    return `${this.#prefix}failed/${checkName(id)}`;
  }

  /**
   * Writes the marker under `failed/` by which users find a failed task, then runs `action`, which returns whether it
   * failed the task.
   */
  async markFailed(record: TaskRecord, signal: AbortSignal, action: () => Promise<boolean>): Promise<boolean> {
    const key = this.#failedKey(record);
    const marker = await this.store.put(key, record.id, { signal });
    if (await action()) return true;
    const state = (await this.read(record.id, signal))?.record.state;
    if (state !== 'failed' && state !== 'running') await this.#delete(key, marker, signal);
    return false;
  }

  /**
   * Runs `action`, which returns whether it changed a failed task. If so, deletes the task's marker, unless the task
   * has failed again.
   */
  async unmarkFailed(record: TaskRecord, signal: AbortSignal, action: () => Promise<boolean>): Promise<boolean> {
    const marker = await this.store.get(this.#failedKey(record), { signal });
    return asOneCall(signal, async (write) => {
      const isChanged = await write(action());
      if (isChanged && marker !== null) await this.#delete(marker.key, marker.revision);
      return isChanged;
    });
  }

  /** Lists the ids of tasks that have a failure marker. Some may not be in the `failed` state. */
  async listFailedIds(options: ListOptions): Promise<readonly string[]> {
    const { entries } = await this.store.list(`${this.#prefix}failed/`, options);
    return entries.map(({ text }) => text);
  }
}
