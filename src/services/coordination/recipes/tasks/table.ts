import { wallForDueTimes } from '../../../../base/clock/due-time.js';
import { isQuorateError } from '../../../../base/core/errors.js';
import type { Report } from '../../../../base/core/report.js';
import { unlessThrown } from '../../../../base/core/returned.js';
import { unlessRefused } from '../../../../io/client/errors.js';
import { logOf, unlessAway } from '../../background.js';
import { checkName, checkValue } from '../../checks.js';
import { countKeys } from '../../create-store.js';
import type { Entry } from '../../entry.js';
import type { CoordinationStore, Guard, ListOptions } from '../../store.js';
import { retryCall } from '../../waits.js';
import type { JsonOwner } from '../json.js';
import { checkRoom, parseRecord, type TaskRecord } from './record.js';
import { Turns } from './turns.js';

/** A task, and the revision that it was read with or written. */
export interface StoredTask {
  readonly record: TaskRecord;
  readonly revision: bigint;
}

/** An entry of the timetable: says when to look at a task. */
export interface Reminder {
  readonly key: string;
  readonly due: number;
  /** The end of the key of the task. */
  readonly name: string;
  /** Whether the task is to be run then. */
  readonly isStart: boolean;
  readonly lateMark?: LateMark;
}

/**
 * Marks a running task whose reminder was long overdue when a worker postponed it. Either the queue has a backlog, or
 * that worker's clock is ahead, and then the new reminder comes far too late. Other workers find a mark without a clock.
 */
type LateMark = Pick<Entry, 'key' | 'revision'>;

/** A reminder is long overdue after so many milliseconds. */
const LATE_MS = 30_000;

/** How many marks are read at once. */
const MAX_MARKS = 1000;

/** Stores a task, if it has the revision that it must have. */
type Put = (guard?: Guard) => Promise<bigint>;

/**
 * Tasks in a store, and a timetable beside them: keys in the order of time, so that the next ones are found without reading all.
 *
 * A task always has a reminder at its `due` time or later. So reminders are written first, and tasks on the condition that the reminder is still
 * there. One that leads to nothing is harmless: a worker removes it when its time comes.
 */
export class TaskTable {
  readonly store: CoordinationStore;
  readonly owner: JsonOwner;
  readonly #report: Report;
  readonly #prefix: string;
  readonly #wall: () => number;

  /** @throws InvalidOptionError */
  constructor(store: CoordinationStore, name: string, report: Report, log = logOf(store)) {
    this.store = store;
    this.owner = { what: `the tasks ${name}`, log };
    this.#report = report;
    this.#wall = wallForDueTimes(store.clock);
    this.#prefix = `tasks/${checkName(name)}/`;
  }

