/**
 * The schema of the SQL job engine. A job is found by `path` (`queue/id`), and grouped with the other jobs of its key
 * by `line` (`queue/key`). A child's outcome is stored under its parent's `family` id and its own index, `place`.
 */
import type { SqlDialect } from '../../../engines/sql/database.ts';
import { createTableSql, exactTextTypes } from '../../../engines/sql/schema.ts';
import { columnTypes } from '../../../engines/sql/table.ts';
import type { JobState, Settlement } from '../engine.ts';

/**
 * The values of a job's `stage` column. The index `order` sorts each stage by `tier` (a rank) and then by `moment` (a
 * timestamp), so the jobs that a claim needs are always at the start of a range.
 *
 * | stage      | waits for               | tier                    | moment                            |
 * | ---------- | ----------------------- | ----------------------- | --------------------------------- |
 * | BEHIND     | earlier jobs of its key | 0                       | when it was queued under its key  |
 * | HELD       | a free slot of its key  | started jobs of its key | when it was queued under its key  |
 * | PARENT     | its children            | 0                       | since when nothing else blocks it |
 * | DELAYED    | its due time            | 0                       | when it is due                    |
 * | DELAYED    | its key's rate limit    | THROTTLED               | when the limit allows a start     |
 * | READY      | a worker                | its negated priority    | when it became ready              |
 * | RUNNING    |                         | 0                       | when its lease expires            |
 * | DONE, DEAD |                         | 0                       | when it finished, in microseconds |
 */
export const [BEHIND, HELD, PARENT, DELAYED, READY, RUNNING, DONE, DEAD] = [0, 1, 2, 3, 4, 5, 6, 7] as const;

/** The tier of jobs that a key's rate limit has delayed. A claim with a higher rate may release them sooner. */
export const THROTTLED = 1;

/** The values of `standing`: an unfinished job's position within its key. At most one job per key is `NEXT`. */
export const [LATER, NEXT, STARTED] = [0, 1, 2] as const;

export const STAGES = { running: RUNNING, done: DONE, dead: DEAD } as const;

export function stateOf(stage: number): JobState {
  return stage < RUNNING ? 'waiting' : stage === RUNNING ? 'running' : stage === DONE ? 'done' : 'dead';
}

/** The stage that a settlement moves its job to, and for how long. */
export function transitionOf(settlement: Settlement): { readonly stage: number; readonly ms: number } {
  if (settlement.type === 'renew') return { stage: RUNNING, ms: Math.ceil(settlement.ttlMs) };
  if (settlement.type !== 'retry') return { stage: STAGES[settlement.type], ms: 0 };
  return { stage: settlement.delayMs > 0 ? DELAYED : READY, ms: Math.ceil(settlement.delayMs) };
}

/** The columns that determine a job's position in the index `order`. */
interface IndexPosition {
  readonly stage: number;
  readonly tier: number;
  readonly moment: number;
}

/**
 * Computes the stage and sort columns of a job that is not blocked by its key. `since` is the time at which it became
 * unblocked.
 */
export function positionOf(job: { priority: number; runAt: number | null }, since: number, now: number): IndexPosition {
  if (job.runAt === null) return { stage: PARENT, tier: 0, moment: since };
  if (job.runAt > now) return { stage: DELAYED, tier: 0, moment: job.runAt };
  return { stage: READY, tier: -job.priority, moment: Math.max(job.runAt, since) };
}

/**
 * Prefixes a job id (for the column `path`) or a key (for `line`) with its queue. That way no two indexes begin with
 * the same column, and the planner cannot pick the wrong one, whatever its statistics say.
 */
export const qualify = (queue: string, name: string): string => `${queue}/${name}`;

const TABLES = ['queues', 'schedules', 'rates', 'sizes', 'notes', 'children', 'ids', 'jobs'] as const;
export type Table = (typeof TABLES)[number];

function columnsOf(dialect: SqlDialect): Readonly<Record<Table, string>> {
  const { name, text } = exactTextTypes(dialect);
  const [queue, seq] = [`queue ${name} NOT NULL`, `seq ${columnTypes[dialect].serial}`];
  return {
    // A queue's row also serves as its lock.
    queues: `${queue} PRIMARY KEY, paused smallint NOT NULL DEFAULT 0`,
    schedules: `${queue}, name ${name} NOT NULL, body ${text} NOT NULL, PRIMARY KEY (queue, name)`,
    // A general table of named timestamps. A row holds the refill time of a token bucket, the expiry of a claim's
    // deduplication row or of a deleted job's tombstone, or the due time of a schedule.
    rates: `line ${name} NOT NULL PRIMARY KEY, ${queue}, full_at double precision NOT NULL`,
    // Size deltas, whose sum is the number of unfinished jobs. Writers only insert, so they never block each other.
    sizes: `${seq}, ${queue}, amount bigint NOT NULL`,
    // Wake-up rows: keys (`line`) and parents (`path`) that may be unblocked. Writers only insert. A row with
    // both is a merge request; see `merge.ts`.
    notes: `${seq}, ${queue}, line ${name}, path ${name}, moment bigint NOT NULL`,
    children: `family ${name} NOT NULL, place integer NOT NULL, state varchar(7), outcome ${text}, PRIMARY KEY (family, place)`,
    // Only in MySQL, where a unique index that is not the primary key would also lock the neighbours of an id.
    ids: `path ${name} NOT NULL PRIMARY KEY`,
    jobs: `${seq}, added_at bigint NOT NULL, moment bigint NOT NULL, run_at bigint, finished_at bigint,
      attempts integer NOT NULL DEFAULT 0, token integer NOT NULL DEFAULT 0, children integer NOT NULL, tier integer NOT NULL,
      stage smallint NOT NULL, standing smallint NOT NULL DEFAULT ${LATER}, priority smallint NOT NULL,
      ${queue}, path ${name} NOT NULL ${dialect === 'mysql' ? ', INDEX by_path (path)' : 'UNIQUE'}, job_key ${name}, line ${name}, claim ${name}, family ${name}, parent ${text},
      input ${text} NOT NULL, meta ${text} NOT NULL, progress ${text}, checkpoint ${text}, outcome ${text}`,
  };
}

const INDEXES: readonly (readonly [Table, name: string, columns: string, only?: string])[] = [
  ['rates', 'order', 'queue, full_at'],
  ['sizes', 'order', 'queue'],
  ['notes', 'order', 'queue, moment, seq'],
  ['jobs', 'order', 'queue, stage, tier, moment, seq'],
  ['jobs', 'line', 'line, standing, seq', 'line IS NOT NULL'],
];

/**
 * The statements that create the tables. The jobs table comes last, and is marked `isBusy` because its rows change
 * constantly.
 */
export function schemaOf(dialect: SqlDialect, prefix: string): readonly string[] {
  const columns = columnsOf(dialect);
  return TABLES.filter((table) => table !== 'ids' || dialect === 'mysql').flatMap((table) =>
    createTableSql(dialect, `${prefix}_${table}`, {
      columns: columns[table],
      indexes: INDEXES.filter(([of]) => of === table).map(([, ...index]) => index),
      isBusy: table === 'jobs',
    }),
  );
}
