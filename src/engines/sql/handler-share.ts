/**
 * Limits how many pool connections are used by the transactions in which user handlers run, so that handlers blocked on
 * a locked table cannot exhaust the application's pool. Each running handler holds one slot of this quota. The
 * library's SQL backends have a separate quota, because handlers may call them.
 */
import { after, Slots } from '../../core/waiting/index.ts';
import type { Database } from './database.ts';
import type { LeasedConnection } from './leased-connection.ts';
import { knownPoolOf } from './pools.ts';
import type { Query } from './query.ts';

import { statementsOf } from './statements.ts';

/** How often to check whether a handler is idle, which means that it has no SQL statement running. */
const IDLE_CHECK_MS = 1000;
/**
 * After this many checks, a handler that is still blocked in a statement gives up its slot, if the pool has a spare
 * connection. This breaks a deadlock in which the holder of the database lock waits for a handler that has no slot.
 */
const MAX_BLOCKED_CHECKS = 120;

export interface HandlerQuota {
  readonly slots: Slots;
  /** How many more blocked handlers may free their slots, and still leave one connection to the application. */
  spareConnections: number;
}

interface HandlerOptions {
  /** Aborts the attempt: a statement that is still unanswered a second later is killed. */
  readonly signal?: AbortSignal;
  /** Aborts the wait for a slot. */
  readonly waitSignal?: AbortSignal;
}

type Work<Result> = (query: Query) => Result | Promise<Result>;

/** Runs a handler in a transaction, within the handlers' quota of the pool. */
export function handlerTransaction<Result>(
  database: Database,
  work: Work<Result>,
  options?: HandlerOptions,
): Promise<Result> {
  return withinHandlerQuota(database, work, (tracked) => database.transaction(tracked), options);
}

/** Like {@link handlerTransaction}, for a transaction that `open` runs. A pool from an unknown driver has no quota. */
export async function withinHandlerQuota<Result, Answer>(
  database: Database,
  work: Work<Result>,
  open: (work: Work<Result>) => Promise<Answer>,
  { signal, waitSignal }: HandlerOptions = {},
): Promise<Answer> {
  const pool = knownPoolOf(database);
  if (pool === undefined) return open(work);
  const quota = (pool.handlerQuota ??= {
    slots: new Slots(pool.share),
    spareConnections: (pool.size ?? 0) - pool.share - 1,
  });
  const { slots } = quota;
  await slots.acquire(waitSignal);
  let connection: LeasedConnection | undefined;
  let [checkCount, usesSpare, hasSlot] = [0, false, true];
  const free = (): void => {
    cancel();
    if (hasSlot) slots.release();
    hasSlot = false;
  };
  // A handler with no running statement may be waiting for another handler, so keeping its slot could deadlock.
  const freeIfIdle = (): void => {
    usesSpare = ++checkCount >= MAX_BLOCKED_CHECKS && quota.spareConnections > 0;
    if (usesSpare) quota.spareConnections--;
    if (usesSpare || (connection !== undefined && connection.pending === undefined)) free();
    else cancel = after(database.clock, IDLE_CHECK_MS, freeIfIdle);
  };
  let cancel = after(database.clock, IDLE_CHECK_MS, freeIfIdle);
  try {
    return await open((query) => {
      connection = statementsOf(query)?.connection;
      connection?.assignToHandler(signal);
      return work(query);
    });
  } finally {
    if (usesSpare) quota.spareConnections++;
    free();
  }
}