  /** What all processes compare times of tasks with, in whole milliseconds. */
  now(): number {
    return Math.max(Math.floor(this.#wall()), 0);
  }

  /**
   * Changes whenever there is something new to do. Earlier versions ring the key `bell`; to hear that on NATS would take a listing of the whole
   * queue at each change.
   */
  get bellPrefix(): string {
    return `${this.#prefix}${this.store.engine === 'NATS' ? 'bell/' : 'bell'}`;
  }

  /** Tells workers of a task for a time. They look by themselves, too, so nothing is lost when it fails. */
  ring(due: number): void {
    this.store.put(`${this.#prefix}bell/ring`, `${due}`).catch(unlessAway(this.#report));
  }

  /** Is there as long as a worker lives. */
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

  /** @throws MalformedError */
  async read(id: string, signal?: AbortSignal): Promise<StoredTask | null> {
    return this.readFor({ name: checkName(id) }, signal);
  }

  /** @throws MalformedError */
  async readFor({ name }: Pick<Reminder, 'name'>, signal?: AbortSignal): Promise<StoredTask | null> {
    const entry = await this.store.get(`${this.#prefix}tasks/${name}`, { signal });
    return entry === null ? null : { record: parseRecord(entry), revision: entry.revision };
  }

  /**
   * Adds a task behind those that this process has added for the same time.
   *
   * @param mayAdd - is asked once the task has its turn, and before anything is written
   * @returns null when it may not, or when there is a task with its id
   * @throws QuorateError with code `too-large`
   */
  async add(task: TaskRecord, signal: AbortSignal, mayAdd?: () => Promise<boolean>): Promise<StoredTask | null> {
    checkRoom(this.store, task);
    const turns = Turns.of(this.store);
    const turn = turns.take(task.due);
    let added: StoredTask | null = null;
    try {
      if (mayAdd === undefined || (await mayAdd())) added = await this.schedule({ ...task, ...turn }, 0n, signal);
      return added;
    } finally {
      if (added === null) turns.giveBack(task.due, turn);
    }
  }

  /**
   * Writes a task with a new `due` time.
   *
   * @param over - the revision that it must have; `0n`: there must be none
   * @returns null when another process was faster
   */
  async schedule(record: TaskRecord, over: bigint, signal: AbortSignal): Promise<StoredTask | null> {
    const { caps } = this.store;
    checkValue(this.store, JSON.stringify({ ...record, error: undefined })); // before it has a reminder
    const remind = (): Promise<Guard> => this.#remind(this.reminderOf(record), record.rank, signal);
    const scheduled = await this.#write(record, over, signal, async (put) => {
      while (caps.guards) {
        const written = await unlessRefused('not-held', put(await remind())); // a worker may remove the reminder
        if (written !== null) return written;
      }
      await remind();
      const revision = await put();
      await remind(); // in case that a worker removed it in between
      return revision;
    });
    if (scheduled === null) await this.#withdraw(this.reminderOf(record), signal).catch(this.#unlessGivenUp(signal));
    return scheduled;
  }

  #unlessGivenUp(signal: AbortSignal): (error: unknown) => void {
    return (error) => void (signal.aborted || unlessAway(this.#report)(error));
  }

  /** Removes the reminder of a write that did not happen. It stays if the task may have been postponed to that time. */
  async #withdraw(reminder: Reminder, signal: AbortSignal): Promise<void> {
    const task = await this.readFor(reminder, signal);
    const isUseless = task === null || (task.record.state === 'waiting' && task.record.due !== reminder.due);
    if (isUseless) await this.forget(reminder, task, signal);
  }

  /**
   * Writes a task whose `due` time stays.
   *
   * @param guard - writes only while this lock is held, on engines that can do so
   * @returns null when another process was faster
   */
  async update(task: StoredTask, record: TaskRecord, signal: AbortSignal, guard?: Guard): Promise<StoredTask | null> {
    const condition = this.store.caps.guards ? guard : undefined;
    return this.#write(record, task.revision, signal, (put) => put(condition));
  }

  /** The text of an error is cut until the task fits into a value. */
  async #write(
    wanted: TaskRecord,
    over: bigint,
    signal: AbortSignal,
    attempt: (put: Put) => Promise<bigint>,
  ): Promise<StoredTask | null> {
    const key = this.#key(wanted.id);
    let record = wanted;
    const put: Put = async (guard) => {
      try {
        return await this.store.put(key, JSON.stringify(record), { ifRevision: over, signal, ...(guard && { guard }) });
      } catch (error) {
        if (!isQuorateError(error, 'too-large') || record.error === undefined) throw error;
        record = { ...record, error: record.error.slice(0, record.error.length / 2) || undefined };
        return put(guard);
      }
    };
    let mayBeThere = false;
    return retryCall(this.store, signal, async () => {
      try {
        const revision = await attempt(put);
        return { record, revision };
      } catch (error) {
        if (!isQuorateError(error, 'conflict')) {
          mayBeThere = true;
          throw error;
        }
      }
      if (!mayBeThere) return null;
      const text = JSON.stringify(record);
      const entry = await this.store.get(key, { signal }); // perhaps an earlier attempt, whose answer was lost
      return entry?.text === text ? { record, revision: entry.revision } : null;
    });
  }

  /** Earlier versions take `run` with a rank for `look`, and run the task all the same. */
  async #remind({ key, isStart }: Reminder, rank: number | undefined, signal: AbortSignal): Promise<Guard> {
    const start = rank === undefined || rank === 0 ? 'run' : `run ${rank}`;
    return { key, token: await this.store.put(key, isStart ? start : 'look', { signal }) };
  }

