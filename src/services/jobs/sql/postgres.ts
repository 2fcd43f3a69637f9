/** What is done most often, each in one statement of PostgreSQL. The rare cases are left to the transactions that all dialects share. */
import type { Row } from '../../../io/sql/query.js';
import { MAX_ANSWER_BYTES, type Claim, type Claimed, type Settlement } from '../engine.js';
import { firstNotes } from './notes.js';
import { bytesOf, JOB, jobOf } from './rows.js';
import { channelOf } from '../../../io/sql/wakes.js';
import type { Session } from './session.js';
import type { Columns } from '../../../io/sql/session.js';
import { MICROS } from '../../../io/sql/time.js';
import { raw, sql, textOf, type Sql } from '../../../io/sql/template.js';
import { movementOf, DELAYED, READY, RUNNING, STARTED, THROTTLED, within } from './tables.js';

const ADDED = `queue text, path text, job_key text, line text, stage smallint, tier integer, moment bigint, priority smallint,
  added_at bigint, run_at bigint, input text, meta text, children integer, family text, parent text`;
const ADDED_NAMES = raw(ADDED.replace(/(\w+) \w+/g, '$1'));

/** Less than `deadlock_timeout`: an add that waits for an id in a user's transaction gives way before that could be ended for it. */
const GIVE_WAY = raw("WHERE (SELECT set_config('lock_timeout', '500', true)) IS NOT NULL");

/** Inserts jobs with their notes and sizes, and gives the `path` of those that were not there. Workers are woken at the commit. */
export function insertInPostgres(
  session: Session,
  rows: readonly Columns[],
  isForeign: boolean,
): Promise<readonly Row[]> {
  return session.run`WITH added AS (
      INSERT INTO ${session.table('jobs')} (${ADDED_NAMES})
      SELECT * FROM json_to_recordset(${JSON.stringify(rows)}::text::json) AS given (${raw(ADDED)}) ${isForeign ? raw('') : GIVE_WAY}
      ON CONFLICT (path) DO NOTHING RETURNING queue, path, line),
    noted AS (INSERT INTO ${session.table('notes')} (queue, line, moment) SELECT DISTINCT queue, line, 0 FROM added WHERE line IS NOT NULL),
    sized AS (
      INSERT INTO ${session.table('sizes')} (queue, amount) SELECT queue, count(*) FROM added GROUP BY queue
      RETURNING pg_notify(${channelOf(session.prefix)}::text, 'ready ' || queue))
    SELECT path FROM added`;
}

/** How long a worker waits whose jobs others have locked. */
export const LOCKED_MS = 10;

/** Claims without limits. `undefined` if there is more to do than to start ready jobs that have no key. */
export async function claimInPostgres(session: Session, queue: string, claim: Claim): Promise<Claimed | undefined> {
  const { now } = session;
  const firstIn = (stage: number, condition?: Sql): Sql =>
    sql`(${session.first(1, session.inStage(raw('moment'), queue, stage, condition))})`;
  const ready = session.inStage(
    sql`ctid AS address, seq, line, tier, moment, ${bytesOf('postgres')}`,
    queue,
    READY,
    raw('AND (SELECT is_open AND is_plain FROM seen)'),
  );
  const [row] = await session.run`WITH seen AS MATERIALIZED (
      SELECT wait_ms, coalesce(wait_ms > 0, true) AND (SELECT count(*) FROM (${firstNotes(session, queue, 1)}) notes) = 0
          AND ${firstIn(DELAYED, sql`AND tier = ${THROTTLED}`)} IS NULL AS is_plain,
        NOT EXISTS (SELECT FROM ${session.table('queues')} WHERE queue = ${queue} AND paused = 1) AS is_open
      FROM (SELECT least(${firstIn(DELAYED)}, ${firstIn(RUNNING)}) - ${now} AS wait_ms OFFSET 0) timed),
    picked AS MATERIALIZED (
      SELECT *, sum(bytes) OVER (ORDER BY tier, moment, seq) - bytes AS bytes_before
      FROM (${session.first(claim.maxJobs, ready, 'skip')}) locked),
    started AS (
      UPDATE ${session.table('jobs')} SET stage = ${RUNNING}, tier = 0, moment = ${now} + ${Math.ceil(claim.ttlMs)}, standing = ${STARTED},
        claim = ${claim.id}, attempts = attempts + 1, token = token + 1
      WHERE ctid = ANY (ARRAY(SELECT address FROM picked WHERE bytes_before <= ${MAX_ANSWER_BYTES}))
        AND NOT EXISTS (SELECT FROM picked WHERE line IS NOT NULL)
      RETURNING ${JOB})
    SELECT json_build_object('isOpen', is_open, 'waitMs', wait_ms,
      'isPlain', is_plain AND NOT EXISTS (SELECT FROM picked WHERE line IS NOT NULL),
      'hasMore', (SELECT count(*) FROM started) = ${claim.maxJobs} OR (SELECT count(*) FROM started) <
        (SELECT count(*) FROM (${session.first(claim.maxJobs, session.inStage(raw('1'), queue, READY))}) waiting),
      'order', ARRAY(SELECT seq FROM picked ORDER BY tier, moment, seq),
      'rows', (SELECT json_agg(started) FROM started))::text AS answer FROM seen`;
  const answer = JSON.parse(textOf(row!['answer'])) as Answer;
  if (!answer.isOpen) return { jobs: [], nextInMs: null };
  if (!answer.isPlain) return undefined;
  const started = new Map(answer.rows?.map((job) => [job['seq'], { ...jobOf(queue, job), wasLost: false }]));
  const jobs = answer.order.flatMap((seq) => started.get(seq) ?? []);
  if (answer.hasMore) return { jobs, nextInMs: jobs.length > 0 ? 0 : LOCKED_MS };
  return { jobs, nextInMs: jobs.length > 0 ? Math.min(answer.waitMs ?? Infinity, claim.ttlMs) : answer.waitMs };
}

