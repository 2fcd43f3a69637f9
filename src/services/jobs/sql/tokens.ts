/**
 * Generates the fencing tokens of jobs. Tokens are tied to the server's clock, so that they keep growing after a
 * restore from backup.
 *
 * For a job with a key (its column `line` is set), each start inserts a wake-up row into the table `notes`, and the
 * token comes from that row's auto-increment number, its serial. This needs neither a lock nor a counter per key.
 *
 * For a job without a key, the token is at least the number of seconds since {@link EPOCH_MS}. That value fits
 * the 32-bit column `token`.
 */
import type { Row } from '../../../engines/sql/query.ts';
import { NOTHING } from '../../../engines/sql/session.ts';
import { raw, sql, textOf, type Sql } from '../../../engines/sql/template.ts';
import type { Claimed } from '../engine.ts';
import { jobOf, type JobEntry } from './rows.ts';
import type { JobSession } from './session.ts';

/**
 * Stored format: added to serial numbers, so that new tokens exceed those issued by release 0.2.0, whose token was
 * simply the job's claim count.
 */
const SERIAL_OFFSET = 1000;

/** The column `token` has 32 bits. A larger token reaches its worker, but is not stored. */
const MAX_STORED = 2_000_000_000;

/** 2026-01-01. Seconds since then stay below {@link MAX_STORED} until 2089. */
const EPOCH_MS = 1_767_225_600_000;

/** An expression for the time at which clock-based tokens overtake a job's token. */
const OVERTAKEN_AT = raw(`(token + ${EPOCH_MS / 1000 + 1}.0) * 1000`);

/**
 * An SQL expression for the key of a deleted job's tombstone in `rates`, a table of names (`line`) and expiry times
 * (`full_at`). If the id is reused before `OVERTAKEN_AT`, the tombstone ensures that the new job gets a higher token.
 */
const tombstoneOf = ({ dialect }: JobSession): Sql =>
  raw(dialect === 'mysql' ? "CONCAT('token:', path)" : "'token:' || path");

/** A query for the tombstones of jobs. @param jobs - a `FROM` clause with a `WHERE` */
export function tombstones(session: JobSession, jobs: Sql): Sql {
  return sql`SELECT ${tombstoneOf(session)} AS line, queue, ${OVERTAKEN_AT} AS full_at ${jobs}
    AND job_key IS NULL AND token > 0 AND ${OVERTAKEN_AT} > ${session.now}`;
}

/** Writes the tombstones of jobs. Call it before deleting them. */
export async function leaveTombstones(
  session: JobSession,
  entries: readonly JobEntry[],
  condition = NOTHING,
): Promise<void> {
  const latest = session.lock(session.hasOldSnapshot ? 'wait' : undefined);
  const rows = await session.runBatched(
    entries.map(({ seq }) => seq),
    (batch) => sql`${tombstones(session, sql`${session.from('jobs', 'seq', batch)} ${condition}`)} ${latest}`,
  );
  const columnsOf = ({ line, queue, full_at }: Row) => ({
    line: textOf(line),
    queue: textOf(queue),
    full_at: Number(full_at),
  });
  await session.upsert('rates', 'line', 'full_at', rows.map(columnsOf));
}

/** The stored token of a job moved from another engine. A token that is too large for the column restarts at 1. */
export const movedToken = (token: number): number => (token < MAX_STORED / 2 ? token : 1);

/** Inserts a wake-up row for each keyed job, and returns increasing serial numbers, by the job's `seq`. */
export async function allocateSerials(
  session: JobSession,
  queue: string,
  entries: readonly JobEntry[],
): Promise<Map<number, number>> {
  const keyed = entries.filter(({ line }) => line !== null);
  if (keyed.length === 0) return new Map();
  await session.insert(
    'notes',
    keyed.map(({ line }) => ({ queue, line, moment: session.now })),
  );
  const [row] = await session.run`SELECT max(seq) AS newest FROM ${session.table('notes')}`;
  const first = Number(row!['newest']) - keyed.length + 1;
  return new Map(keyed.map(({ seq }, index) => [seq, first + index]));
}

