import type { Database } from './database.ts';
import type { Query } from './query.ts';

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
 * Runs writes that need no transaction in autocommit mode, so that a process that pauses between two statements holds
 * no locks on the server. `work` is retried after a conflict. On SQLite, `work` runs in one transaction instead, which
 * waits for other writing processes.
 */
export function autocommitWrite<Result>(database: Database, work: (query: Query) => Promise<Result>): Promise<Result> {
  if (database.dialect === 'sqlite') return database.transaction(work);
  const attempt = (): Promise<Result> =>
    database.connection((query) =>
      database.dialect === 'mysql' ? withAutocommit(query, () => work(query)) : work(query),
    );
  return database.retryConflicts(attempt);
}
