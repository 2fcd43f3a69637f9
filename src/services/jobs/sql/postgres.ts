/**
 * Single-statement fast paths for the most frequent operations on PostgreSQL. Rare cases use the transactions that all
 * dialects share. The column `line` is a job's `queue/key`, `moment` is the timestamp that orders its stage, and the
 * table `notes` holds wake-up rows; see `tables.ts`.
 */
import { markPrepared } from '../../../engines/sql/prepared.ts';
import type { Row } from '../../../engines/sql/query.ts';
import { NOTHING, type Columns } from '../../../engines/sql/session.ts';
import { raw, sql, textOrNull, type Sql } from '../../../engines/sql/template.ts';
import { NOW_MICROS_SQL } from '../../../engines/sql/time.ts';
import { channelOf } from '../../../engines/sql/wake-notifier.ts';
import type { Settlement } from '../engine.ts';
import { opaqueParam, type PlanCache } from './plans.ts';
import { HAS_CANCEL_MARK } from './rows.ts';
import type { JobSession } from './session.ts';
import { transitionOf, READY, RUNNING, qualify } from './tables.ts';

const NEW_JOB_COLUMNS = `queue text, path text, job_key text, line text, stage smallint, tier integer, moment bigint, priority smallint,
  added_at bigint, run_at bigint, input text, meta text, children integer, family text, parent text`;
/**
 * The columns of a job that is migrated from another engine. `standing` records whether it has started under its key.
 */
const MOVED_JOB_COLUMNS = `${NEW_JOB_COLUMNS}, standing smallint, attempts integer, token integer, finished_at bigint, progress text, checkpoint text, outcome text, claim text`;
const columnsOf = (typed: string) => ({ typed: raw(typed), names: raw(typed.replace(/(\w+) \w+/g, '$1')) });
const COLUMNS = { added: columnsOf(NEW_JOB_COLUMNS), moved: columnsOf(MOVED_JOB_COLUMNS) };
/** The select list for new jobs, with their relative times added to the server's clock. */
const FROM_NOW = raw(NEW_JOB_COLUMNS.replace(/(\w+) \w+/g, '$1').replace(/moment|added_at|run_at/g, 'clock + $&'));

const PREPARED = raw(markPrepared(''));

/**
 * Sets a lock timeout below `deadlock_timeout`. An add that waits for an id in a user's transaction then fails before
 * the deadlock detector could abort that transaction.
 */
const SET_LOCK_TIMEOUT = raw("WHERE (SELECT set_config('lock_timeout', '500', true)) IS NOT NULL");

/**
 * Inserts jobs with their wake-up rows and size deltas, and returns the `path` of each new job. Workers are notified on
 * commit.
 */
export function insertInPostgres(
  session: JobSession,
  rows: readonly Columns[],
  inUserTransaction: boolean,
): Promise<readonly Row[]> {
  const { typed, names } = 'attempts' in rows[0]! ? COLUMNS.moved : COLUMNS.added;
  const source = sql`SELECT * FROM ${recordsOf(rows, typed)} ${inUserTransaction ? NOTHING : SET_LOCK_TIMEOUT}`;
  return session.run`WITH ${insertCtes(session, names, source)} SELECT path FROM added ${inUserTransaction ? NOTHING : PREPARED}`;
}

/**
 * Like {@link insertInPostgres}, for rows of one queue whose times are relative to now. Inserts nothing if the queue
 * has more than `maxSize` jobs. Also returns the queue's `size`, and its number of rows in `sizes` as `sizeRows`. Do
 * not use it in a user's transaction.
 */
export async function insertWithinLimit(
  session: JobSession,
  queue: string,
  rows: readonly Columns[],
  maxSize: number,
): Promise<{ readonly paths: string[]; readonly size: number; readonly sizeRows: number }> {
  const { typed, names } = COLUMNS.added;
  const sizes = sql`FROM ${session.table('sizes')} WHERE queue = ${queue}`;
  const source = sql`SELECT ${FROM_NOW} FROM ${recordsOf(rows, typed)}, measured ${SET_LOCK_TIMEOUT} AND size <= ${opaqueParam(maxSize)}`;
  const found =
    await session.run`WITH measured AS (SELECT ${session.now} AS clock, coalesce(sum(amount), 0) AS size, count(*) AS parts ${sizes}),
    ${insertCtes(session, names, source)} SELECT path, size, parts FROM measured LEFT JOIN added ON true ${PREPARED}`;
  const { size, parts } = found[0] ?? {};
  return { paths: found.flatMap((row) => textOrNull(row['path']) ?? []), size: Number(size), sizeRows: Number(parts) };
}

const recordsOf = (rows: readonly Columns[], typed: Sql): Sql =>
  sql`json_to_recordset(${JSON.stringify(rows)}::text::json) AS given (${typed})`;

/**
 * The CTEs that insert the jobs (`added`), a wake-up row for each key (`noted`), and the queues' size deltas (`sized`).
 */
