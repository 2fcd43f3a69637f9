/** What changes jobs that are there. Each function runs in a transaction. */
import { MAX_BATCH, type ChildOutcome, type JobEngine, type Settlement } from '../engine.js';
import { entering, resize } from './add.js';
import { removeFullBuckets } from './buckets.js';
import { readNotes } from './notes.js';
import { ENTRY, type Entry } from './rows.js';
import type { Session } from './session.js';
import { joined, raw, sql, textOrNull, type Sql } from '../../../io/sql/template.js';
import { DEAD, LATER, movementOf, READY, RUNNING, STAGES, within } from './tables.js';

/** The answer for each job, and the queues whose parents may be due now. */
export interface Changed {
  readonly answers: readonly boolean[];
  readonly parentQueues: ReadonlySet<string>;
}

const ONE_ATTEMPT_LESS = raw('attempts - 1');

async function timeOf(session: Session): Promise<number> {
  return Number((await session.run`SELECT ${session.now} AS now`)[0]!['now']);
}

export async function settle(session: Session, queue: string, settlements: readonly Settlement[]): Promise<Changed> {
  const found = await session.find(
    settlements.map(({ id }) => within(queue, id)),
    'wait',
  );
  const newest = (stage: number) => sql`(${session.first(1, finished(session, raw('moment'), queue, stage))})`;
  const [row] =
    await session.run`SELECT ${session.now} AS now, ${newest(STAGES.done)} AS done, ${newest(DEAD)} AS dead`;
  const now = Number(row!['now']);
  let micros = Math.max(now * 1000, Number(row!['done']), Number(row!['dead'])); // several may finish in a millisecond
  const changes: Parameters<Session['update']>[0][number][] = [];
  const ended: Ended[] = [];
  const answers = settlements.map((settlement) => {
    const { id, claim, type, progress, checkpoint, outcome, isUncounted } = settlement;
    const entry = found.get(within(queue, id));
    if (entry?.claim !== claim) return false;
    if (entry.stage !== RUNNING) return type !== 'renew';
    const { stage, ms } = movementOf(settlement);
    const common = {
      seq: entry.seq,
      stage,
      progress,
      checkpoint,
      outcome,
      attempts: isUncounted === true ? ONE_ATTEMPT_LESS : undefined,
    };
    if (type === 'renew') changes.push({ ...common, moment: now + ms });
    else if (type === 'retry')
      changes.push({ ...common, tier: stage === READY ? -entry.priority : 0, moment: now + ms, run_at: now + ms });
    else {
      changes.push({ ...common, moment: ++micros, finished_at: now, line: null });
      ended.push({ entry, state: type });
    }
    return true;
  });
  await session.update(changes);
  return { answers, parentQueues: await leave(session, queue, ended, now) };
}

interface Ended {
  readonly entry: Entry;
  readonly state: ChildOutcome['state'];
}

/** Tells keys, parents and the size of the queue that jobs have ended. Gives the queues of the parents. */
async function leave(session: Session, queue: string, ended: readonly Ended[], moment: number): Promise<Set<string>> {
  const notes = new Map<string, { queue: string; line: string | null; path: string | null; moment: number }>();
  const parentQueues = new Set<string>();
  for (const { entry, state } of ended) {
    const { seq, line, parent } = entry;
    if (line !== null) notes.set(`key ${line}`, { queue, line, path: null, moment });
    if (parent === null) continue;
    const [parentQueue, id, family, place] = parent;
    const outcome =
      state === 'removed' ? null : sql`(SELECT outcome FROM ${session.table('jobs', 'PRIMARY')} WHERE seq = ${seq})`;
    await session.run`UPDATE ${session.table('children', 'PRIMARY')} SET state = ${state}, outcome = ${outcome}
      WHERE family = ${family} AND place = ${place}`;
    notes.set(`parent ${family}`, { queue: parentQueue, line: null, path: within(parentQueue, id), moment });
    parentQueues.add(parentQueue);
  }
  await session.insert('notes', [...notes.values()]);
  await resize(
    session,
    ended.map(() => queue),
    -1,
  );
  return parentQueues;
}

/** The columns that a job keeps when it is tried again. */
const KEPT =
  raw(`queue, job_key, line, stage, tier, moment, run_at, priority, added_at, token, children, family, parent,
  input, meta, progress, checkpoint, outcome`);

