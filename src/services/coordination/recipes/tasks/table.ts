import { isQuorateError, MalformedError } from '../../../../base/core/errors.js';
import { isCount } from '../../../../base/core/parsing.js';
import type { Report } from '../../../../base/core/report.js';
import { unlessAway } from '../../background.js';
import { checkName } from '../../checks.js';
import type { Entry } from '../../entry.js';
import { unlessRefused } from '../../errors.js';
import type { CoordinationStore, Guard, ListOptions } from '../../store.js';
import { retryCall } from '../../waits.js';
import { parseObject } from '../json.js';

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
}

/**
 * Tasks in a store, and a timetable beside them: keys in the order of time, so that the next ones are found without reading all.
 *
 * A task always has a reminder at its `due` time or later. So reminders are written first, and tasks on the condition that the reminder is still
 * there. One that leads to nothing is harmless: a worker removes it when its time comes.
 */
export class TaskTable {
  readonly store: CoordinationStore;
  readonly #report: Report;
  readonly #prefix: string;

  /** @throws InvalidOptionError */
  constructor(store: CoordinationStore, name: string, report: Report) {
    this.store = store;
    this.#report = report;
    this.#prefix = `tasks/${checkName(name)}/`;
  }

  /** What all processes compare times of tasks with, in whole milliseconds. */
  now(): number {
    return Math.max(Math.floor(this.store.clock.wall()), 0);
  }

  /** Changes whenever there is something new to do soon. */
  get bellKey(): string {
    return `${this.#prefix}bell`;
  }

  /** Wakes workers that wait. They look by themselves, too, so nothing is lost when it fails. */
  ring(): void {
    this.store.put(this.bellKey, '').catch(unlessAway(this.#report));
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
   * Writes a task with a new `due` time.
   *
   * @param over - the revision that it must have; `0n`: there must be none
   * @returns null when another process was faster
   */
  async schedule(record: TaskRecord, over: bigint, signal: AbortSignal): Promise<StoredTask | null> {
    const { caps } = this.store;
    const isStart = record.state === 'waiting';
    const remind = (): Promise<Guard> => this.#remind(checkName(record.id), record.due, isStart, signal);
    return this.#write(record, over, signal, async (put) => {
      while (caps.guards) {
        const written = await unlessRefused('not-held', put(await remind())); // a worker may remove the reminder
        if (written !== null) return written;
      }
      await remind();
      const revision = await put();
      await remind(); // in case that a worker removed it in between
      return revision;
    });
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

  async #write(
    record: TaskRecord,
    over: bigint,
    signal: AbortSignal,
    attempt: (put: (guard?: Guard) => Promise<bigint>) => Promise<bigint>,
  ): Promise<StoredTask | null> {
    const key = this.#key(record.id);
    const text = JSON.stringify(record);
    const put = (guard?: Guard): Promise<bigint> =>
      this.store.put(key, text, { ifRevision: over, signal, ...(guard === undefined ? {} : { guard }) });
    let mayBeThere = false;
    return retryCall(this.store, signal, async () => {
      try {
        return { record, revision: await attempt(put) };
      } catch (error) {
        if (!isQuorateError(error, 'conflict')) {
          mayBeThere = true;
          throw error;
        }
      }
      if (!mayBeThere) return null;
      const entry = await this.store.get(key, { signal }); // perhaps an earlier attempt, whose answer was lost
      return entry?.text === text ? { record, revision: entry.revision } : null;
    });
  }

  async #remind(name: string, due: number, isStart: boolean, signal: AbortSignal): Promise<Guard> {
    const key = this.#reminderKey(name, due);
    return { key, token: await this.store.put(key, isStart ? 'run' : 'look', { signal }) };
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
    const { key } = await this.#remind(name, due, false, signal);
    await this.forget(reminder, seen, signal);
    return { key, due, name, isStart: false };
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
    const reminder = entry === null ? null : this.#reminderIn(entry);
    if (reminder?.key === key) await this.#remind(name, reminder.due, reminder.isStart, signal);
  }