function insertCtes(session: JobSession, names: Sql, source: Sql): Sql {
  return sql`added AS (
      INSERT INTO ${session.table('jobs')} (${names}) ${source}
      ON CONFLICT (path) DO NOTHING RETURNING queue, path, line, priority, finished_at),
    noted AS (
      INSERT INTO ${session.table('notes')} (queue, line, moment)
      SELECT queue, line, -max(priority) FROM added WHERE line IS NOT NULL GROUP BY queue, line),
    sized AS (
      INSERT INTO ${session.table('sizes')} (queue, amount) SELECT queue, count(*) FROM added WHERE finished_at IS NULL GROUP BY queue
      RETURNING pg_notify(${channelOf(session.prefix)}::text, 'ready ' || queue))`;
}

/** Sends wake-up messages when the session's transaction commits. */
export async function notifyOnCommit(session: JobSession, messages: readonly string[]): Promise<void> {
  await session.run`SELECT pg_notify(${channelOf(session.prefix)}::text, value)::text
    FROM json_array_elements_text(${JSON.stringify(messages)}::text::json)`;
}

/** Settles the jobs that are running under their claim, have no parent and are not cancelled. Returns their paths. */
export async function settleInPostgres(
  session: JobSession,
  queue: string,
  settlements: readonly Settlement[],
  plans: PlanCache,
): Promise<string[]> {
  const rows = await plans.run(
    session,
    [settleCtes(session, queue, settlements)],
    raw('path FROM given LEFT JOIN settled ON true'),
  );
  return rows.flatMap((row) => textOrNull(row['path']) ?? []);
}

/**
 * The CTEs of {@link settleInPostgres}, which a claim can include in its own statement. `given` holds the changes as
 * JSON, `settled` applies them, `vacated` adds wake-up rows for the freed keys, and `sized` lowers the queue's size.
 * `place`, the index in the batch, keeps finished jobs in order.
 */
export function settleCtes(session: JobSession, queue: string, settlements: readonly Settlement[]): Sql {
  const changes = settlements.map((settlement, place) => {
    const { id, claim, progress, checkpoint, outcome, isUncounted } = settlement;
    const { stage, ms } = transitionOf(settlement);
    const delay = settlement.type === 'retry' && settlement.keepsRunAt === true ? null : `${ms}`;
    // The server reads an array of strings much faster than an object, or than JSON numbers.
    const change = [
      claim,
      `${stage}`,
      delay,
      `${place}`,
      isUncounted === true ? '1' : '0',
      progress,
      checkpoint,
      outcome,
    ];
    return `${JSON.stringify(qualify(queue, id))}:${JSON.stringify(change)}`;
  });
  // The subquery reads the clock once, instead of once for each job. `OFFSET 0` does the same for a job's change.
  const micros = raw(`(SELECT ${NOW_MICROS_SQL.postgres})`);
  return sql`given AS MATERIALIZED (SELECT ${`{${changes.join()}}`}::text::jsonb AS changes),
    settled AS (
      UPDATE ${session.table('jobs')} job SET (stage, tier, moment, run_at, finished_at, line, attempts, progress, checkpoint, outcome) = (
        SELECT stage, CASE stage WHEN ${READY} THEN -job.priority ELSE 0 END,
          CASE WHEN stage > ${RUNNING} THEN micros + place ELSE coalesce(micros / 1000 + ms, job.run_at) END,
          CASE WHEN stage < ${RUNNING} THEN coalesce(micros / 1000 + ms, job.run_at) ELSE job.run_at END,
          CASE WHEN stage > ${RUNNING} THEN micros / 1000 END, CASE WHEN stage <= ${RUNNING} THEN job.line END, job.attempts - uncounted,
          coalesce(progress, job.progress), coalesce(checkpoint, job.checkpoint), coalesce(outcome, job.outcome)
        FROM (
          SELECT ${micros} AS micros, (item ->> 1)::smallint AS stage, (item ->> 2)::bigint AS ms, (item ->> 3)::integer AS place,
            (item ->> 4)::integer AS uncounted, item ->> 5 AS progress, item ->> 6 AS checkpoint, item ->> 7 AS outcome
          FROM (SELECT (SELECT changes FROM given) -> job.path AS item OFFSET 0) found OFFSET 0) change)
      WHERE path = ANY (ARRAY(SELECT jsonb_object_keys(changes) FROM given))
        AND (stage = ${RUNNING} AND parent IS NULL AND NOT ${HAS_CANCEL_MARK} AND claim = (SELECT changes FROM given) -> path ->> 0) IS TRUE
      RETURNING queue, path, job_key, finished_at),
    vacated AS (
      INSERT INTO ${session.table('notes')} (queue, line, moment)
      SELECT DISTINCT queue, queue || '/' || job_key, finished_at FROM settled WHERE job_key IS NOT NULL AND finished_at IS NOT NULL),
    sized AS (
      INSERT INTO ${session.table('sizes')} (queue, amount) SELECT queue, -count(*) FROM settled WHERE finished_at IS NOT NULL GROUP BY queue)`;
}
