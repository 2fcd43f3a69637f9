/**
 * The read-only queries of the SQL job engine. In the schema (`tables.ts`), `line` is a job's `queue/key`, `standing`
 * is its position within that key, and `moment` is the timestamp that orders its stage. A child is identified by its
 * parent's `family` and its index, `place`.
 */
import { InvalidOptionError } from '../../../core/errors.ts';

import { NOTHING } from '../../../engines/sql/session.ts';
import { numberOrNull, raw, sql, textOf, textOrNull } from '../../../engines/sql/template.ts';
import type { EngineResult, Page } from '../engine-parts.ts';
import {
  MAX_BATCH,
  type ChildOutcome,
  type JobCounts,
  type JobEngine,
  type JobPage,
  type JobStalls,
  type JobState,
  type StoredJob,
} from '../engine.ts';
import { bytesOf, truncateToResponse, JOB_COLUMNS, jobOf, entryOf, type JobEntry } from './rows.ts';
import type { JobSession } from './session.ts';
import { BEHIND, DELAYED, HELD, LATER, PARENT, READY, RUNNING, STAGES, STARTED, stateOf, qualify } from './tables.ts';
import { readKeyHeads } from './wakeups.ts';

export async function get(session: JobSession, queue: string, id: string): Promise<StoredJob | null> {
  const [row] =
    await session.run`SELECT ${JOB_COLUMNS} FROM ${session.table('jobs')} WHERE path = ${qualify(queue, id)}`;
  return row === undefined ? null : jobOf(queue, row);
}

/** Lists a page of jobs. Unfinished jobs are in insertion order, which is stable while their stage changes. */
export async function list(
  session: JobSession,
  queue: string,
  page: Parameters<JobEngine['list']>[1],
): Promise<JobPage<StoredJob>> {
  const { state, after, limit } = page;
  const [moment, seq] = cursorOf(after);
  const query =
    state === 'done' || state === 'dead'
      ? session.first(
          limit + 1,
          session.selectFinished(
            session.entryColumns,
            queue,
            STAGES[state],
            sql`AND moment <= ${moment} AND (moment < ${moment} OR seq < ${seq})`,
          ),
        )
      : sql`SELECT ${session.entryColumns} FROM ${session.table('jobs')}
          WHERE queue = ${queue} AND stage ${raw(state === 'running' ? '=' : '<')} ${RUNNING} AND seq > ${seq} ORDER BY seq LIMIT ${limit + 1}`;
  return pageOf(session, queue, await session.entries(query), page);
}

/** The stages that {@link browse} reads for each state. The jobs that start next come first. */
const BROWSED_STAGES = { waiting: [READY, DELAYED, PARENT, HELD, BEHIND], delayed: [DELAYED], running: [RUNNING] };

/** Lists a page of unfinished jobs along the index `order`. The cursor is the last job's position in that index. */
export async function browse(
  session: JobSession,
  queue: string,
  { state, after, limit }: Page<'browse'>,
): EngineResult<'browse'> {
  if (after !== null && !/^\d(_-?\d{1,16}){3}$/.test(after)) throw invalidCursor(after);
  const [lastStage = Infinity, tier = 0, moment = 0, seq = 0] = after?.split('_').map(Number) ?? [];
  const restOfStage = [
    sql`AND tier = ${tier} AND moment >= ${moment} AND (moment > ${moment} OR seq > ${seq})`,
    sql`AND tier > ${tier}`,
  ];
  const filter = state === 'delayed' ? sql`AND moment > ${await session.time()}` : NOTHING;
  const found: JobEntry[] = [];
  for (const stage of BROWSED_STAGES[state].filter((stage) => stage <= lastStage))
    for (const range of stage === lastStage ? restOfStage : [NOTHING]) {
      const query = session.selectByStage(session.entryColumns, queue, stage, sql`${range} ${filter}`);
      if (found.length <= limit) found.push(...(await session.entries(session.first(limit + 1 - found.length, query))));
    }

  const cursorAfter = (last: JobEntry): string => [last.stage, last.tier, last.moment, last.seq].join('_');
  return pageOf(session, queue, found, { state: state === 'running' ? state : 'waiting', limit }, cursorAfter);
}

export async function listKey(
  session: JobSession,
  queue: string,
  { key, after, limit }: Parameters<Required<JobEngine>['listKey']>[1],
): EngineResult<'listKey'> {
  const queueKey = qualify(queue, key);
  const [, seq] = cursorOf(after);
  const { started, next } = (await readKeyHeads(session, [queueKey])).get(queueKey)!;
  const first = await session.reread(next !== undefined && next.seq > seq ? [next] : [], session.entryColumns);
  const isLater = sql`standing BETWEEN ${LATER} AND ${LATER} AND seq > ${seq}`;
  const later = await session.entries(
    session.first(limit + 1, session.selectByKey(session.entryColumns, queueKey, isLater)),
  );
  return { ...(await pageOf(session, queue, [...first.map(entryOf), ...later], { state: 'waiting', limit })), started };
}

function cursorOf(after: string | null): readonly [moment: number, seq: number] {
  if (after === null) return [Number.MAX_SAFE_INTEGER, 0];
  if (/^\d{1,16}-\d{1,16}$/.test(after)) return after.split('-').map(Number) as [number, number];
  throw invalidCursor(after);
}

function invalidCursor(after: string): InvalidOptionError {
  return new InvalidOptionError('after', after, 'the value of `next` from the previous page');
}