/** Advances the serial numbers of wake-up rows beyond `floor`. They never decrease. */
export async function advanceSerials(session: JobSession, floor: number): Promise<void> {
  if (session.dialect === 'postgres') {
    const name = sql`pg_get_serial_sequence('${session.table('notes')}', 'seq') name`;
    // Without this lock, a concurrent call could overwrite the sequence with a lower value.
    await session.run`SELECT pg_advisory_xact_lock(hashtext(name))::text FROM ${name}`;
    await session.run`SELECT setval(name, ${floor}) FROM ${name} WHERE nextval(name) < ${floor}`;
    return;
  }
  await session.insert('notes', [{ seq: floor, queue: '', moment: 0 }]);
  await session.delete('notes', 'seq', [floor]);
}

/**
 * Advances the serial numbers to the current time in microseconds, beyond any that a restore has lost. Does nothing if
 * the role lacks permission.
 */
export async function advanceSerialsToClock(session: JobSession): Promise<void> {
  const isAllowed =
    session.dialect === 'postgres'
      ? sql`WHERE has_sequence_privilege(pg_get_serial_sequence('${session.table('notes')}', 'seq'), 'UPDATE')`
      : NOTHING;
  const [row] = await session.run`SELECT ${session.now} AS clock ${isAllowed}`;
  if (row !== undefined) await advanceSerials(session, 1000 * Number(row['clock']));
}

/** Expressions whose value changes when a replica takes over. */
export const SERVER_ID = {
  postgres: raw('extract(epoch FROM pg_postmaster_start_time())::text'),
  mysql: raw("CONCAT(@@server_id, '')"),
};

/** Identifies the server. A promoted replica may lack the last serial numbers that its primary issued. */
export async function readServerId(session: JobSession): Promise<string> {
  if (session.dialect === 'sqlite') return '';
  const [row] = await session.run`SELECT ${SERVER_ID[session.dialect]} AS id`;
  return textOf(row?.['id'] ?? '');
}

/**
 * An expression for the expiry of a job's tombstone on PostgreSQL, which reads the tombstones of all `jobs` at once.
 * The planner scans a small table instead of using its index, and would repeat that scan for a subquery per job.
 *
 * @param jobs - a table with the column `path`
 */
function tombstoneAmong(session: JobSession, jobs: Sql): Sql {
  const key = tombstoneOf(session);
  return sql`((SELECT jsonb_object_agg(line, full_at) FROM ${session.table('rates')}
    WHERE full_at > (SELECT ${session.now}) AND line = ANY (ARRAY(SELECT ${key} FROM ${jobs}))) -> (${key}))::float8`;
}

/**
 * The new value of the column `token` for a job that starts.
 *
 * @param serial - the serial number, needed if the job may have a key
 * @param jobs - on PostgreSQL, a table with the `path` of every job that the statement starts
 */
export function nextToken(session: JobSession, serial?: Sql | number, jobs?: Sql): Sql {
  const isSqlite = session.dialect === 'sqlite';
  const [greatest, least] = isSqlite ? [raw('max'), raw('min')] : [raw('greatest'), raw('least')];
  const overtakenAt =
    jobs === undefined
      ? sql`SELECT full_at FROM ${session.table('rates')} tombstone WHERE tombstone.line = ${tombstoneOf(session)}`
      : tombstoneAmong(session, jobs);
  const seconds = sql`(${greatest}(${session.now}, coalesce((${overtakenAt}), 0)) - ${raw(String(EPOCH_MS))}) / 1000`;
  const byClock = isSqlite ? sql`CAST(${seconds} AS integer)` : sql`floor(${seconds})`;
  if (serial === undefined) return sql`${greatest}(token + 1, ${byClock})`;
  return sql`${greatest}(token + 1, CASE WHEN line IS NULL THEN ${byClock} ELSE ${least}(${serial}, ${MAX_STORED - SERIAL_OFFSET}) + ${SERIAL_OFFSET} END)`;
}

/** Decodes a claimed job, and restores its full token if that was too large for the column. */
export function claimedJobOf(queue: string, row: Row, serial: number, wasLost: boolean): Claimed['jobs'][number] {
  const job = jobOf(queue, row);
  return Object.assign(job, { wasLost, token: job.token < MAX_STORED ? job.token : serial + SERIAL_OFFSET });
}