  #reminderIn(entry: Entry): Reminder | null {
    try {
      return this.reminderOf(parseRecord(entry));
    } catch {
      return null;
    }
  }

  /** The first reminders. */
  async reminders(limit: number, signal?: AbortSignal): Promise<readonly Reminder[]> {
    const prefix = `${this.#prefix}due/`;
    const { entries } = await this.store.list(prefix, { limit, signal });
    return entries.map(({ key, text }) => {
      const [due = '', name = ''] = key.slice(prefix.length).split('/');
      return { key, name, due: /^\d+$/.test(due) ? Number(due) : 0, isStart: text === 'run' };
    });
  }

  /** Deletes a task; says whether it was still the same. */
  async remove({ record, revision }: StoredTask, signal?: AbortSignal): Promise<boolean> {
    const isRemoved = await this.#delete(this.#key(record.id), revision, signal);
    if (isRemoved && record.state === 'failed') await this.store.delete(this.#failedKey(record));
    return isRemoved;
  }

  async #delete(key: string, ifRevision: bigint, signal?: AbortSignal): Promise<boolean> {
    return (await unlessRefused('conflict', this.store.delete(key, { ifRevision, signal }))) !== null;
  }

  #failedKey({ id }: TaskRecord): string {
    return `${this.#prefix}failed/${checkName(id)}`;
  }

  /** Notes that a task is given up, before it is, so that people find it. */
  async markFailed(record: TaskRecord, signal: AbortSignal): Promise<void> {
    await this.store.put(this.#failedKey(record), record.id, { signal });
  }

  /** Does something with a task that was given up, and removes the note, unless it is given up again meanwhile. */
  async reviving<Result>(record: TaskRecord, signal: AbortSignal, action: () => Promise<Result>): Promise<Result> {
    const note = await this.store.get(this.#failedKey(record), { signal });
    const result = await action();
    if (note !== null) await this.#delete(note.key, note.revision);
    return result;
  }

  /** Which tasks may have been given up. */
  async markedFailed(options: ListOptions): Promise<readonly string[]> {
    const { entries } = await this.store.list(`${this.#prefix}failed/`, options);
    return entries.map(({ text }) => text);
  }
}

const STATES: readonly TaskState[] = ['waiting', 'running', 'split', 'done', 'failed'];

/**
 * `waiting`: for its time, or for a worker. `running`: a worker has it. `split`: it waits for its parts. `done`: it has a result. `failed`: it was
 * given up, and waits for people.
 */
export type TaskState = 'waiting' | 'running' | 'split' | 'done' | 'failed';

/** A task as the store has it. */
export interface TaskRecord {
  readonly id: string;
  readonly state: TaskState;
  /** When something is to be done with it, in milliseconds since 1970: run it, see whether its worker is alive, delete it. */
  readonly due: number;
  readonly input: unknown;
  /** How often it was begun. */
  readonly attempts: number;
  /** Which worker has it. */
  readonly worker?: string | undefined;
  readonly checkpoint?: unknown;
  readonly result?: unknown;
  /** Why the last attempt failed. */
  readonly error?: string | undefined;
  /** The task of which this one is a part, and which part. */
  readonly parent?: { readonly id: string; readonly part: number } | undefined;
  /** How many parts it has, once it was split. */
  readonly parts?: number | undefined;
  /** How many parts are over: none before the first that is not. */
  readonly partsOver?: number | undefined;
}

/** Whether it has ended, with a result or without one. */
export function isOver({ state }: TaskRecord): boolean {
  return state === 'done' || state === 'failed';
}

/** @throws MalformedError for what another program wrote, or a later version of this one */
function parseRecord({ key, text }: Entry): TaskRecord {
  const record = (parseObject(text) ?? {}) as { readonly [Field in keyof TaskRecord]?: unknown };
  const { id, state, due, attempts, parent = { id: '', part: 0 }, parts = 0, partsOver = 0 } = record;
  const { id: parentId, part } = Object(parent) as { readonly id?: unknown; readonly part?: unknown };
  const isRecord =
    typeof id === 'string' &&
    STATES.includes(state as TaskState) &&
    [due, attempts, part, parts, partsOver].every(isCount) &&
    typeof parentId === 'string' &&
    ['string', 'undefined'].includes(typeof record.worker);
  if (isRecord) return record as TaskRecord;
  throw new MalformedError(`${key} holds no task that this version knows; run a later one, or delete it`);
}
