/**
 * Wake-up rows, stored in the table `notes`, mark keys and parents whose jobs may be unblocked. The column `line` is a
 * job's `queue/key`, and `standing` is its position within that key; see `tables.ts`.
 *
 * Every transaction that adds, starts, finishes or removes a job with a key or a parent also inserts a wake-up row.
 * These rows are read under the queue lock, before the jobs that they refer to, and only the rows that were read are
 * deleted. So no order of commits can leave a job blocked forever.
 */
import { NOTHING } from '../../../engines/sql/session.ts';
import { joinSql, raw, sql, textOf, textOrNull, type Sql } from '../../../engines/sql/template.ts';
import { MAX_BATCH } from '../engine.ts';
import { mergeRequested } from './merge.ts';
import { ENTRY_COLUMNS, entryOf, type JobEntry } from './rows.ts';
import type { JobSession } from './session.ts';
import { DELAYED, HELD, LATER, NEXT, PARENT, positionOf, READY, RUNNING, STARTED } from './tables.ts';

/**
 * A query for a queue's first wake-up rows, ordered by `moment`. That is the time at which a job left its key, or the
 * negated priority of a new job, so that an urgent job does not wait behind a bulk add.
 */
export function selectWakeups(session: JobSession, queue: string, limit: number, moreColumns = NOTHING): Sql {
  const wakeups = session.table('notes', 'by_order');
  return session.first(
    limit,
    sql`SELECT seq, line, path, moment ${moreColumns} FROM ${wakeups} WHERE queue = ${queue} ORDER BY moment, seq`,
  );
}

/**
 * A query for the first `HELD` jobs whose key has a free slot under this `keyConcurrency`. A held job's `tier` is the
 * number of started jobs of its key.
 */
export function selectHeld(session: JobSession, queue: string, keyConcurrency: number, limit: number): Sql {
  return session.first(limit, session.selectByStage(ENTRY_COLUMNS, queue, HELD, sql`AND tier < ${keyConcurrency}`));
}

/**
 * Consumes a batch of wake-up rows, and unblocks the parents and keys that they name. Returns whether any job became
 * ready or delayed. Requires the queue lock.
 */
export async function processWakeups(
  session: JobSession,
  queue: string,
  keyConcurrency: number,
  now: number,
): Promise<boolean> {
  const wakeups = await session.run`${selectWakeups(session, queue, MAX_BATCH)}`;
  const hasReplaced = await mergeRequested(session, queue, wakeups);
  const [keys, parents] = [new Map<string, number>(), new Map<string, number>()];
  if (keyConcurrency > 1)
    for (const { line: key } of await session.entries(selectHeld(session, queue, keyConcurrency, MAX_BATCH)))
      keys.set(key!, 0);
  for (const wakeup of wakeups) {
    const key = textOrNull(wakeup['line']);
    (key === null ? parents : keys).set(key ?? textOf(wakeup['path']), Math.min(Number(wakeup['moment']), now));
  }
  const changes = [
    ...(await unblockParents(session, parents, now)),
    ...(await unblockKeys(session, keys, keyConcurrency, now)),
  ];
  await session.delete(
    'notes',
    'seq',
    wakeups.map((wakeup) => Number(wakeup['seq'])),
  );
  return hasReplaced || changes.some(({ stage }) => stage === READY || stage === DELAYED);
}

/**
 * Unblocks the parents whose children have all ended. A parent's `family` id links it to its children.
 *
 * @param parents - the time at which each parent's last child ended, by path
 */
async function unblockParents(session: JobSession, parents: ReadonlyMap<string, number>, now: number) {
  const waiting = [...(await session.find([...parents.keys()])).values()].filter(({ runAt }) => runAt === null);
  const open = await session.runBatched(
    waiting.map(({ family }) => family),
    (batch) =>
      sql`SELECT DISTINCT family FROM ${session.table('children')} WHERE family IN (${batch}) AND state IS NULL`,
  );
  const families = new Set(open.map((row) => textOrNull(row['family'])));
  const changes = waiting
    .filter(({ family }) => !families.has(family))
    .map(({ seq, path, stage, moment, priority }) => {
      const runAt = parents.get(path)!;
      return { seq, run_at: runAt, ...(stage === PARENT && positionOf({ priority, runAt }, moment, now)) };
    });
  await session.update(changes);
  return changes;
}

/**
 * Selects the next job of each key, and unblocks it if the key has a free slot.
 *
 * @param keys - the time at which a job last left each key
 */
async function unblockKeys(
  session: JobSession,
  keys: ReadonlyMap<string, number>,
  keyConcurrency: number,
  now: number,
) {
  const heads = await readKeyHeads(session, [...keys.keys()]);
  const keysWithoutHead = [...keys.keys()].filter((key) => heads.get(key)!.next === undefined);
  const queued = await readQueuedByKey(session, keysWithoutHead, 1);
  const changes = [...keys].flatMap(([key, leftAt]) => {
    const { started, next = queued.get(key)?.[0] } = heads.get(key)!;
    if (next === undefined || next.stage > HELD) return [];
    const { seq, moment } = next;
    const position =
      started < keyConcurrency
        ? positionOf(next, Math.max(moment, leftAt), now)
        : { stage: HELD, tier: started, moment };
    return { seq, standing: NEXT, ...position };
  });
  await session.update(changes);
  return changes;
}

/** The head of a key's queue: its started jobs, and the next job to start. */
export interface KeyHead {
  /** How many jobs have started and not finished. */
  started: number;
  /** When the lease of each running job ends. */
  readonly leases: number[];
  /** The next job, if it was chosen. */
  next?: JobEntry;
}

export async function readKeyHeads(session: JobSession, keys: readonly string[]): Promise<Map<string, KeyHead>> {
  const found = await queryPerKey(session, keys, 2 ** 31 - 1, (key) =>
    session.selectByKey(ENTRY_COLUMNS, key, sql`standing > ${LATER}`),
  );
  const heads = new Map<string, KeyHead>(keys.map((key) => [key, { started: 0, leases: [] }]));
  for (const entry of found) {
    const head = heads.get(entry.line!)!;
    if (entry.stage === RUNNING) head.leases.push(entry.moment);
    if (entry.standing === STARTED) head.started++;
    else head.next = entry;
  }
  return heads;
}

/** Reads up to `limit` jobs per key that are queued behind its head. */
export async function readQueuedByKey(
  session: JobSession,
  keys: readonly string[],
  limit: number,
  columns = ENTRY_COLUMNS,
): Promise<Map<string, JobEntry[]>> {
  const queued = new Map<string, JobEntry[]>(keys.map((key) => [key, []]));
  const found = await queryPerKey(session, keys, limit, (key) =>
    session.selectByKey(columns, key, sql`standing <= ${LATER}`),
  );
  for (const entry of found.sort((a, b) => a.seq - b.seq)) queued.get(entry.line!)!.push(entry);
  return queued;
}

/** Runs a query for each key, and returns up to `limit` jobs from each. */
export async function queryPerKey(
  session: JobSession,
  keys: readonly string[],
  limit: number,
  queryFor: (key: Sql | string) => Sql,
): Promise<JobEntry[]> {
  const rows = await session.runBatched(keys, (batch) => {
    if (session.dialect !== 'postgres')
      return joinSql(
        batch.map((key) => sql`SELECT * FROM (${session.first(limit, queryFor(key))}) found`),
        ' UNION ALL ',
      );
    return sql`SELECT found.* FROM json_array_elements_text(${JSON.stringify(batch)}::text::json) given,
      LATERAL (${session.first(limit, queryFor(raw('given.value')))}) found`;
  });
  return rows.map(entryOf);
}
