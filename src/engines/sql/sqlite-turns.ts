/**
 * How callers share the one connection of SQLite. Each caller waits for its turn. Once the library keeps tables in the
 * database, a turn also stays clear of the statements that other code runs directly on the handle.
 */
import { after, sleep, soon } from '../../core/waiting/index.ts';
import type { Database, SqlConnection } from './database.ts';
import { classifySqlError } from './errors.ts';
import { databaseUnavailable } from './leased-connection.ts';
import type { Connect } from './pools.ts';
import type { Query } from './query.ts';

/** How long the connection may be held before waiting callers trigger a deadlock warning. */
const BLOCKED_MS = 3000;
const BLOCKED_WARNING =
  'calls wait for a transaction that has held the only connection of SQLite for seconds; ' +
  'if that transaction awaits one of them, it waits for itself: pass its query to the call';

/** How often a caller checks whether another transaction has ended. */
const POLL_MS = 5;
/** How long a caller waits for another transaction, on the same handle or in another process. */
const MAX_WAIT_MS = 5000;
const LONG_TRANSACTION = 'a transaction has been open on its handle for seconds';

/** Returns the handle for the turn that begins. */
export type HandleSource = () => Omit<SqlConnection, 'release'>;

/** Gives the handle to one caller at a time, in order. */
export function queueTurns(source: HandleSource, databaseOf: () => Database): Connect {
  let queueTail = Promise.resolve();
  return async () => {
    const [previous, released, database] = [queueTail, Promise.withResolvers<void>(), databaseOf()];
    queueTail = released.promise;
    await previous;
    const cancel = after(database.clock, BLOCKED_MS, () => {
      if (queueTail !== released.promise) database.warner.warnOnce('sqlite-blocked', BLOCKED_WARNING);
    });
    const release = (): void => {
      cancel();
      released.resolve();
    };
    try {
      return { ...source(), release };
    } catch (error) {
      release();
      throw error;
    }
  };
}

/**
 * Makes each later turn of a SQLite database begin in a new turn of the event loop. Statements from handlers that are
 * already running could otherwise become part of its transaction.
 */
export function withOwnTurns(database: Database): Database {
  if (database.dialect === 'sqlite') database.needsOwnTurn ??= true;
  return database;
}

/** See {@link withOwnTurns}. */
export const untilOwnTurn = ({ clock }: Database): Promise<void> => new Promise((resolve) => soon(clock, resolve));

/**
 * Makes the turns of the user's database wait while the user has a transaction open on the handle. A transaction that
 * lasts may be awaiting the caller, so the call then fails.
 *
 * @returns a copy for the engines, which wait without holding their turn
 */
export function betweenUserStatements(database: Database): Database {
  database.takeTurn ??= async () => {
    // The caller keeps its turn while it waits, so that later callers cannot overtake it.
    const connection = await database.reserve();
    for (let waitedMs = 0; waitedMs < MAX_WAIT_MS; waitedMs += POLL_MS) {
      if (!hasOpenTransaction(connection.driver)) return connection;
      await sleep(database.clock, POLL_MS);
    }
    connection.release(false);
    throw databaseUnavailable(new Error(LONG_TRANSACTION), 'inside a transaction, use its own connection');
  };
  return withOwnTurns(database).through(() => reserveOutsideTransaction(database));
}

/** @throws Error if a transaction stays open on the handle */
async function reserveOutsideTransaction(database: Database): Promise<SqlConnection> {
  for (let waitedMs = 0; waitedMs < MAX_WAIT_MS; waitedMs += POLL_MS) {
    const connection = await database.reserve();
    if (!hasOpenTransaction(connection.driver)) return connection;
    connection.release(false);
    await sleep(database.clock, POLL_MS);
  }
  throw new Error(`${LONG_TRANSACTION}; inside one, pass its query to calls of the app`);
}

/**
 * Repeats a statement outside a transaction while another process has locked the file. Such a statement has had no
 * effect.
 */
export function retryWhileBusy({ clock }: Database, driver: unknown, query: Query): Query {
  return async (...statement) => {
    for (const deadline = clock.now() + MAX_WAIT_MS; ; await sleep(clock, POLL_MS)) {
      const mayRetry = !hasOpenTransaction(driver) && clock.now() < deadline;
      try {
        return await query(...statement);
      } catch (error) {
        if (!mayRetry || classifySqlError(error) !== 'conflict' || !/database is locked/.test(String(error)))
          throw error;
      }
    }
  };
}

function hasOpenTransaction(driver: unknown): boolean {
  const handle = Object(driver) as Readonly<Record<string, unknown>>;
  const isClosed = (handle['isOpen'] ?? handle['open']) === false;
  return !isClosed && (handle['inTransaction'] ?? handle['isTransaction']) === true;
}
