import { InvalidOptionError, isQuorateError } from '../../../base/core/errors.js';
import type { Connections } from '../../../io/sql/access.js';
import type { Database } from '../../../io/sql/database.js';
import { withWrittenNames } from '../../../io/sql/query.js';
import { isReadOnly } from '../../../io/sql/postgres-errors.js';
import { forCall } from '../../../io/sql/share.js';
import type { PoolOptions } from './connections.js';
import type { LateQuery, Pool, PostgresQuery } from './statements.js';

/** A pool of the application. It gives no hints, and stays open. */
export function ownPool(query: PostgresQuery): Pool {
  return { query, urgentQuery: query, listen: () => {}, close: async () => {} };
}

/** As {@link ownPool}, on the connections of a database. @throws InvalidOptionError */
export function databasePool(database: Database): Pool {
  const lateQuery = queryOf(database);
  return { ...ownPool(lateQuery), lateQuery };
}

/** As {@link databasePool}, with hints. After a lost connection, watches poll until the next watch begins. */
export function listeningPool(
  { database, listen }: Connections,
  { channel, hint }: Pick<PoolOptions, 'channel' | 'hint'>,
): Pool {
  let listening: Promise<() => Promise<unknown>> | undefined;
  let isOpen = true;
  const stop = (): void => {
    listening?.then((end) => end()).catch(() => {}); // calls report a server that is away
    listening = undefined;
  };
  return {
    ...databasePool(database),
    listen() {
      if (!isOpen || listening !== undefined) return;
      listening = listen?.(channel, hint, stop);
      listening?.catch(stop);
    },
    async close() {
      isOpen = false;
      stop();
    },
  };
}

/** Runs each statement on a connection of a database. @throws InvalidOptionError */
export function queryOf(database: Database): LateQuery {
  const { dialect } = Object(database) as Partial<Database>;
  if (dialect !== 'postgres')
    throw new InvalidOptionError('database', dialect ?? typeof database, 'what postgresDatabase(pool) returns');
  return (text, values, signal) =>
    forCall(database, signal)
      .connection(async (query, discard) => {
        signal.throwIfAborted(); // it may have waited long for the connection
        try {
          return withWrittenNames(await query(text, Array.isArray(values) ? values : values()));
        } catch (error) {
          if (isReadOnly(error)) discard(); // the next one may lead to a new primary
          throw error;
        }
      })
      .catch((error: unknown) => {
        // That code says that nothing happened, which holds only inside a transaction.
        throw isQuorateError(error, 'database-unavailable') ? error.cause : error;
      });
}
