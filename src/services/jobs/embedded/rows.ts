import { counter } from '../../../replication/state/collections/counter.ts';
import type { Range } from '../../../replication/state/collections/keys.ts';
import { map } from '../../../replication/state/collections/map.ts';
import { orderedMap, type OrderedMapReader } from '../../../replication/state/collections/ordered-map.ts';
import type { CommandState, QueryState } from '../../../replication/state/define.ts';
import type { ChildOutcome, Claim, JobState } from '../engine.ts';

/*
 * The replicated collections in which the embedded engine stores and indexes jobs. Each job has a unique number that is
 * never reused. Rows and index keys are strings, which take half the memory of tuples. Each key begins with its queue,
 * and NUL separates its parts.
 */
export const collections = {
  queues: orderedMap<string, QueueStats>(),
  /** The number of each job, by its id. */
  numbers: orderedMap<string, number>(),
  /** Each job's row, encoded by {@link pack}. */
  rows: orderedMap<number, string>(),
  // Payloads are stored separately, so that a change to a row does not write them to the log again.
  input: orderedMap<number, string>(),
  meta: orderedMap<number, string>(),
  progress: orderedMap<number, string>(),
  checkpoint: orderedMap<number, string>(),
  outcome: orderedMap<number, string>(),
  /**
   * The waiting jobs that are not blocked by their key or their children, sorted by priority and then by start time.
   */
  ready: orderedMap<string, number>(),
  /** The number of delayed jobs in `ready`, by start time. Past times are removed gradually. */
  delays: orderedMap<string, number>(),
  /** The jobs in `ready` that their key's rate limit has postponed, by their new start time. */
  throttled: orderedMap<string, number>(),
  /** Running jobs, by the end of their lease. */
  leases: orderedMap<string, number>(),
  /** Done and dead jobs, in the order in which they ended. */
  finished: orderedMap<string, number>(),
  /** The jobs of each key that have not started, in order. Only the first can be in `ready`. */
  lines: orderedMap<string, number>(),
  /** How many jobs of a key have started and not finished, if any have. */
  started: orderedMap<string, number>(),
  /**
   * The token buckets of rate-limited queues and keys: the last start, and the refill time from then. A full bucket
   * expires.
   */
  buckets: map<string, readonly [at: number, fillMs: number]>(),
  children: orderedMap<[parent: number, index: number], ChildOutcome>(),
  schedules: orderedMap<string, string>(),
  /** The `dueAt` of each schedule that has one, by name. */
  dueTimes: orderedMap<string, number>(),
  /**
   * Schedule names, ordered by `dueAt`. Stored format: 0.2 left stale entries here and in `dueTimes` when it
   * deleted a schedule.
   */
  due: orderedMap<string, string>(),
  /** The source of job numbers and `order` values. */
  sequence: counter(),
  /** How many empty queues have been deleted. */
  forgotten: counter(),
  /** The total size that counts towards `maxBytes`. */
  bytes: counter(),
};

export type ReadableState = QueryState<typeof collections>;
export type WritableState = CommandState<typeof collections>;

/** The kinds of change that can be watched. */
export type Topic = 'ready' | 'finished' | 'cancelled' | 'due';

/** The totals of a queue, and for each topic the index of the last command that woke its watchers. */
export interface QueueStats extends Record<JobState, number>, Partial<Record<Topic, number>> {
  /** The sum of the queue's entries in `delays`. */
  delayed: number;
  schedules: number;
  isPaused: boolean;
  /**
   * The `keyConcurrency` limit sent with the most recent claim. A key's next job enters `ready` only while the key is
   * below this limit.
   */
  keyConcurrency: number;
  /** The rate-limit window sent with the most recent claim. It is part of the key of the queue's token bucket. */
  windowMs?: number | undefined;
  /** The retention limits for done jobs, as sent with the most recent claim. */
  keepDone?: Claim['keepDone'];
  /** Whether the worker of the last claim has set `keep.dead`. */
  keepsDead?: boolean | undefined;
  history?: History;
  /** A cursor in `finished`: the dead jobs up to it have been checked, and none of them was cancelled. */
  failedUntil?: string;
}

/**
 * Counters for the size of a queue's done and cancelled jobs, which the memory quota can evict. Stored format: if
 * `jobs` or `finished` differs from the queue's stats, an older version has changed the queue, and counting restarts.
 */
export interface History {
  /** The sequence number at which counting began. The byte totals include only jobs whose `order` is higher. */
  readonly since: number;
  /** The number of all finished jobs at the last update. */
  jobs: number;
  /** A copy of `QueueStats.finished` (the index of the last command that finished a job) at the last update. */
  finished: number | undefined;
  /** The number of done jobs that `doneBytes` does not include. */
  uncountedDone: number;
  uncountedDead: number;
  doneBytes: number;
  cancelledBytes: number;
}

const EMPTY_STATS: Readonly<QueueStats> = {
  waiting: 0,
  running: 0,
  done: 0,
  dead: 0,
  delayed: 0,
  schedules: 0,
  isPaused: false,
  keyConcurrency: 1,
  ready: 0,
  finished: 0,
  cancelled: 0,
  due: 0,
};

