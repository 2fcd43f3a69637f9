/**
 * Limits how many connections of a pool the transactions around users' handlers may hold, so that handlers blocked on a
 * locked table leave connections to the application. The quota is separate from the engines', which handlers may call.
 */
import { sharedWeakMap } from '../../base/core/copies.js';
import { after } from '../../base/waiting/index.js';
import type { Database } from './database.js';
import type { LeasedConnection } from './leased-connection.js';
import { knownPoolOf, type KnownPool } from './pools.js';
import type { Query } from './query.js';
import { Slots } from './slots.js';
import { statementsOf } from './statements.js';

/** How often to check whether a handler waits for something other than its own statement. */
const IDLE_CHECK_MS = 1000;

const shares = /* @__PURE__ */ sharedWeakMap<KnownPool, Slots>('handler-share.shares');

interface HandlerOptions {
  /** Aborts the attempt: a statement that is still unanswered a second later is killed. */
  readonly signal?: AbortSignal;
  /** Aborts the wait for a slot. */
  readonly waitSignal?: AbortSignal;
}

type Work<Result> = (query: Query) => Result | Promise<Result>;

/** Runs a handler in a transaction, within the handlers' share of the pool. */
export function handlerTransaction<Result>(
  database: Database,
  work: Work<Result>,
  options?: HandlerOptions,
): Promise<Result> {
  return inHandlerShare(database, work, (tracked) => database.transaction(tracked), options);
}

/** Like {@link handlerTransaction}, for a transaction that `open` runs. A pool from an unknown driver has no share. */
export async function inHandlerShare<Result, Answer>(
  database: Database,
  work: Work<Result>,
  open: (work: Work<Result>) => Promise<Answer>,
  { signal, waitSignal }: HandlerOptions = {},
): Promise<Answer> {
  const pool = knownPoolOf(database);
  if (pool === undefined) return open(work);
  if (!shares.has(pool)) shares.set(pool, new Slots(pool.share));
  const slots = shares.get(pool)!;
  let tag: string | undefined = await slots.acquire(waitSignal, true); // no slot is reserved for renewals here
  let connection: LeasedConnection | undefined;
  const free = (): void => {
    cancel();
    if (tag !== undefined) slots.free(tag);
    tag = undefined;
  };
  // A handler with no running statement may be waiting for another handler, so keeping its slot could deadlock.
  const freeIfIdle = (): void => {
    if (connection !== undefined && connection.pending === undefined) free();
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
    free();
  }
}
