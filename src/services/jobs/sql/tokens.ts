/**
 * Tokens that grow along a key. Each start of a job with a key inserts a note, and the token comes from the serial
 * number of that note. So it needs no lock, and no row that outlives the key.
 */
import type { Row } from '../../../io/sql/query.js';
import { raw, sql, type Sql } from '../../../io/sql/template.js';
import type { Claimed } from '../engine.js';
import { jobOf, type Entry } from './rows.js';
import type { Session } from './session.js';

/** Keeps tokens above those of release 0.2.0, which counts the claims of each job. */
const OFFSET = 1000;

/** The column `token` has 32 bits. A larger token reaches its worker, but is not stored. */
const MAX_STORED = 2_000_000_000;

/** The column `token` for a job from another engine. A count that would not fit starts again. */
export const movedToken = (token: number): number => (token < MAX_STORED / 2 ? token : 1);

/** Inserts a note for each of the jobs that has a key. Gives rising numbers for them, by the `seq` of the job. */
export async function drawNumbers(
  session: Session,
  queue: string,
  entries: readonly Entry[],
): Promise<Map<number, number>> {
  const keyed = entries.filter(({ line }) => line !== null);
  if (keyed.length === 0) return new Map();
  await session.insert(
    'notes',
    keyed.map(({ line }) => ({ queue, line, moment: session.now })),
  );
  const [row] = await session.run`SELECT max(seq) AS newest FROM ${session.table('notes')}`;
  const first = Number(row!['newest']) - keyed.length + 1;
  return new Map(keyed.map(({ seq }, at) => [seq, first + at]));
}

/** Makes the serial numbers of later notes higher than `floor`. They never go back. */
export async function skipNumbers(session: Session, floor: number): Promise<void> {
  if (session.dialect === 'postgres') {
    await session.run`SELECT setval(name, ${floor}) FROM pg_get_serial_sequence('${session.table('notes')}', 'seq') name
      WHERE nextval(name) < ${floor}`;
    return;
  }
  await session.insert('notes', [{ seq: floor, queue: '', moment: 0 }]);
  await session.delete('notes', 'seq', [floor]);
}

/** The new value of the column `token` for a job that starts. */
export function nextToken({ dialect }: Session, drawn: Sql | number): Sql {
  const greatest = raw(dialect === 'sqlite' ? 'max' : 'greatest');
  const least = raw(dialect === 'sqlite' ? 'min' : 'least');
  return sql`${greatest}(token + 1, CASE WHEN line IS NULL THEN 0 ELSE ${least}(${drawn}, ${MAX_STORED - OFFSET}) + ${OFFSET} END)`;
}

/** A job that a claim has started, with its whole token. */
export function claimedJobOf(queue: string, row: Row, drawn: number, wasLost: boolean): Claimed['jobs'][number] {
  const job = jobOf(queue, row);
  return Object.assign(job, { wasLost, token: job.token < MAX_STORED ? job.token : drawn + OFFSET });
}
