/**
 * Wake-up rows, stored in the table `notes`, mark keys and parents whose jobs may be unblocked. `tables.ts` explains
 * the columns.
 *
 * Every transaction that adds, starts, finishes or removes a job with a key or a parent also inserts a wake-up row.
 * These rows are read under the queue lock, before the jobs that they refer to, and only the rows that were read are
 * deleted. So no order of commits can leave a job blocked forever.
 */
import { NOTHING } from '../../../io/sql/session.js';
import { MAX_BATCH } from '../engine.js';
import { ENTRY, entryOf, type Entry } from './rows.js';
import type { Session } from './session.js';
import { joined, raw, sql, textOf, textOrNull, type Sql } from '../../../io/sql/template.js';
import { DELAYED, HELD, LATER, NEXT, PARENT, placeOf, READY, RUNNING, STARTED } from './tables.js';

/**
 * A query for a queue's first wake-up rows, ordered by `moment`. That is the time at which a job left its key, or the
 * negated priority of a new job, so that an urgent job does not wait behind a bulk add.
 */
export function firstNotes(session: Session, queue: string, limit: number, moreColumns = NOTHING): Sql {
  const notes = session.table('notes', 'by_order');
  return session.first(
    limit,
    sql`SELECT seq, line, path, moment ${moreColumns} FROM ${notes} WHERE queue = ${queue} ORDER BY moment, seq`,
  );
}

/** A query for the first `HELD` jobs whose key has a free slot under this `keyConcurrency`. */
export function firstHeld(session: Session, queue: string, keyConcurrency: number, limit: number): Sql {
  return session.first(limit, session.inStage(ENTRY, queue, HELD, sql`AND tier < ${keyConcurrency}`));
}

/**
 * Consumes a batch of wake-up rows, and unblocks the parents and keys that they name. Returns whether any job became
 * ready or delayed. Requires the queue lock.
 */
export async function readNotes(
  session: Session,
  queue: string,
  keyConcurrency: number,
  now: number,
): Promise<boolean> {
  const notes = await session.run`${firstNotes(session, queue, MAX_BATCH)}`;
  const [lines, parents] = [new Map<string, number>(), new Map<string, number>()];
  if (keyConcurrency > 1)
    for (const { line } of await session.entries(firstHeld(session, queue, keyConcurrency, MAX_BATCH)))
      lines.set(line!, 0);
  for (const note of notes) {
    const line = textOrNull(note['line']);
    (line === null ? parents : lines).set(line ?? textOf(note['path']), Math.min(Number(note['moment']), now));
  }
  const changes = [
    ...(await freeParents(session, parents, now)),
    ...(await freeLines(session, lines, keyConcurrency, now)),
  ];
  await session.delete(
    'notes',
    'seq',
    notes.map((note) => Number(note['seq'])),
  );
  return changes.some(({ stage }) => stage === READY || stage === DELAYED);
}

/**
 * Unblocks the parents whose children have all ended.
 *
 * @param parents - the time at which each parent's last child ended, by path
 */
async function freeParents(session: Session, parents: ReadonlyMap<string, number>, now: number) {
  const waiting = [...(await session.find([...parents.keys()])).values()].filter(({ runAt }) => runAt === null);
  const open = await session.each(
    waiting.map(({ family }) => family),
    (part) => sql`SELECT DISTINCT family FROM ${session.table('children')} WHERE family IN (${part}) AND state IS NULL`,
  );
  const families = new Set(open.map((row) => textOrNull(row['family'])));
  const changes = waiting
    .filter(({ family }) => !families.has(family))
    .map(({ seq, path, stage, moment, priority }) => {
      const runAt = parents.get(path)!;
      return { seq, run_at: runAt, ...(stage === PARENT && placeOf({ priority, runAt }, moment, now)) };
    });
  await session.update(changes);
  return changes;
}

/**
 * Selects the next job of each key, and unblocks it if the key has a free slot.
 *
 * @param lines - the time at which a job last left each key
 */
async function freeLines(session: Session, lines: ReadonlyMap<string, number>, keyConcurrency: number, now: number) {
  const fronts = await frontsOf(session, [...lines.keys()]);
  const headless = [...lines.keys()].filter((line) => fronts.get(line)!.next === undefined);
  const later = await laterOf(session, headless, 1);
  const changes = [...lines].flatMap(([line, leftAt]) => {
    const { started, next = later.get(line)?.[0] } = fronts.get(line)!;
    if (next === undefined || next.stage > HELD) return [];
    const { seq, moment } = next;
    const place =
      started < keyConcurrency ? placeOf(next, Math.max(moment, leftAt), now) : { stage: HELD, tier: started, moment };
    return { seq, standing: NEXT, ...place };
  });
  await session.update(changes);
  return changes;
}

/** The head of a key's queue: its started jobs, and the next job to start. */
export interface Front {
  /** How many jobs have started and not finished. */
  started: number;
  /** When the lease of each running job ends. */
  readonly leases: number[];
  /** The next job, if it was chosen. */
  next?: Entry;
}

export async function frontsOf(session: Session, lines: readonly string[]): Promise<Map<string, Front>> {
  const found = await inLines(session, lines, 2 ** 31 - 1, (line) =>
    session.inLine(ENTRY, line, sql`standing > ${LATER}`),
  );
  const fronts = new Map<string, Front>(lines.map((line) => [line, { started: 0, leases: [] }]));
  for (const entry of found) {
    const front = fronts.get(entry.line!)!;
    if (entry.stage === RUNNING) front.leases.push(entry.moment);
    if (entry.standing === STARTED) front.started++;
    else front.next = entry;
  }
  return fronts;
}

/** Reads up to `limit` jobs per key that are queued behind its head. */
export async function laterOf(
  session: Session,
  lines: readonly string[],
  limit: number,
  columns = ENTRY,
): Promise<Map<string, Entry[]>> {
  const later = new Map<string, Entry[]>(lines.map((line) => [line, []]));
  const found = await inLines(session, lines, limit, (line) =>
    session.inLine(columns, line, sql`standing <= ${LATER}`),
  );
  for (const entry of found.sort((a, b) => a.seq - b.seq)) later.get(entry.line!)!.push(entry);
  return later;
}

/** Runs a query for each key, and returns up to `limit` jobs from each. */
export async function inLines(
  session: Session,
  lines: readonly string[],
  limit: number,
  of: (line: Sql | string) => Sql,
): Promise<Entry[]> {
  const rows = await session.each(lines, (part) => {
    if (session.dialect !== 'postgres')
      return joined(
        part.map((line) => sql`SELECT * FROM (${session.first(limit, of(line))}) found`),
        ' UNION ALL ',
      );
    return sql`SELECT found.* FROM json_array_elements_text(${JSON.stringify(part)}::text::json) given,
      LATERAL (${session.first(limit, of(raw('given.value')))}) found`;
  });
  return rows.map(entryOf);
}
