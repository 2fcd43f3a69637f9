import { checkOptionKeys, checkOptions, pickOptions } from '../../../base/core/options.js';
import { borrowConnections, type Connections } from '../../../io/sql/table-access.js';
import type { Database } from '../../../io/sql/database.js';
import { checkDatabase, checkTable } from '../../../io/sql/table.js';
import { Jobs } from '../jobs.js';
import { LINK_KEYS } from '../../engine-client/link.js';
import type { JobsOptions } from '../link.js';
import { SqlEngine } from './sql-engine.js';

/** Options of {@link sqlJobs}. */
export interface SqlJobsOptions extends JobsOptions {
  /**
   * The database, as returned by `postgresDatabase`, `mysqlDatabase` or `sqliteDatabase`. Its pool stays open when
   * `Jobs` is closed. Unless it is a pool of `pg` or `mysql2`, handlers must leave a connection free for renewals.
   */
  readonly database: Database;
  /**
   * The prefix of the table names: up to 47 letters, digits and `_`, optionally preceded by a schema and a dot.
   *
   * @defaultValue `'quorate_jobs'`
   */
  readonly prefix?: string;
}

/** {@link Jobs} in the tables of a database. Made by {@link sqlJobs} and {@link connectPostgresJobs}. */
export class SqlJobs extends Jobs {
  /** @internal */
  constructor(connections: Connections, options: Omit<SqlJobsOptions, 'database'>) {
    super(
      new SqlEngine(connections, checkTable('prefix', options.prefix ?? 'quorate_jobs'), options.pollMs),
      pickOptions(options, LINK_KEYS),
    );
  }

  /** The statements that create the tables, for your own migrations. */
  get schema(): readonly string[] {
    return [...(this.engine as SqlEngine).access.schema];
  }

  /** Creates the tables if they are missing. The first call that needs the tables also creates them. */
  createTables(): Promise<void> {
    return (this.engine as SqlEngine).access.createTables();
  }
}

/**
 * Creates job queues in PostgreSQL 13, MariaDB 10.6, MySQL 8, SQLite 3.35 or a newer version. A job can be added inside
 * your own transaction, with the option `query` of `add`. This call sends no request.
 *
 * @throws InvalidOptionError
 */
export function sqlJobs(options: SqlJobsOptions): SqlJobs {
  checkOptionKeys(
    'sqlJobs',
    checkOptions('options', options, 'an object with database'),
    `database prefix ${LINK_KEYS}`,
  );
  return new SqlJobs(borrowConnections(checkDatabase(options.database), options), options);
}
