/** The column lists for reading the `jobs` table, and the functions that decode its rows. */
import type { SqlDialect } from '../../../engines/sql/database.ts';
import type { Row } from '../../../engines/sql/query.ts';
import { numberOrNull, raw, sql, textOf, textOrNull, type Sql } from '../../../engines/sql/template.ts';
import { cancelMarkOf, CANCEL_MARKS } from '../engine-parts.ts';
import { MAX_RESPONSE_BYTES, type CancelMode, type StoredJob } from '../engine.ts';
import { RUNNING, stateOf } from './tables.ts';

/** A job's row without its string payloads. `tables.ts` explains the columns. */
export interface JobEntry {
  readonly seq: number;
  /** The job's queue and id, as `queue/id`. */
  readonly path: string;
  /** The job's queue and key, until the job has finished. */
  readonly line: string | null;
  readonly stage: number;
  /** The job's rank within its stage, such as its negated priority. */
  readonly tier: number;
  /** The timestamp that orders jobs of the same stage and tier, such as a due time or a lease expiry. */
  readonly moment: number;
  /** The job's position within its key: `LATER`, `NEXT` or `STARTED`. */
  readonly standing: number;
  readonly priority: number;
  readonly runAt: number | null;
  readonly claim: string | null;
  /** The value by which the job's children are looked up. */
  readonly family: string | null;
  readonly parent: Parent | null;
  /** The size of the job's string payloads; 0 unless the job was read with {@link bytesOf}. */
  readonly bytes: number;
  /** How the running job was cancelled. Only if the job was read with {@link ENTRY_WITH_CANCEL_MARK}. */
  readonly cancelMode: CancelMode | undefined;
}

/**
 * Identifies a child's parent, and the row in `children` that stores the child's outcome. `place` is the child's index.
 */
export type Parent = readonly [queue: string, id: string, family: string, place: number];

export const ENTRY_COLUMNS = raw(
  'seq, path, line, stage, tier, moment, standing, priority, run_at, claim, family, parent',
);

/** An SQL condition: cancellation was requested while the job ran, which leaves a sentinel value in `outcome`. */
export const HAS_CANCEL_MARK = raw(`(outcome IN ('${CANCEL_MARKS.dead}', '${CANCEL_MARKS.removed}')) IS TRUE`);

export const ENTRY_WITH_CANCEL_MARK = sql`${ENTRY_COLUMNS}, CASE WHEN ${HAS_CANCEL_MARK} THEN outcome END AS mark`;

function cancelModeOf(row: Row, outcome: string | null): CancelMode | undefined {
  return Number(row['stage']) === RUNNING ? cancelMarkOf(outcome) : undefined;
}

export function entryOf(row: Row): JobEntry {
  return {
    seq: Number(row['seq']),
    path: textOf(row['path']),
    line: textOrNull(row['line']),
    stage: Number(row['stage']),
    tier: Number(row['tier']),
    moment: Number(row['moment']),
    standing: Number(row['standing']),
    priority: Number(row['priority']),
    runAt: numberOrNull(row['run_at']),
    claim: textOrNull(row['claim']),
    family: textOrNull(row['family']),
    parent: JSON.parse(textOrNull(row['parent']) ?? 'null') as Parent | null,
    bytes: Number(row['bytes'] ?? 0),
    cancelMode: cancelModeOf(row, textOrNull(row['mark'] ?? null)),
  };
}

/** A `bytes` column with the total size of the given text columns. */
export function bytesOf(dialect: SqlDialect, columns = 'input meta progress checkpoint outcome'): Sql {
  const size = (column: string): string =>
    `coalesce(${dialect === 'sqlite' ? `length(CAST(${column} AS blob))` : `octet_length(${column})`}, 0)`;
  return raw(`${columns.split(' ').map(size).join(' + ')} AS bytes`);
}

/** The leading items, up to and including the first that exceeds the response size limit. */
export function truncateToResponse<Item extends { readonly bytes: number }>(items: readonly Item[]): Item[] {
  let bytes = 0;
  return items.filter((item) => (bytes += item.bytes) - item.bytes <= MAX_RESPONSE_BYTES);
}

export const JOB_COLUMNS =
  raw(`seq, path, job_key, priority, input, meta, stage, attempts, token, children, added_at, run_at,
  parent, finished_at, progress, checkpoint, outcome`);

export function jobOf(queue: string, row: Row): StoredJob {
  const outcome = textOrNull(row['outcome']);
  const cancelled = cancelModeOf(row, outcome);
  const job = {
    queue,
    id: textOf(row['path']).slice(queue.length + 1),
    key: textOrNull(row['job_key']),
    priority: Number(row['priority']),
    input: textOf(row['input']),
    meta: textOf(row['meta']),
    state: stateOf(Number(row['stage'])),
    attempts: Number(row['attempts']),
    token: Number(row['token']),
    children: Number(row['children']),
    addedAt: Number(row['added_at']),
    runAt: numberOrNull(row['run_at']),
    finishedAt: numberOrNull(row['finished_at']),
    progress: textOrNull(row['progress']),
    checkpoint: textOrNull(row['checkpoint']),
    outcome,
  };
  if (row['parent']) Object.assign(job, { isChild: true });
  return cancelled === undefined ? job : { ...job, cancelled };
}
