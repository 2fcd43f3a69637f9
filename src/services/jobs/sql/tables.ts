import type { SqlDialect } from '../../../io/sql/database.js';
import { creationOf, exactTypes } from '../../../io/sql/schema.js';
import { columnTypes } from '../../../io/sql/table.js';
import type { JobState, Settlement } from '../engine.js';

/**
 * Where a job stands. The index `order` has the jobs of each stage by `tier`, then by `moment`, so what a claim looks for is always at the
 * start of a range.
 *
 * | stage      | tier                         | moment                               |
 * | ---------- | ---------------------------- | ------------------------------------ |
 * | BEHIND     | 0                            | when it joined its key               |
 * | HELD       | started jobs of its key      | when it joined its key               |
 * | PARENT     | 0                            | when only its children were left     |
 * | DELAYED    | 0                            | when it is due                       |
 * | DELAYED    | THROTTLED                    | when the rate of its key has room    |
 * | READY      | minus its priority           | since when it could start            |
 * | RUNNING    | 0                            | the end of its lease                 |
 * | DONE, DEAD | 0                            | when it finished, in microseconds    |
 */
export const [BEHIND, HELD, PARENT, DELAYED, READY, RUNNING, DONE, DEAD] = [0, 1, 2, 3, 4, 5, 6, 7] as const;

/** The tier of delayed jobs that a claim with another rate may free sooner. */
export const THROTTLED = 1;

/** The `standing` of an unfinished job in its key. At most one job of a key is `NEXT`. */
export const [LATER, NEXT, STARTED] = [0, 1, 2] as const;

export const STAGES = { running: RUNNING, done: DONE, dead: DEAD } as const;

export function stateOf(stage: number): JobState {
  return stage < RUNNING ? 'waiting' : stage === RUNNING ? 'running' : stage === DONE ? 'done' : 'dead';
}

/** The stage that a settlement moves its job to, and for how long. */
export function movementOf(settlement: Settlement): { readonly stage: number; readonly ms: number } {
  if (settlement.type === 'renew') return { stage: RUNNING, ms: Math.ceil(settlement.ttlMs) };
  if (settlement.type !== 'retry') return { stage: STAGES[settlement.type], ms: 0 };
  return { stage: settlement.delayMs > 0 ? DELAYED : READY, ms: Math.ceil(settlement.delayMs) };
}

/** The columns that say where a job waits. */
interface Place {
  readonly stage: number;
  readonly tier: number;
  readonly moment: number;
}

/** The place of a job that its key lets start `since` some time. */
export function placeOf(job: { priority: number; runAt: number | null }, since: number, now: number): Place {
  if (job.runAt === null) return { stage: PARENT, tier: 0, moment: since };
  if (job.runAt > now) return { stage: DELAYED, tier: 0, moment: job.runAt };
  return { stage: READY, tier: -job.priority, moment: Math.max(job.runAt, since) };
}

/**
 * An id or a key with its queue, as the columns `path` and `line` have it. No two indexes begin with the same column, so a planner cannot
 * take the wrong one, whatever its statistics say.
 */
export const within = (queue: string, name: string): string => `${queue}/${name}`;

const TABLES = ['queues', 'schedules', 'rates', 'sizes', 'notes', 'children', 'ids', 'jobs'] as const;
export type Table = (typeof TABLES)[number];

function columnsOf(dialect: SqlDialect): Readonly<Record<Table, string>> {
  const { name, text } = exactTypes(dialect);
  const [queue, seq] = [`queue ${name} NOT NULL`, `seq ${columnTypes[dialect].serial}`];
  return {
    // Its row is the lock of a queue.
    queues: `${queue} PRIMARY KEY, paused smallint NOT NULL DEFAULT 0`,
    schedules: `${queue}, name ${name} NOT NULL, body ${text} NOT NULL, PRIMARY KEY (queue, name)`,
    // Named times: when the bucket of a key or queue is full again, a claim's receipt or a tombstone expires, or a schedule is due.
    rates: `line ${name} NOT NULL PRIMARY KEY, ${queue}, full_at double precision NOT NULL`,
    // Their sum is the number of unfinished jobs. Writers only insert, so none waits for another.
    sizes: `${seq}, ${queue}, amount bigint NOT NULL`,
    // Keys (`line`) and parents (`path`) that need a look. Writers only insert.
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

/** The statements that create the tables. That of the jobs comes last. */
export function schemaOf(dialect: SqlDialect, prefix: string): readonly string[] {
  const columns = columnsOf(dialect);
  return TABLES.filter((table) => table !== 'ids' || dialect === 'mysql').flatMap((table) =>
    creationOf(dialect, `${prefix}_${table}`, {
      columns: columns[table],
      indexes: INDEXES.filter(([of]) => of === table).map(([, ...index]) => index),
      isBusy: table === 'jobs',
    }),
  );
}