export const PAYLOADS = ['input', 'meta', 'progress', 'checkpoint', 'outcome'] as const;

/** A job without its string payloads. */
export interface Row {
  readonly number: number;
  readonly queue: string;
  readonly id: string;
  readonly key: string | null;
  readonly priority: number;
  readonly addedAt: number;
  state: JobState;
  /** The job's sequence number: assigned when it is added, and again when it finishes. */
  order: number;
  runAt: number | null;
  /**
   * When the job can start, when its lease ends, or when it finished, depending on its state. `null` while the job
   * waits for its key or its children.
   */
  at: number | null;
  /**
   * The id of the claim that last started the job. `null` if the job has not started since it was added or manually
   * retried.
   */
  claim: string | null;
  attempts: number;
  token: number;
  /** Whether the lease of the previous attempt expired. */
  wasLost: boolean;
  readonly children: number;
  /** The number of unfinished children. */
  openChildren: number;
  readonly parent: readonly [parent: number, index: number] | null;
}

/** Whether an unfinished job has a key and has not started. */
export function isQueuedByKey({ key, claim }: Row): boolean {
  return key !== null && claim === null;
}

const STATES = ['waiting', 'running', 'done', 'dead'] as const;

/**
 * Encodes a row as NUL-separated fields. `null` is an empty field, so nullable strings get the prefix `=`. Times and
 * `order` are stored as deltas, to save space.
 */
export function pack(row: Row): string {
  const { addedAt, runAt, at, key, claim, parent } = row;
  return [
    row.queue,
    row.id,
    key === null ? null : `=${key}`,
    row.priority,
    addedAt,
    STATES.indexOf(row.state),
    row.order - row.number,
    runAt === null ? null : runAt - addedAt,
    at === null ? null : at - addedAt,
    claim === null ? null : `=${claim}`,
    row.attempts,
    row.token,
    Number(row.wasLost),
    row.children,
    row.openChildren,
    parent?.[0],
    parent?.[1],
  ].join('\0');
}

export function unpack(number: number, text: string): Row {
  const fields = text.split('\0');
  const addedAt = Number(fields[4]);
  return {
    number,
    queue: fields[0]!,
    id: fields[1]!,
    key: fields[2] === '' ? null : fields[2]!.slice(1),
    priority: Number(fields[3]),
    addedAt,
    state: STATES[Number(fields[5])]!,
    order: number + Number(fields[6]),
    runAt: fields[7] === '' ? null : addedAt + Number(fields[7]),
    at: fields[8] === '' ? null : addedAt + Number(fields[8]),
    claim: fields[9] === '' ? null : fields[9]!.slice(1),
    attempts: Number(fields[10]),
    token: Number(fields[11]),
    wasLost: fields[12] === '1',
    children: Number(fields[13]),
    openChildren: Number(fields[14]),
    parent: fields[15] === '' ? null : [Number(fields[15]), Number(fields[16])],
  };
}

/** The row of a job that is known to exist. */
export function rowAt({ rows }: ReadableState, number: number): Row {
  return unpack(number, rows.get(number)!);
}

export function rowOf(state: ReadableState, queue: string, id: string): Row | undefined {
  const number = state.numbers.get(indexKey(queue, id));
  return number === undefined ? undefined : rowAt(state, number);
}

/** The first row in a range of an index. */
export function firstRow(
  state: ReadableState,
  index: OrderedMapReader<string, number>,
  range: Range<string>,
): Row | undefined {
  for (const [, number] of index.entries(range)) return rowAt(state, number);
  return undefined;
}

export function statsOf({ queues }: ReadableState, queue: string): Readonly<QueueStats> {
  return queues.get(queue) ?? EMPTY_STATS;
}

/**
 * Builds an index key from a queue name and further parts. It uses `join`, because a string built with `+` keeps its
 * parts in memory.
 */
export function indexKey(...names: [queue: string, ...string[]]): string {
  return names.join('\0');
}

/** The range of index keys under a prefix, starting at `from`. */
export function prefixRange(prefix: string, from = ''): { from: string; to: string } {
  return { from: indexKey(prefix, from), to: `${prefix}\x01` };
}

/** Encodes an integer below 2^48 as eight characters that sort in numeric order. */
export function sortableInt(number: number): string {
  return fourDigits(Math.floor(number / 2 ** 24)) + fourDigits(number % 2 ** 24);
}

/** Encodes 24 bits as four base-64 digits that sort in numeric order. */
function fourDigits(bits: number): string {
  return String.fromCharCode(48 + (bits >> 18), 48 + ((bits >> 12) & 63), 48 + ((bits >> 6) & 63), 48 + (bits & 63));
}

export const TOP_PRIORITY = 1000;

/** Two characters that sort higher priorities first. */
export function sortablePriority(priority: number): string {
  return fourDigits(TOP_PRIORITY - priority).slice(2);
}
