import { stringifyStored } from '../../../../core/codec/stored-json.ts';
import { MalformedError, QuorateError } from '../../../../core/errors.ts';
import { count, objectOf, oneOf, optional, parseFields, text } from '../../../../core/fields.ts';
import { byteLength } from '../../../../core/utf8.ts';
import type { Entry } from '../../entry.ts';
import type { CoordinationStore } from '../../store.ts';
import { parseObject } from '../json.ts';

/**
 * The state of a task. `waiting`: not yet due, or waiting for a worker. `running`: a worker has it. `split`: waiting
 * for its parts. `done`: it has a result. `failed`: it failed permanently, and needs an operator.
 */
export type TaskState = 'waiting' | 'running' | 'split' | 'done' | 'failed';

/** The stored form of a task. */
export interface TaskRecord {
  readonly id: string;
  readonly state: TaskState;
  /**
   * When the task next needs attention, in milliseconds since 1970: to run it, to check that its worker is alive, or to
   * delete it.
   */
  readonly due: number;
  /** Orders the waiting tasks of one millisecond. */
  readonly rank?: number | undefined;
  /** Distinguishes the task from earlier tasks with the same id: its revision when it was first started. */
  readonly run?: string | undefined;
  readonly input: unknown;
  /** How many times the task has been started. */
  readonly attempts: number;
  /** The worker that is running the task. */
  readonly worker?: string | undefined;
  readonly checkpoint?: unknown;
  readonly result?: unknown;
  /** Why the last attempt failed. For a task that is done: why its result was not kept. */
  readonly error?: string | undefined;
  /**
   * Set on a subtask (a part of a split task): the parent's `id` and `run`, and this part's index. Stored format: early
   * releases omit `run`.
   */
  readonly parent?: { readonly id: string; readonly part: number; readonly run?: string | undefined } | undefined;
  /** The number of parts, once the task has been split. */
  readonly parts?: number | undefined;
  /** The number of consecutive finished parts, counted from the first. */
  readonly partsOver?: number | undefined;
}

/** Whether the task is done or has failed permanently. */
export function isFinished({ state }: TaskRecord): boolean {
  return state === 'done' || state === 'failed';
}

/** Whether a task is a part of `parentTask`, and not of an earlier task with the same id. */
export function isPartOf({ parent }: TaskRecord, parentTask: TaskRecord): boolean {
  return parent?.id === parentTask.id && (parent.run === undefined || parent.run === parentTask.run);
}

/** The bytes of a task's value that are reserved for `run` and `worker`. */
const RESERVED_BYTES = 128;

/**
 * Checks that a new task will still fit the store's value limit after a worker has claimed it and added its own fields.
 *
 * @throws QuorateError with code `too-large`
 */
export function checkTaskSize({ engine, caps }: CoordinationStore, record: TaskRecord): void {
  const bytes = byteLength(stringifyStored(record)) + RESERVED_BYTES;
  if (bytes <= caps.maxValueBytes) return;
  const why = `the task ${record.id} needs ${bytes} bytes while it runs, but ${engine} allows ${caps.maxValueBytes}`;
  throw new QuorateError('too-large', `${why}; store its input elsewhere, and pass a reference`);
}

/** The fields that a worker relies on. A record keeps its other fields, which may come from a newer release. */
const CHECKED_FIELDS = /* @__PURE__ */ (() => ({
  id: text,
  state: oneOf('waiting', 'running', 'split', 'done', 'failed'),
  due: count,
  attempts: count,
  worker: optional(text),
  parent: optional(objectOf({ id: text, part: count })),
  parts: optional(count),
  partsOver: optional(count),
}))();

/**
 * Parses and validates a stored task.
 *
 * @throws MalformedError if another program or a newer version wrote the entry
 */
export function parseRecord(entry: Entry): TaskRecord {
  const record = parseObject(entry.text);
  if (parseFields(record, CHECKED_FIELDS) !== undefined) return record as TaskRecord;
  throw new MalformedError(`this version cannot read the task in ${entry.key}; upgrade quorate, or delete the key`);
}
