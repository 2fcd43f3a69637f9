/**
 * Stores schedules in the SQL job engine. Their due times are indexed in `rates`, a general table of named timestamps.
 */
import type { Row } from '../../../engines/sql/query.ts';
import { NOTHING } from '../../../engines/sql/session.ts';
import { sql, textOf, type Sql } from '../../../engines/sql/template.ts';
import type { EngineResult } from '../engine-parts.ts';
import type { ScheduleChange, StoredSchedule } from '../engine.ts';
import type { JobSession } from './session.ts';
import { qualify } from './tables.ts';

/**
 * The pseudo-queue under which the table `rates` stores the due times of a queue's schedules. In those rows, `line`
 * holds the schedule's name, and `full_at` its due time.
 */
const dueIndexOf = (queue: string): string => qualify('', queue);

const scheduleOf = (row: Row): StoredSchedule => ({ name: textOf(row['name']), text: textOf(row['body']) });

/** Runs a query for schedules, and reads the server's time in the same statement. */
async function queryWithTime(
  session: JobSession,
  query: Sql,
  order = sql`name`,
): Promise<{ now: number; rows: Row[] }> {
  const rows = await session.run`SELECT * FROM (SELECT ${session.now} AS now) clock
    LEFT JOIN (${query}) found ON 1 = 1 ORDER BY ${order}`;
  return { now: Number(rows[0]!['now']), rows: rows.filter((row) => row['name'] !== null) };
}

const fromSchedules = (session: JobSession, queue: string): Sql =>
  sql`FROM ${session.table('schedules')} WHERE queue = ${queue}`;

export async function read(session: JobSession, queue: string, name: string | null): EngineResult<'schedules'> {
  const isNamed = name === null ? NOTHING : sql`AND name = ${name}`;
  const { now, rows } = await queryWithTime(
    session,
    sql`SELECT name, body ${fromSchedules(session, queue)} ${isNamed}`,
  );
  return { now, schedules: rows.map(scheduleOf) };
}

export async function list(
  session: JobSession,
  queue: string,
  after: string | null,
  limit: number,
): EngineResult<'listSchedules'> {
  if (limit === 0) {
    const [row] = await session.run`SELECT ${session.now} AS now, count(*) AS number ${fromSchedules(session, queue)}`;
    return { now: Number(row!['now']), schedules: [], count: Number(row!['number']) };
  }
  const later = sql`SELECT name, body ${fromSchedules(session, queue)} AND name > ${after ?? ''} ORDER BY name`;
  const { now, rows } = await queryWithTime(session, session.first(limit, later));
  return { now, schedules: rows.map(scheduleOf), count: 0 };
}

export async function due(session: JobSession, queue: string, limit: number): EngineResult<'dueSchedules'> {
  const name = sql`substr(line, ${qualify(dueIndexOf(queue), '').length + 1})`;
  const body = sql`(SELECT body ${fromSchedules(session, queue)} AND name = ${name})`;
  // Stored format: version 0.2.0 leaves the due-time row behind when it deletes a schedule, so skip rows that have no
  // schedule.
  const earliest = sql`SELECT ${name} AS name, CASE WHEN full_at <= ${session.now} THEN ${body} END AS body, full_at
    FROM ${session.table('rates', 'by_order')} WHERE queue = ${dueIndexOf(queue)} AND ${body} IS NOT NULL ORDER BY full_at`;
  const { now, rows } = await queryWithTime(session, session.first(limit + 1, earliest), sql`full_at, name`);
  const dueRows = rows.slice(0, limit).filter((row) => row['body'] !== null);
  const next = rows[dueRows.length];
  return { now, schedules: dueRows.map(scheduleOf), nextAt: next === undefined ? null : Number(next['full_at']) };
}

/** Applies a change, except for its jobs. Returns whether the schedule was as expected. */
export async function change(
  session: JobSession,
  queue: string,
  { name, expected, text, dueAt }: ScheduleChange,
): Promise<boolean> {
  await session.lockQueue(queue, 'wait');
  if (((await read(session, queue, name)).schedules[0]?.text ?? null) !== expected) return false;
  if (text === null) await session.delete('schedules', 'queue', [queue], sql`AND name = ${name}`);
  else await session.upsert('schedules', 'queue, name', 'body', [{ queue, name, body: text }]);
  const dueKey = qualify(dueIndexOf(queue), name);
  if (text === null || dueAt === undefined) await session.delete('rates', 'line', [dueKey]);
  else await session.upsert('rates', 'line', 'full_at', [{ line: dueKey, queue: dueIndexOf(queue), full_at: dueAt }]);
  return true;
}
