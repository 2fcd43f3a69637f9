import { MalformedError, QuorateError } from '../../../../base/core/errors.js';
import { isCount } from '../../../../base/core/parsing.js';
import { byteLength } from '../../../../base/core/utf8.js';
import type { Entry } from '../../entry.js';
import type { CoordinationStore } from '../../store.js';
import { parseObject } from '../json.js';

const STATES: readonly TaskState[] = ['waiting', 'running', 'split', 'done', 'failed'];

/**
 * The state of a task. `waiting`: not yet due, or waiting for a worker. `running`: a worker has it. `split`: waiting
 * for its parts. `done`: it has a result. `failed`: it failed permanently, and needs an operator.
 */
export type TaskState = 'waiting' | 'running' | 'split' | 'done' | 'failed';

/** A task as the store has it. */
export interface TaskRecord {
  readonly id: string;
  readonly state: TaskState;
  /** When something is to be done with it, in milliseconds since 1970: run it, see whether its worker is alive, delete it. */
  readonly due: number;
  /** Orders the waiting tasks of one millisecond. */
  readonly rank?: number | undefined;
  /** Tells it from other tasks that had its id: the revision that it had when it was first begun. */
  readonly run?: string | undefined;
  readonly input: unknown;
  /** How often it was begun. */
  readonly attempts: number;
  /** Which worker has it. */
  readonly worker?: string | undefined;
  readonly checkpoint?: unknown;
  readonly result?: unknown;
  /** Why the last attempt failed. */
  readonly error?: string | undefined;
  /** The task of which this one is a part, and which part. Earlier versions write no `run`. */
  readonly parent?: { readonly id: string; readonly part: number; readonly run?: string | undefined } | undefined;
  /** How many parts it has, once it was split. */
  readonly parts?: number | undefined;
  /** How many parts are over: none before the first that is not. */
  readonly partsOver?: number | undefined;
}

/** Whether it has ended, with a result or without one. */
export function isOver({ state }: TaskRecord): boolean {
  return state === 'done' || state === 'failed';
}

/** Whether a task is a part of another one, and not of an earlier one with that id. */
export function isPartOf({ parent }: TaskRecord, whole: TaskRecord): boolean {
  return parent?.id === whole.id && (parent.run === undefined || parent.run === whole.run);
}

/** What a task must leave free of a value for `run` and `worker`, in bytes. */
const ROOM_BYTES = 128;

/** @throws QuorateError with code `too-large` for a new task that no worker could take */
export function checkRoom({ engine, caps }: CoordinationStore, record: TaskRecord): void {
  const bytes = byteLength(JSON.stringify(record)) + ROOM_BYTES;
  if (bytes <= caps.maxValueBytes) return;
  const why = `the task ${record.id} needs ${bytes} bytes while it runs, but ${engine} allows ${caps.maxValueBytes}`;
  throw new QuorateError('too-large', `${why}; store its input elsewhere, and pass a reference`);
}

/** @throws MalformedError for what another program wrote, or a later version of this one */
export function parseRecord({ key, text }: Entry): TaskRecord {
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
  throw new MalformedError(`this version cannot read the task in ${key}; upgrade quorate, or delete the key`);
}
