import { MAX_ANSWER_BYTES, type JobPage, type JobState } from '../engine.js';
import { bytesOf, sentJob, type SentJob } from './read.js';
import { digits, isInLine, named, rowAt, tallyOf, within, type Readable } from './rows.js';

type Cursor = string | null;

/**
 * Job numbers in a fixed order, each with the cursor to continue after it. `null` is a scanned job that does not match.
 */
type Scan = Iterable<readonly [cursor: string, number: number | null], void>;

/** The maximum number of jobs that one list query scans. */
const MOST_SCANNED = 10_000;

/**
 * A page of the jobs in a state. An empty page can still have a `next` cursor, if all scanned jobs were in other
 * states.
 */
export function pageOf(
  state: Readable,
  queue: string,
  wanted: JobState,
  after: Cursor,
  limit: number,
  roomBytes?: number,
): JobPage<SentJob> {
  if (tallyOf(state, queue)[wanted] === 0) return { jobs: [], next: null };
  if (wanted === 'waiting') return pageFrom(state, waiting(state, queue, after), limit, roomBytes);
  const scan = wanted === 'running' ? running(state, queue, after) : finished(state, named(queue, wanted), after);
  return pageFrom(state, scan, limit, roomBytes);
}

/** See `JobEngine.listKey`. */
export function pageOfKey(
  state: Readable,
  queue: string,
  key: string,
  after: Cursor,
  limit: number,
  roomBytes?: number,
): JobPage<SentJob> & { readonly started: number } {
  const line = named(queue, key);
  const scan = inLines(state, within(line, digits(Number(IN_LINE.exec(after ?? '')?.[1] ?? 0) + 1)));
  return { ...pageFrom(state, scan, limit, roomBytes), started: state.started.get(line) ?? 0 };
}

function pageFrom(state: Readable, scan: Scan, limit: number, roomBytes = Infinity): JobPage<SentJob> {
  const jobs: SentJob[] = [];
  let next: Cursor = null;
  let bytes = 0;
  let scanned = 0;
  for (const [cursor, number] of scan) {
    if (++scanned > MOST_SCANNED) return { jobs, next };
    if (number !== null) {
      if (jobs.length === limit || bytes > MAX_ANSWER_BYTES) return { jobs, next };
      const job = sentJob(state, number);
      bytes += bytesOf(job);
      if (jobs.length > 0 && bytes > roomBytes) return { jobs, next };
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
const IN_LINE = /^~(\d+)~(.*)$/s;

/** Scans waiting jobs: first those without a key or awaiting a retry, by id, and then each key's queued jobs. */
function* waiting(state: Readable, queue: string, after: Cursor): Scan {
  const [, order, key] = IN_LINE.exec(after ?? '') ?? [];
  if (key !== undefined) return yield* inLines(state, within(queue, named(key, digits(Number(order) + 1))));
  for (const number of state.numbers.values(within(queue, after === null ? '' : `${after.replace(/^~/, '')}\0`))) {
    const row = rowAt(state, number);
    yield [row.id.replace(/^~/, '~~'), row.state === 'waiting' && !isInLine(row) ? number : null];
  }
  yield* inLines(state, within(queue));
}

function* inLines(state: Readable, range: ReturnType<typeof within>): Scan {
  for (const number of state.lines.values(range)) {
    const { order, key } = rowAt(state, number);
    yield [`~${order}~${key!}`, number];
  }
}

function running(state: Readable, queue: string, after: Cursor): Scan {
  const numbers = [...state.leases.values(within(queue))].filter((number) => number > Number(after));
  return numbers.sort((a, b) => a - b).map((number) => [String(number), number] as const);
}

function* finished(state: Readable, list: string, after: Cursor): Scan {
  const range = { ...within(list), ...(after !== null && { to: named(list, after) }), reverse: true };
  for (const [key, number] of state.finished.entries(range)) yield [key.slice(list.length + 1), number];
}
