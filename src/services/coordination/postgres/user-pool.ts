import { InvalidOptionError, isQuorateError } from '../../../core/errors.ts';
import { Lifetime } from '../../../core/waiting/index.ts';
import type { Database } from '../../../engines/sql/database.ts';
import { scopeToCall } from '../../../engines/sql/pool-share.ts';
import { isReadOnly } from '../../../engines/sql/postgres-errors.ts';
import { withSnakeCaseColumns } from '../../../engines/sql/query.ts';
import type { Connections } from '../../../engines/sql/table-access.ts';
import type { PoolOptions } from './connections.ts';
import type { LazyQuery, Pool, PostgresQuery } from './statements.ts';

/**
 * Wraps the application's query function as a pool. It delivers no hints (change notifications), and `close` does
 * nothing.
 */
export function wrapUserQuery(query: PostgresQuery): Pool {
  return { query, urgentQuery: query, listen: () => {}, lacksHints: true, close: async () => {} };
}

/**
 * Wraps a `Database` as a pool. Its `lazyQuery` computes parameters only once it has a connection.
 *
 * @throws InvalidOptionError
 */
export function databasePool(database: Database): Pool {
  const lazyQuery = createLazyQuery(database);
  return { ...wrapUserQuery(lazyQuery), lazyQuery };
}

/**
 * Like {@link databasePool}, but also listens for change notifications. If the listening connection is lost, watches
 * rely on polling until the next call of `listen`.
 */
export function listeningPool(
  { database, listen }: Connections,
  { channel, hint: onNotification }: Pick<PoolOptions, 'channel' | 'hint'>,
): Pool {
  let listening: Promise<() => Promise<unknown>> | undefined;
  const lifetime = new Lifetime('the pool');
  const stop = (): void => {
    // Safe to ignore: other calls report that the server is unreachable.
    listening?.then((end) => end()).catch(() => {});
    listening = undefined;
  };
  return {
    ...databasePool(database),
    lacksHints: listen === undefined,
    listen() {
      if (lifetime.isClosed || listening !== undefined) return;
      listening = listen?.(channel, onNotification, stop);
      listening?.catch(stop);
    },
    close: () => lifetime.close(stop),
  };
}

/** Runs each statement on a connection of a database. @throws InvalidOptionError */
export function createLazyQuery(database: Database): LazyQuery {
  const { dialect } = database;
  if (dialect !== 'postgres') throw new InvalidOptionError('database', dialect, 'what postgresDatabase(pool) returns');
  return (text, values, signal) =>
    scopeToCall(database, signal)
      .connection(async (query, discard) => {
        signal.throwIfAborted(); // the wait for a connection may have been long
        try {
          return withSnakeCaseColumns(await query(text, Array.isArray(values) ? values : values()));
        } catch (error) {
          if (isReadOnly(error)) discard(); // a new connection may reach the new primary
          throw error;
        }
      })
      .catch((error: unknown) => {
        // Unwrap `database-unavailable`: it claims that nothing happened, which is true only inside a transaction.
        throw isQuorateError(error, 'database-unavailable') ? error.cause : error;
      });
}