interface Answer {
  readonly isOpen: boolean;
  readonly isPlain: boolean;
  /** Until the first delay or lease ends. */
  readonly waitMs: number | null;
  /** Whether ready jobs may be left. */
  readonly hasMore: boolean;
  readonly order: readonly number[];
  readonly rows: readonly Row[] | null;
}

/** Settles the jobs that are running under their claim and have no parent, and gives their ids. */
export async function settleInPostgres(
  session: Session,
  queue: string,
  settlements: readonly Settlement[],
): Promise<Set<string>> {
  const { now } = session;
  const given = settlements.map((settlement, place) => {
    const { id, claim, progress, checkpoint, outcome, isUncounted } = settlement;
    const change = {
      claim,
      progress,
      checkpoint,
      outcome,
      place,
      uncounted: Number(isUncounted === true),
      ...movementOf(settlement),
    };
    return `${JSON.stringify(within(queue, id))}:${JSON.stringify(change)}`;
  });
  const rows = await session.run`WITH given AS MATERIALIZED (SELECT ${`{${given.join()}}`}::text::jsonb AS changes),
    settled AS (
      UPDATE ${session.table('jobs')} job SET (stage, tier, moment, run_at, finished_at, line, attempts, progress, checkpoint, outcome) = (
        SELECT stage, CASE stage WHEN ${READY} THEN -job.priority ELSE 0 END,
          CASE WHEN stage > ${RUNNING} THEN ${raw(MICROS.postgres)} + place ELSE ${now} + ms END,
          CASE WHEN stage < ${RUNNING} THEN ${now} + ms ELSE job.run_at END,
          CASE WHEN stage > ${RUNNING} THEN ${now} END, CASE WHEN stage <= ${RUNNING} THEN job.line END, job.attempts - uncounted,
          coalesce(progress, job.progress), coalesce(checkpoint, job.checkpoint), coalesce(outcome, job.outcome)
        FROM jsonb_to_record((SELECT changes FROM given) -> job.path)
          AS change (stage smallint, ms bigint, place integer, uncounted integer, progress text, checkpoint text, outcome text))
      WHERE path = ANY (ARRAY(SELECT jsonb_object_keys(changes) FROM given))
        AND (stage = ${RUNNING} AND parent IS NULL AND claim = (SELECT changes FROM given) -> path ->> 'claim') IS TRUE
      RETURNING queue, path, job_key, finished_at),
    noted AS (
      INSERT INTO ${session.table('notes')} (queue, line, moment)
      SELECT DISTINCT queue, queue || '/' || job_key, finished_at FROM settled WHERE job_key IS NOT NULL AND finished_at IS NOT NULL),
    sized AS (
      INSERT INTO ${session.table('sizes')} (queue, amount) SELECT queue, -count(*) FROM settled WHERE finished_at IS NOT NULL GROUP BY queue)
    SELECT path FROM settled`;
  return new Set(rows.map((row) => textOf(row['path']).slice(queue.length + 1)));
}
