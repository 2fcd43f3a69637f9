/**
 * Whatever adds, starts, finishes or removes a job with a key or a parent leaves a note in the same commit. Notes are read under the lock of
 * their queue, before the jobs that they are about, and only those that were read are deleted. So no order of commits can strand a job.
 */
import { NOTHING } from '../../../io/sql/session.js';
import { MAX_BATCH } from '../engine.js';
import { ENTRY, entryOf, type Entry } from './rows.js';
import type { Session } from './session.js';
import { joined, raw, sql, textOf, textOrNull, type Sql } from '../../../io/sql/template.js';
import { DELAYED, HELD, LATER, NEXT, PARENT, placeOf, READY, RUNNING, STARTED } from './tables.js';

/**
 * A query for the first notes of a queue. The `moment` of a note is when a job left its key. For a job that joins it is
 * minus the priority, so an urgent job does not wait behind the notes of a bulk add.
 */
export function firstNotes(session: Session, queue: string, limit: number, moreColumns = NOTHING): Sql {
  const notes = session.table('notes', 'by_order');
  return session.first(
    limit,
    sql`SELECT seq, line, path, moment ${moreColumns} FROM ${notes} WHERE queue = ${queue} ORDER BY moment, seq`,
  );
}

/** A query for the first jobs that wait for a place in their key, which has one by this limit. */
export function firstHeld(session: Session, queue: string, keyConcurrency: number, limit: number): Sql {
  return session.first(limit, session.inStage(ENTRY, queue, HELD, sql`AND tier < ${keyConcurrency}`));
}

/**
 * Frees the parents and the next jobs of the keys that the first notes name. Says whether any job became ready or
 * delayed. Needs the lock of the queue.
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

/** @param parents - when a child of each ended last */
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

/** @param lines - when a job of each key left it last */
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

/** The front of a key. */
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

/** The first jobs of each key that are behind its next one. */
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

/** The first jobs of the query `of` each key. */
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