/** Only an inserted row gets a new `seq`, which puts it last in its key. So each job is copied, and the old row makes way for its path. */
export async function retry(session: Session, queue: string, ids: readonly string[]): Promise<Changed> {
  await session.lockQueue(queue, 'wait');
  const found = await session.find(
    ids.map((id) => within(queue, id)),
    'wait',
  );
  const answers = ids.map((id) => found.get(within(queue, id))?.stage === DEAD);
  const dead = ids.filter((_, at) => answers[at]).map((id) => found.get(within(queue, id))!);
  const [now, keys] = [await timeOf(session), await session.reread(dead, raw('seq, job_key'))];
  const changes = dead.map(({ seq, path, priority }, at) => {
    const key = textOrNull(keys[at]!['job_key']);
    return { seq, path: `/${path}`, standing: LATER, ...entering(queue, { key, priority, runAt: now }, now) };
  });
  const seqs = dead.map(({ seq }) => seq);
  await session.update(changes);
  await session.each(seqs, (part) => {
    const order = joined(
      part.map((seq, at) => sql`WHEN ${seq} THEN ${at}`),
      ' ',
    );
    return sql`INSERT INTO ${session.table('jobs')} (path, ${KEPT})
      SELECT substr(path, 2), ${KEPT} ${session.from('jobs', 'seq', part)} ORDER BY CASE seq ${order} END`;
  });
  await session.delete('jobs', 'seq', seqs);
  await session.insert(
    'notes',
    changes.flatMap(({ line }) => (line === null ? [] : { queue, line, moment: 0 })),
  );
  await resize(
    session,
    seqs.map(() => queue),
    1,
  );
  return { answers, parentQueues: new Set() };
}

export async function remove(session: Session, queue: string, ids: readonly string[]): Promise<Changed> {
  await session.lockQueue(queue, 'wait');
  const found = await session.find(
    ids.map((id) => within(queue, id)),
    'wait',
  );
  const open = [...found.values()].filter(({ stage }) => stage <= RUNNING);
  const parentQueues = await leave(
    session,
    queue,
    open.map((entry) => ({ entry, state: 'removed' })),
    await timeOf(session),
  );
  await session.erase([...found.values()]);
  return { answers: ids.map((id) => found.has(within(queue, id))), parentQueues };
}

/** A query for finished jobs, the newest first. */
export function finished(session: Session, columns: Sql, queue: string, stage: number, condition = raw('')): Sql {
  return sql`SELECT ${columns} FROM ${session.table('jobs', 'by_order')}
    WHERE queue = ${queue} AND stage = ${stage} AND tier = 0 ${condition} ORDER BY moment DESC, seq DESC`;
}

/** What `maxCount` is when there is no limit. */
const ANY_COUNT = 2 ** 31 - 1;

export async function sweep(session: Session, queue: string, rule: Parameters<JobEngine['sweep']>[1]): Promise<number> {
  const stage = STAGES[rule.state];
  let last = { moment: ((await timeOf(session)) - rule.maxAgeMs) * 1000, seq: 0 };
  if (rule.maxCount < ANY_COUNT) {
    const newest = session.first(rule.maxCount + 1, finished(session, raw('moment, seq'), queue, stage));
    const [row] =
      await session.run`SELECT * FROM (${newest}) newest ORDER BY moment DESC, seq DESC LIMIT 1 OFFSET ${rule.maxCount}`;
    if (row !== undefined && Number(row['moment']) >= last.moment)
      last = { moment: Number(row['moment']), seq: Number(row['seq']) };
  }
  const isOld = sql`AND tier = 0 AND moment <= ${last.moment} AND (moment < ${last.moment} OR seq <= ${last.seq})`;
  const old = await session.entries(session.first(MAX_BATCH, session.inStage(ENTRY, queue, stage, isOld), 'skip'));
  await session.erase(old);
  return old.length;
}

/** Reads notes, forgets full buckets, and joins the sizes of a queue into one, which it gives; unless another transaction has its lock. */
export async function tidy(session: Session, queue: string): Promise<number | undefined> {
  if (!(await session.lockQueue(queue, 'skip'))) return undefined;
  await readNotes(session, queue, 1, await timeOf(session));
  await removeFullBuckets(session, queue);
  const sizes =
    await session.run`SELECT seq, amount FROM ${session.table('sizes', 'by_order')} WHERE queue = ${queue} LIMIT ${10 * MAX_BATCH}`;
  const amount = sizes.reduce((sum, row) => sum + Number(row['amount']), 0);
  if (sizes.length < 2) return amount;
  await session.delete(
    'sizes',
    'seq',
    sizes.map((row) => Number(row['seq'])),
  );
  await session.insert('sizes', [{ queue, amount }]);
  return amount;
}
