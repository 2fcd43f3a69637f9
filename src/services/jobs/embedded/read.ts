import { byteLength } from '../../engine-client/texts.js';
import {
  MAX_ANSWER_BYTES,
  type ChildOutcome,
  type JobCounts,
  type JobPage,
  type JobState,
  type StoredJob,
} from '../engine.js';
import {
  digits,
  firstRow,
  named,
  rank,
  rowAt,
  tallyOf,
  TOP_PRIORITY,
  unpack,
  within,
  type Readable,
  type Row,
} from './rows.js';

type Text = string | null;

/** A job as it is sent. */
export type SentJob = readonly [number, row: string, input: string, meta: string, Text, Text, Text];

/** How many jobs one query looks at for a list. */
const MOST_SCANNED = 10_000;

/** What a child takes in an answer besides its outcome. */
const CHILD_BYTES = 32;

export function sentJob(state: Readable, number: number): SentJob {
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

/** A job as the seam has it, and whether the lease of its last attempt ran out. */
export function receivedJob([number, row, input, meta, progress, checkpoint, outcome]: SentJob): [StoredJob, boolean] {
  const { queue, id, key, priority, state, attempts, token, children, addedAt, runAt, at, wasLost } = unpack(
    number,
    row,
  );
  const finishedAt = state === 'done' || state === 'dead' ? at : null;
  // prettier-ignore
  const job = { queue, id, key, priority, input, meta, state, attempts, token, children, addedAt, runAt, finishedAt, progress, checkpoint, outcome };
  return [job, wasLost];
}

/** How many bytes some values take in a message at most. */
export function bytesOf(values: readonly (number | Text)[]): number {
  let bytes = 1;
  for (const value of values) bytes += typeof value === 'string' ? 3 + byteLength(value) : value === null ? 1 : 9;
  return bytes;
}

/** The first ready job of each priority, from one downwards. It may be due later. */
export function* heads(state: Readable, queue: string, priority = TOP_PRIORITY): Generator<Row, undefined> {
  for (;;) {
    const row = firstRow(state, state.ready, within(queue, rank(priority)));
    if (row === undefined) return;
    priority = row.priority - 1;
    yield row;
  }
}

export function countsOf(state: Readable, queue: string): JobCounts {
  const { waiting, running, done, dead, isPaused, ...tally } = tallyOf(state, queue);
  const { time } = state.context;
  let [delayed, oldestMs] = [tally.delayed, 0];
  for (const count of state.delays.values({ from: named(queue, ''), to: named(queue, digits(time + 1)) }))
    delayed -= count;
  for (const { at } of heads(state, queue)) oldestMs = Math.max(oldestMs, time - at!);
  return { waiting, running, done, dead, delayed, oldestMs, isPaused };
}

/** A page of jobs. It may be empty and have a next one, when the jobs that it looked at were in other states. */
export function pageOf(
  state: Readable,
  queue: string,
  wanted: JobState,
  after: Text,
  limit: number,
  roomBytes = Infinity,
): JobPage<SentJob> {
  const jobs: SentJob[] = [];
  let [bytes, scanned, next] = [0, 0, after];
  for (const [place, number] of tallyOf(state, queue)[wanted] === 0 ? [] : candidates(state, queue, wanted, after)) {
    if (++scanned > MOST_SCANNED) return { jobs, next };
    if (rowAt(state, number).state === wanted) {
      if (jobs.length === limit || bytes > MAX_ANSWER_BYTES) return { jobs, next };
      const job = sentJob(state, number);
      bytes += bytesOf(job);
      if (jobs.length > 0 && bytes > roomBytes) return { jobs, next };
      jobs.push(job);
    }
    next = place;
  }
  return { jobs, next: null };
}

/** The jobs that may be in a state, each with its place in a fixed order. */
function* candidates(state: Readable, queue: string, wanted: JobState, after: Text): Generator<[string, number]> {
  if (wanted === 'running') {
    const numbers = [...state.leases.values(within(queue))].filter((number) => number > Number(after));
    for (const number of numbers.sort((a, b) => a - b)) yield [String(number), number];
  } else if (wanted === 'waiting') {
    for (const [key, number] of state.numbers.entries(within(queue, after === null ? '' : `${after}\0`)))
      yield [key.slice(queue.length + 1), number];
  } else {
    const list = named(queue, wanted);
    const range = { ...within(list), ...(after !== null && { to: named(list, after) }), reverse: true };
    for (const [key, number] of state.finished.entries(range)) yield [key.slice(list.length + 1), number];
  }
}

export function outcomesOf(
  state: Readable,
  queue: string,
  id: string,
  from: number,
  roomBytes = Infinity,
): ChildOutcome[] {
  const parent = state.numbers.get(named(queue, id));
  const found: ChildOutcome[] = [];
  let bytes = 0;
  for (const child of parent === undefined ? [] : state.children.values({ prefix: [parent], from: [parent, from] })) {
    bytes += bytesOf([child.outcome]);
    if (found.length > 0 && bytes + found.length * CHILD_BYTES > roomBytes) break;
    found.push(child);
    if (bytes > MAX_ANSWER_BYTES) break;
  }
  return found;
}

/** Which finished jobs go. */
export interface SweepRule {
  readonly state: 'done' | 'dead';
  readonly maxAgeMs: number;
  readonly maxCount: number;
}

/** Up to `limit` of the oldest finished jobs that a rule does not keep. */
export function outdated(state: Readable, queue: string, rule: SweepRule, limit: number): Row[] {
  const excess = tallyOf(state, queue)[rule.state] - rule.maxCount;
  const rows: Row[] = [];
  for (const number of state.finished.values(within(named(queue, rule.state)))) {
    const row = rowAt(state, number);
    if (rows.length >= excess && state.context.time - row.at! <= rule.maxAgeMs) break;
    if (rows.push(row) === limit) break;
  }
  return rows;
}
