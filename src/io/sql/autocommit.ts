import type { Database } from './database.js';
import type { Query } from './query.js';

/** Runs `work` in autocommit mode on a MariaDB or MySQL connection, even if `autocommit` is normally off. */
export async function withAutocommit<Result>(query: Query, work: () => Promise<Result>): Promise<Result> {
  const [row] = await query('SELECT @@autocommit AS autocommit');
  if (Number(row?.['autocommit']) !== 0) return work();
  await query('SET autocommit = 1');
  try {
    return await work();
  } finally {
    await query('SET autocommit = 0').catch(() => {}); // the connection may be gone
  }
}

/**
 * Runs statements that need no transaction, so that a process which freezes between two of them holds no lock on a
 * server. `work` runs again after a conflict. For SQLite it is one transaction, which waits while other processes
 * write.
 */
export function autocommitWrite<Result>(database: Database, work: (query: Query) => Promise<Result>): Promise<Result> {
  if (database.dialect === 'sqlite') return database.transaction(work);
  const attempt = (): Promise<Result> =>
    database.connection((query) =>
      database.dialect === 'mysql' ? withAutocommit(query, () => work(query)) : work(query),
    );
  return database.retryConflicts(attempt);
}