/** Loads as many of the found jobs as fit a page, and omits those whose state has changed since. */
async function pageOf(
  session: JobSession,
  queue: string,
  found: readonly JobEntry[],
  { state, limit }: { readonly state: JobState; readonly limit: number },
  cursorAfter = (last: JobEntry): string => `${last.moment}-${last.seq}`,
): Promise<JobPage<StoredJob>> {
  const entries = truncateToResponse(found.slice(0, limit));
  const jobs = (await session.reread(entries)).map((row) => jobOf(queue, row));
  const last = entries.at(-1);
  return {
    jobs: jobs.filter((job) => job.state === state),
    next: last && found.length > entries.length ? cursorAfter(last) : null,
  };
}

export async function childOutcomes(
  session: JobSession,
  queue: string,
  id: string,
  from: number,
): Promise<ChildOutcome[]> {
  const family = (await session.find([qualify(queue, id)])).get(qualify(queue, id))?.family ?? null;
  const rest = sql`FROM ${session.table('children')} WHERE family = ${family} AND state IS NOT NULL AND place >= ${from} ORDER BY place`;
  const sizes = await session.run`SELECT ${bytesOf(session.dialect, 'outcome')} ${rest}`;
  const rows =
    await session.run`SELECT state, outcome ${rest} LIMIT ${truncateToResponse(sizes.map((row) => ({ bytes: Number(row['bytes']) }))).length}`;
  return rows.map((row) => ({
    state: textOf(row['state']) as ChildOutcome['state'],
    outcome: textOrNull(row['outcome']),
  }));
}

export async function counts(session: JobSession, queue: string, keyConcurrency = 1): Promise<JobCounts> {
  const { now } = session;
  const jobs = session.table('jobs', 'by_order');
  const rows = await session.run`SELECT stage, count(*) AS number, ${now} - min(moment) AS age,
      sum(CASE WHEN moment > ${now} THEN 1 ELSE 0 END) AS ahead
    FROM ${jobs} WHERE queue = ${queue} GROUP BY stage`;
  const paused =
    await session.run`SELECT 1 AS found FROM ${session.table('queues')} WHERE queue = ${queue} AND paused = 1`;
  const counts = { waiting: 0, running: 0, done: 0, dead: 0, delayed: 0, oldestMs: 0, isPaused: paused.length > 0 };
  for (const row of rows) {
    const stage = Number(row['stage']);
    counts[stateOf(stage)] += Number(row['number']);
    if (stage === DELAYED) counts.delayed = Number(row['ahead']);
    if (stage === DELAYED || stage === READY) counts.oldestMs = Math.max(counts.oldestMs, Number(row['age']));
  }
  if (keyConcurrency === 1) return counts;
  // A job stays `HELD` until the next claim, even if its key has a free slot. Count such jobs as delayed if they are
  // not due yet.
  const [held] = await session.run`SELECT count(*) AS number FROM ${jobs}
    WHERE queue = ${queue} AND stage = ${HELD} AND tier < ${keyConcurrency} AND run_at > ${now}`;
  return { ...counts, delayed: counts.delayed + Number(held!['number']) };
}

/** Reads the queue-wide reasons for jobs to wait (a pause or the rate limit), and the earliest lease expiry. */
export async function holds(
  session: JobSession,
  queue: string,
): Promise<Omit<JobStalls, 'blocked'> & { readonly isPaused: boolean }> {
  const { now } = session;
  // In `rates`, `line` is a token bucket's name. Only the queue's own buckets have no slash in it, unlike those of
  // keys.
  const refillingBuckets = sql`SELECT line FROM ${session.table('rates', 'by_order')} WHERE queue = ${queue} AND full_at > ${now} AND line NOT LIKE '%/%'`;
  const [row] =
    await session.run`SELECT ${now} AS now, ${session.firstTime(queue, RUNNING)} AS lease, ${session.count(refillingBuckets)} AS debts,
      (SELECT paused FROM ${session.table('queues')} WHERE queue = ${queue}) AS paused`;
  return {
    now: Number(row!['now']),
    isPaused: Number(row!['paused']) === 1,
    firstLeaseEndsAt: numberOrNull(row!['lease']),
    isRateLimited: Number(row!['debts']) > 0,
  };
}

export async function stalls(session: JobSession, queue: string): EngineResult<'stalls'> {
  const { now } = session;
  const { isPaused: _, ...rest } = await holds(session, queue);
  const [blocked] = await session.run`SELECT job_key, run_at FROM ${session.table('jobs')} job
    WHERE queue = ${queue} AND stage <= ${HELD} AND run_at <= ${now}
      AND EXISTS (SELECT 1 FROM ${session.table('jobs', 'by_line')} WHERE line = job.line AND standing = ${STARTED})
    ORDER BY run_at, seq LIMIT 1`;
  return {
    ...rest,
    blocked: blocked === undefined ? null : { key: textOf(blocked['job_key']), dueAt: Number(blocked['run_at']) },
  };
}

export async function queues(session: JobSession): Promise<string[]> {
  const jobs = session.table('jobs');
  // Both queries are loose index scans: they skip from one queue name to the next.
  const used =
    session.dialect === 'mysql'
      ? sql`SELECT DISTINCT queue FROM ${jobs}`
      : sql`WITH RECURSIVE names (name) AS (
            SELECT min(queue) FROM ${jobs} UNION ALL
            SELECT (SELECT min(queue) FROM ${jobs} WHERE queue > name) FROM names WHERE name IS NOT NULL)
          SELECT name AS queue FROM names WHERE name IS NOT NULL`;
  const rows = await session.run`SELECT queue FROM (${used}) used UNION SELECT queue FROM ${session.table('schedules')}
    UNION SELECT queue FROM ${session.table('queues')} WHERE paused = 1 ORDER BY queue LIMIT ${MAX_BATCH}`;
  return rows.map((row) => textOf(row['queue']));
}
