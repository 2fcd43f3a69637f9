/** Paginated job listings for the embedded engine. Its indexes refer to each job by an internal `number`. */
import { MAX_RESPONSE_BYTES, type JobPage, type JobState } from '../engine.ts';
import { bytesOf, priorityHeads, toWireJob, type WireJob } from './read.ts';
import {
  sortableInt,
  sortablePriority,
  isQueuedByKey,
  indexKey,
  rowAt,
  statsOf,
  prefixRange,
  type ReadableState,
} from './rows.ts';

type Cursor = string | null;

/**
 * Job numbers in a fixed order, each with the cursor to continue after it. `null` is a scanned job that does not match.
 */
type Scan = Iterable<readonly [cursor: string, number: number | null], void>;

/** The maximum number of jobs that one list query scans. */
const MAX_SCANNED = 10_000;

/**
 * A page of the jobs in a state. An empty page can still have a `next` cursor, if all scanned jobs were in other
 * states.
 */
export function pageOf(
  state: ReadableState,
  queue: string,
  wanted: JobState,
  after: Cursor,
  limit: number,
  maxBytes?: number,
): JobPage<WireJob> {
  if (statsOf(state, queue)[wanted] === 0) return { jobs: [], next: null };
  if (wanted === 'waiting') return readPage(state, scanWaiting(state, queue, after), limit, maxBytes);
  const scan =
    wanted === 'running' ? scanRunning(state, queue, after) : scanFinished(state, indexKey(queue, wanted), after);
  return readPage(state, scan, limit, maxBytes);
}

/** A page of the jobs that are queued under one key, with the number of that key's jobs that have started. */
export function pageOfKey(
  state: ReadableState,
  queue: string,
  key: string,
  after: Cursor,
  limit: number,
  maxBytes?: number,
): JobPage<WireJob> & { readonly started: number } {
  const queueKey = indexKey(queue, key);
  const scan = scanQueuedByKey(
    state,
    prefixRange(queueKey, sortableInt(Number(KEY_CURSOR.exec(after ?? '')?.[1] ?? 0) + 1)),
  );
  return { ...readPage(state, scan, limit, maxBytes), started: state.started.get(queueKey) ?? 0 };
}

/** A page of the jobs that are not due yet, by priority and due time. */
export function pageOfDelayed(
  state: ReadableState,
  queue: string,
  after: Cursor,
  limit: number,
  maxBytes?: number,
): JobPage<WireJob> {
  return readPage(state, scanDelayed(state, queue, after), limit, maxBytes);
}

function readPage(state: ReadableState, scan: Scan, limit: number, maxBytes = Infinity): JobPage<WireJob> {
  const jobs: WireJob[] = [];
  let next: Cursor = null;
  let bytes = 0;
  let scanned = 0;
  for (const [cursor, number] of scan) {
    if (++scanned > MAX_SCANNED) return { jobs, next };
    if (number !== null) {
      if (jobs.length === limit || bytes > MAX_RESPONSE_BYTES) return { jobs, next };
      const job = toWireJob(state, number);
      bytes += bytesOf(job);
      if (jobs.length > 0 && bytes > maxBytes) return { jobs, next };
      jobs.push(job);
    }
    next = cursor;
  }
  return { jobs, next: null };
}

/**
 * Matches the cursor of a job that is queued under a key: `~ORDER~KEY`. The cursor of any other waiting job is its id,
 * with a leading `~` doubled.
 */
const KEY_CURSOR = /^~(\d+)~(.*)$/s;

/** Scans waiting jobs: first those without a key or awaiting a retry, by id, and then each key's queued jobs. */
function* scanWaiting(state: ReadableState, queue: string, after: Cursor): Scan {
  const [, order, key] = KEY_CURSOR.exec(after ?? '') ?? [];
  if (key !== undefined)
    return yield* scanQueuedByKey(state, prefixRange(queue, indexKey(key, sortableInt(Number(order) + 1))));
  for (const number of state.numbers.values(prefixRange(queue, after === null ? '' : `${after.replace(/^~/, '')}\0`))) {
    const row = rowAt(state, number);
    yield [row.id.replace(/^~/, '~~'), row.state === 'waiting' && !isQueuedByKey(row) ? number : null];
  }
  yield* scanQueuedByKey(state, prefixRange(queue));
}

/** Scans `state.lines`, the index of the jobs that are queued under each key, in FIFO order. */
function* scanQueuedByKey(state: ReadableState, range: ReturnType<typeof prefixRange>): Scan {
  for (const number of state.lines.values(range)) {
    const { order, key } = rowAt(state, number);
    yield [`~${order}~${key!}`, number];
  }
}

function* scanDelayed(state: ReadableState, queue: string, after: Cursor): Scan {
  for (const { priority } of priorityHeads(state, queue)) {
    const first = sortablePriority(priority) + sortableInt(state.context.time + 1);
    const from = after !== null && after >= first ? `${after}\0` : first;
    for (const [key, number] of state.ready.entries(prefixRange(queue, from))) {
      if (rowAt(state, number).priority !== priority) break;
      yield [key.slice(queue.length + 1), number];
    }
  }
}

function scanRunning(state: ReadableState, queue: string, after: Cursor): Scan {
  const numbers = [...state.leases.values(prefixRange(queue))].filter((number) => number > Number(after));
  return numbers.sort((a, b) => a - b).map((number) => [String(number), number] as const);
}

function* scanFinished(state: ReadableState, list: string, after: Cursor): Scan {
  const range = { ...prefixRange(list), ...(after !== null && { to: indexKey(list, after) }), reverse: true };
  for (const [key, number] of state.finished.entries(range)) yield [key.slice(list.length + 1), number];
}
