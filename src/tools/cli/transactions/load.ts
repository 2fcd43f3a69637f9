/** Opens a database for a CLI command, without creating the database or any tables. */
import { QuorateError } from '../../../core/errors.ts';
import { withTimeout } from '../../../core/waiting/index.ts';
import { hasTable } from '../../../engines/sql/create.ts';
import type { Database } from '../../../engines/sql/database.ts';
import { locate } from '../../../engines/sql/locate.ts';
import type { Query } from '../../../engines/sql/query.ts';
import { openPool, type OpenedDatabase, type PoolSettings } from '../../../services/app/node/databases.ts';
import { usageError } from '../shell.ts';

/** The timeout of a command: long enough for several elections, and short enough for interactive use. */
export const COMMAND_TIMEOUT = { timeoutMs: 10_000 };

export const CLI_POOL_SETTINGS: PoolSettings = {
  source: { name: '--database', error: usageError },
  maxConnections: 1,
  creates: false,
};

/** Opens a database for one command. @throws UsageError; QuorateError with code `missing-package` */
export function openDatabase(address: string): Promise<OpenedDatabase> {
  return openPool(address, CLI_POOL_SETTINGS);
}

/**
 * Checks that a table exists. The engine would otherwise create it, even for a misspelt prefix.
 *
 * @throws QuorateError with code `missing-table`
 */
export async function requireTable(
  database: Database,
  table: string,
  remedy: string,
  findQualifier = async (query: Query): Promise<string> => (await locate(database, query, table)).qualifier,
): Promise<void> {
  const timeoutOptions = { clock: database.clock, what: 'the database', ...COMMAND_TIMEOUT };
  const exists = async (query: Query): Promise<boolean> =>
    hasTable(database.dialect, query, (await findQualifier(query)) + table);
  if (await withTimeout(timeoutOptions, () => database.connection(exists))) return;
  throw new QuorateError('missing-table', `the database has no table ${table}; ${remedy}`);
}

/**
 * Returns the schema from the URL's `?schema=`, if it contains the table. Callers must qualify the table with it,
 * because behind a connection pooler that schema is not on the search path.
 */
export async function findSchemaWithTable(
  { database, schema }: OpenedDatabase,
  table: string,
): Promise<string | undefined> {
  if (schema === undefined || table.includes('.')) return undefined;
  const timeoutOptions = { clock: database.clock, what: 'the database', ...COMMAND_TIMEOUT };
  const exists = (query: Query): Promise<boolean> => hasTable(database.dialect, query, `"${schema}".${table}`);
  return (await withTimeout(timeoutOptions, () => database.connection(exists))) ? schema : undefined;
}
