/**
 * Read-only helpers for the queries of the embedded job engine. Jobs are identified by an internal `number`. A row's
 * `at` is the time the job becomes ready while it waits, and its finish time afterwards.
 */
import { byteLength } from '../../../core/utf8.ts';
import { cancelMarkOf } from '../engine-parts.ts';
import {
  MAX_RESPONSE_BYTES,
  MAX_BATCH,
  type ChildOutcome,
  type JobCounts,
  type JobStalls,
  type StoredJob,
} from '../engine.ts';
import {
  sortableInt,
  firstRow,
  indexKey,
  sortablePriority,
  rowAt,
  statsOf,
  TOP_PRIORITY,
  unpack,
  prefixRange,
  type ReadableState,
  type Row,
} from './rows.ts';

type NullableString = string | null;

/** A job in its wire format: its number, packed row, input, metadata, progress, checkpoint and outcome. */
export type WireJob = readonly [
  number,
  row: string,
  input: string,
  meta: string,
  NullableString,
  NullableString,
  NullableString,
];

/** The overhead of each child in a response, in addition to its outcome. */
const CHILD_BYTES = 32;

export function toWireJob(state: ReadableState, number: number): WireJob {
  const { rows, input, meta, progress, checkpoint, outcome } = state;
  return [
    number,
    rows.get(number)!,
    input.get(number)!,
    meta.get(number) ?? '',
    progress.get(number) ?? null,
    checkpoint.get(number) ?? null,
    outcome.get(number) ?? null,
  ];
}

/** Decodes a job from its wire format. Also returns whether the lease of its last attempt expired. */
export function fromWireJob([number, row, input, meta, progress, checkpoint, outcome]: WireJob): [StoredJob, boolean] {
  const { queue, id, key, priority, state, attempts, token, children, addedAt, runAt, at, wasLost, parent } = unpack(
    number,
    row,
  );
  const finishedAt = state === 'done' || state === 'dead' ? at : null;
  // prettier-ignore
  const job = { queue, id, key, priority, input, meta, state, attempts, token, children, addedAt, runAt, finishedAt, progress, checkpoint, outcome };
  if (parent !== null) Object.assign(job, { isChild: true });
  const cancelled = cancelMarkOf(outcome);
  if (cancelled === undefined) return [job, wasLost];
  return [{ ...job, outcome: null, ...(state === 'running' && { cancelled }) }, wasLost];
}

/** An upper bound on the encoded size of the values. */
export function bytesOf(values: readonly (number | NullableString)[]): number {
  let bytes = 1;
  for (const value of values) bytes += typeof value === 'string' ? 3 + byteLength(value) : value === null ? 1 : 9;
  return bytes;
}

/** The first job in `ready` for each priority, from `priority` downwards. These jobs may not be due yet. */
export function* priorityHeads(
  state: ReadableState,
  queue: string,
  priority = TOP_PRIORITY,
): Generator<Row, undefined> {
  for (;;) {
    const row = firstRow(state, state.ready, prefixRange(queue, sortablePriority(priority)));
    if (row === undefined) return;
    priority = row.priority - 1;
    yield row;
  }
}

export function countsOf(state: ReadableState, queue: string): JobCounts {
  const { waiting, running, done, dead, isPaused, ...stats } = statsOf(state, queue);
  const { time } = state.context;
  let { delayed } = stats;
  let oldestMs = 0;
  for (const count of state.delays.values({ from: indexKey(queue, ''), to: indexKey(queue, sortableInt(time + 1)) }))
    delayed -= count;
  for (const { at } of priorityHeads(state, queue)) oldestMs = Math.max(oldestMs, time - at!);
  return { waiting, running, done, dead, delayed, oldestMs, isPaused };
}

/**
 * Finds the key whose next job has waited longest behind a started job. `state.lines` holds each key's queued jobs. See
 * `JobStalls.blocked`.
 */
export function longestBlocked(state: ReadableState, queue: string): JobStalls['blocked'] {
  let blocked: JobStalls['blocked'] = null;
  let earliest = state.context.time + 1;
  let remaining = MAX_BATCH;
  for (const queueKey of state.started.keys(prefixRange(queue))) {
    const next = firstRow(state, state.lines, prefixRange(queueKey));
    if (next?.at === null && next.runAt !== null && next.runAt < earliest) {
      earliest = next.runAt;
      blocked = { key: next.key!, dueAt: next.runAt };
    }
    if (--remaining === 0) break;
  }
  return blocked;
}

/** The outcomes of a job's children, starting at index `from`, as many as fit in one response. */
export function outcomesOf(
  state: ReadableState,
  queue: string,
  id: string,
  from: number,
  maxBytes = Infinity,
): ChildOutcome[] {
  const parent = state.numbers.get(indexKey(queue, id));
  const found: ChildOutcome[] = [];
  let bytes = 0;
  for (const child of parent === undefined ? [] : state.children.values({ prefix: [parent], from: [parent, from] })) {
    bytes += bytesOf([child.outcome]);
    if (found.length > 0 && bytes + found.length * CHILD_BYTES > maxBytes) break;
    found.push(child);
    if (bytes > MAX_RESPONSE_BYTES) break;
  }
  return found;
}

/** The retention limits beyond which a sweep removes finished jobs. */
export interface SweepRule {
  readonly state: 'done' | 'dead';
  readonly maxAgeMs: number;
  readonly maxCount: number;
}

/** Up to `limit` of the oldest finished jobs that a rule does not keep. */
export function expiredJobs(state: ReadableState, queue: string, rule: SweepRule, limit: number): Row[] {
  const excess = statsOf(state, queue)[rule.state] - rule.maxCount;
  const rows: Row[] = [];
  for (const number of state.finished.values(prefixRange(indexKey(queue, rule.state)))) {
    const row = rowAt(state, number);
    if (rows.length >= excess && state.context.time - row.at! <= rule.maxAgeMs) break;
    if (rows.push(row) === limit) break;
  }
  return rows;
}
