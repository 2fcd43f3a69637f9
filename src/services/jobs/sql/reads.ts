import { InvalidOptionError } from '../../../base/core/errors.js';
import {
  MAX_BATCH,
  type ChildOutcome,
  type JobCounts,
  type JobEngine,
  type JobPage,
  type StoredJob,
} from '../engine.js';
import { finished } from './changes.js';
import { bytesOf, fitting, JOB, jobOf } from './rows.js';
import type { Session } from './session.js';
import { raw, sql, textOf, textOrNull } from '../../../io/sql/template.js';
import { DELAYED, READY, RUNNING, STAGES, stateOf, within } from './tables.js';

export async function get(session: Session, queue: string, id: string): Promise<StoredJob | null> {
  const [row] = await session.run`SELECT ${JOB} FROM ${session.table('jobs')} WHERE path = ${within(queue, id)}`;
  return row === undefined ? null : jobOf(queue, row);
}

/** Unfinished jobs are listed as they were added: that order stays while they move. */
export async function list(
  session: Session,
  queue: string,
  page: Parameters<JobEngine['list']>[1],
): Promise<JobPage<StoredJob>> {
  const { state, after, limit } = page;
  if (after !== null && !/^\d{1,16}-\d{1,16}$/.test(after))
    throw new InvalidOptionError('after', after, 'the value of `next` from the previous page');
  const [moment, seq] = (after?.split('-').map(Number) ?? [Number.MAX_SAFE_INTEGER, 0]) as [number, number];
  const query =
    state === 'done' || state === 'dead'
      ? session.first(
          limit + 1,
          finished(
            session,
            session.sized,
            queue,
            STAGES[state],
            sql`AND moment <= ${moment} AND (moment < ${moment} OR seq < ${seq})`,
          ),
        )
      : sql`SELECT ${session.sized} FROM ${session.table('jobs')}
          WHERE queue = ${queue} AND stage ${raw(state === 'running' ? '=' : '<')} ${RUNNING} AND seq > ${seq} ORDER BY seq LIMIT ${limit + 1}`;
  const found = await session.entries(query);
  const entries = fitting(found.slice(0, limit));
  const jobs = (await session.reread(entries)).map((row) => jobOf(queue, row));
  const last = entries.at(-1);
  return {
    jobs: jobs.filter((job) => job.state === state),
    next: last && found.length > entries.length ? `${last.moment}-${last.seq}` : null,
  };
}

export async function childOutcomes(
  session: Session,
  queue: string,
  id: string,
  from: number,
): Promise<ChildOutcome[]> {
  const family = (await session.find([within(queue, id)])).get(within(queue, id))?.family ?? null;
  const rest = sql`FROM ${session.table('children')} WHERE family = ${family} AND state IS NOT NULL AND place >= ${from} ORDER BY place`;
  const sizes = await session.run`SELECT ${bytesOf(session.dialect, 'outcome')} ${rest}`;
  const rows =
    await session.run`SELECT state, outcome ${rest} LIMIT ${fitting(sizes.map((row) => ({ bytes: Number(row['bytes']) }))).length}`;
  return rows.map((row) => ({
    state: textOf(row['state']) as ChildOutcome['state'],
    outcome: textOrNull(row['outcome']),
  }));
}

export async function counts(session: Session, queue: string): Promise<JobCounts> {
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
  return counts;
}

export async function queues(session: Session): Promise<string[]> {
  const jobs = session.table('jobs');
  // Each jumps from one name to the next in the index.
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

export async function schedules(
  session: Session,
  queue: string,
  name: string | null,
): ReturnType<JobEngine['schedules']> {
  const rows = await session.run`SELECT now, name, body FROM (SELECT ${session.now} AS now) clock
    LEFT JOIN ${session.table('schedules')} ON queue = ${queue} ${name === null ? raw('') : sql`AND name = ${name}`} ORDER BY name`;
  const found = rows.filter((row) => row['name'] !== null);
  return {
    now: Number(rows[0]!['now']),
    schedules: found.map((row) => ({ name: textOf(row['name']), text: textOf(row['body']) })),
  };
}