  /** Times have as many digits, so that the earliest are listed first. */
  #reminderKey(name: string, due: number): string {
    return `${this.#prefix}due/${`${due}`.padStart(16, '0')}/${name}`;
  }

  /** The reminder of a task that was not postponed. */
  reminderOf({ id, due, state }: TaskRecord): Reminder {
    const name = checkName(id);
    return { key: this.#reminderKey(name, due), due, name, isStart: state === 'waiting' };
  }

  /** Has a task looked at later, and resolves with the new reminder. */
  async postpone(reminder: Reminder, due: number, seen: StoredTask | null, signal: AbortSignal): Promise<Reminder> {
    const { name } = reminder;
    const later = { key: this.#reminderKey(name, due), due, name, isStart: false };
    const isLate = seen?.record.state === 'running' && this.now() - reminder.due > LATE_MS;
    const key = `${this.#prefix}late/${name}`;
    const mark = isLate && { lateMark: { key, revision: await this.store.put(key, name, { signal }) } };
    await this.#remind(later, 0, signal);
    await this.forget(reminder, seen, signal);
    return { ...later, ...mark };
  }

  /** The marks of late tasks. The text of each is the end of its task's key. */
  async lateMarks(signal: AbortSignal): Promise<readonly Entry[]> {
    return (await this.store.list(`${this.#prefix}late/`, { limit: MAX_MARKS, signal })).entries;
  }

  /** Removes a mark, unless a later attempt has written it again. */
  async unmarkLate({ key, revision }: LateMark, signal: AbortSignal): Promise<void> {
    await this.#delete(key, revision, signal);
  }

  /**
   * Removes a reminder that is of no use for a task as it was seen. If the task has changed since, it may need the reminder: then it stays.
   */
  async forget({ key, name }: Reminder, seen: StoredTask | null, signal: AbortSignal): Promise<void> {
    const taskKey = `${this.#prefix}tasks/${name}`;
    if (seen !== null && this.store.caps.guards) {
      const guard = { key: taskKey, token: seen.revision };
      await unlessRefused('not-held', this.store.delete(key, { signal, guard }));
      return;
    }
    await this.store.delete(key, { signal });
    const entry = await this.store.get(taskKey, { signal });
    const record = entry === null ? null : this.#recordIn(entry);
    if (record !== null && this.reminderOf(record).key === key)
      await this.#remind(this.reminderOf(record), record.rank, signal);
  }

  #recordIn(entry: Entry): TaskRecord | null {
    return unlessThrown(() => parseRecord(entry)) ?? null;
  }

  /** The first reminders by key, sorted by their turns. */
  async reminders(limit: number, signal?: AbortSignal): Promise<readonly Reminder[]> {
    const prefix = `${this.#prefix}due/`;
    const { entries } = await this.store.list(prefix, { limit, signal });
    const reminders = entries.map(({ key, text, revision }) => {
      const [due = '', name = ''] = key.slice(prefix.length).split('/');
      const [what, rank] = text.split(' ');
      const turn = { due: /^\d+$/.test(due) ? Number(due) : 0, rank: Number(rank) || 0, revision };
      return { key, name, isStart: what === 'run', ...turn };
    });
    return reminders.sort((a, b) => a.due - b.due || a.rank - b.rank || Number(a.revision - b.revision));
  }

  /** About how many tasks there are; it may stop counting at the limit. A user who may not count keys lists them. */
  async count(limit: number): Promise<number> {
    const counted = await unlessRefused('unauthorized', countKeys(this.store, `${this.#prefix}tasks/`));
    return counted ?? (await this.reminders(limit)).length;
  }

  /** Deletes a task with its reminder; says whether it was still the same. */
  async remove({ record, revision }: StoredTask, signal: AbortSignal, reminder?: Reminder): Promise<boolean> {
    const remove = (): Promise<boolean> => this.#delete(this.#key(record.id), revision, signal);
    const isRemoved = await (record.state === 'failed' ? this.reviving(record, signal, remove) : remove());
    if (isRemoved)
      await this.forget(reminder ?? this.reminderOf(record), null, signal).catch(this.#unlessGivenUp(signal));
    return isRemoved;
  }

  async #delete(key: string, ifRevision: bigint, signal?: AbortSignal): Promise<boolean> {
    return (await unlessRefused('conflict', this.store.delete(key, { ifRevision, signal }))) !== null;
  }

  #failedKey({ id }: TaskRecord): string {
    return `${this.#prefix}failed/${checkName(id)}`;
  }

  /** Gives a task up by an action that says whether it did. A note is written first, so that people find the task. */
  async givingUp(record: TaskRecord, signal: AbortSignal, action: () => Promise<boolean>): Promise<boolean> {
    const key = this.#failedKey(record);
    const note = await this.store.put(key, record.id, { signal });
    if (await action()) return true;
    const state = (await this.read(record.id, signal))?.record.state;
    if (state !== 'failed' && state !== 'running') await this.#delete(key, note, signal);
    return false;
  }

  /** Changes a task that was given up by an action that says whether it did. Removes the note, unless it is given up again meanwhile. */
  async reviving(record: TaskRecord, signal: AbortSignal, action: () => Promise<boolean>): Promise<boolean> {
    const note = await this.store.get(this.#failedKey(record), { signal });
    const isChanged = await action();
    if (isChanged && note !== null) await this.#delete(note.key, note.revision);
    return isChanged;
  }

  /** Which tasks may have been given up. */
  async markedFailed(options: ListOptions): Promise<readonly string[]> {
    const { entries } = await this.store.list(`${this.#prefix}failed/`, options);
    return entries.map(({ text }) => text);
  }
}
