/** A queue's size is its number of unfinished jobs: the sum of its delta rows in the table `sizes`. */
import type { Clock } from '../../../core/clock.ts';
import { sql, type Sql } from '../../../engines/sql/template.ts';
import { MAX_BATCH } from '../engine.ts';
import { BoundedCache } from './bounded-cache.ts';
import type { JobSession } from './session.ts';

/** How long an estimate of a size is used. It lacks the jobs that other processes add meanwhile. */
const ESTIMATE_MS = 1000;

export const selectSizes = (session: JobSession, queue: string): Sql =>
  sql`SELECT seq, amount FROM ${session.table('sizes', 'by_order')} WHERE queue = ${queue}`;

/** Adds `step` to a queue's size for each occurrence of its name in `queues`. */
export function adjustQueueSizes(session: JobSession, queues: readonly string[], step: 1 | -1): Promise<void> {
  const amounts = new Map<string, number>();
  for (const queue of queues) amounts.set(queue, (amounts.get(queue) ?? 0) + step);
  return session.insert(
    'sizes',
    Array.from(amounts, ([queue, amount]) => ({ queue, amount })),
  );
}

/** Merges a queue's delta rows into one, and returns the size. Requires the queue lock, except on SQLite. */
export async function mergeSizes(session: JobSession, queue: string): Promise<number> {
  const rows = await session.run`${selectSizes(session, queue)} LIMIT ${10 * MAX_BATCH}`;
  const size = rows.reduce((sum, row) => sum + Number(row['amount']), 0);
  if (rows.length < 2) return size;
  await session.delete(
    'sizes',
    'seq',
    rows.map((row) => Number(row['seq'])),
  );
  await session.insert('sizes', [{ queue, amount: size }]);
  return size;
}

/**
 * Keeps a loop of adds in one transaction linear. Its delta rows cannot be merged before the commit, so after a sum of
 * n rows, the next n jobs use an estimate, as long as the queue is far from full.
 */
export class SizeEstimates {
  readonly #clock: Clock;
  readonly #estimates = new BoundedCache<{ size: number; readonly maxSize: number; readonly until: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  record(queue: string, size: number, rows: number): void {
    this.#estimates.set(queue, { size, maxSize: size + rows, until: this.#clock.now() + ESTIMATE_MS });
  }

  forget(queue: string): void {
    this.#estimates.delete(queue);
  }

  /** Counts new jobs, and returns the estimated size before them; `undefined` if the size must be read. */
  take(queue: string, count: number, maxJobs: number): number | undefined {
    const estimate = this.#estimates.get(queue);
    if (estimate === undefined || this.#clock.now() >= estimate.until) return undefined;
    estimate.size += count;
    return estimate.size <= Math.min(estimate.maxSize, maxJobs / 2) ? estimate.size - count : undefined;
  }
}
