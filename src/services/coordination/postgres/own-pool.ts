import { InvalidOptionError, isQuorateError } from '../../../base/core/errors.js';
import type { Database } from '../../../io/sql/database.js';
import { withWrittenNames } from '../../../io/sql/query.js';
import { isReadOnly } from '../../../io/sql/postgres-errors.js';
import { forCall } from '../../../io/sql/share.js';
import type { Pool, PostgresQuery } from './statements.js';

/** A pool of the application. It gives no hints, and stays open. */
export function ownPool(query: PostgresQuery): Pool {
  return { query, urgentQuery: query, listen: () => {}, close: async () => {} };
}

/** Runs each statement on a connection of a database. @throws InvalidOptionError */
export function queryOf(database: Database): PostgresQuery {
  const { dialect } = Object(database) as Partial<Database>;
  if (dialect !== 'postgres')
    throw new InvalidOptionError('database', dialect ?? typeof database, 'what postgresDatabase(pool) returns');
  return (text, values, signal) =>
    forCall(database, signal)
      .connection(async (query, discard) => {
        signal.throwIfAborted(); // it may have waited long for the connection
        try {
          return withWrittenNames(await query(text, values));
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
