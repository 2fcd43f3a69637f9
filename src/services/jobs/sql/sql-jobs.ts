import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import type { Database } from '../../../engines/sql/database.ts';
import { borrowConnections, type Connections } from '../../../engines/sql/table-access.ts';
import { checkDatabase, checkTable } from '../../../engines/sql/table.ts';
import { LINK_KEYS } from '../../engine-client/link.ts';
import { Jobs } from '../jobs.ts';
import type { JobsOptions } from '../link.ts';
import { SqlEngine } from './sql-engine.ts';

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
 * - A call that times out or is aborted loses its connection after 250 ms (a renewal after 2 s), and its session on the
 *   server is terminated. This keeps connections from piling up behind a locked table or a silent failover. A commit is
 *   never interrupted.
 * - To identify those sessions, statements carry a SQL comment that begins with `quorate`, and the user must be able to
 *   see its own sessions in `pg_stat_activity` or the process list. It can by default.
 *
 * Transactions on a shared pool may take any time, but do not hang:
 *
 * - Exactly-once consumers, projections, inboxes and `inDatabase` steps have their own limit of four fifths of the
 *   pool. A handler that awaits something other than its statements stops counting after a second, so handlers can wait
 *   for each other. Handlers that are blocked for two minutes may take all connections but one. `database.transaction`
 *   has no such limit.
 * - A failed or aborted attempt has its running statement killed within seconds. Behind a pooler, it waits for that
 *   statement.
 * - After a silent failover, a statement fails in about 15 s, once the server no longer has its session. A pooler hides
 *   sessions, so behind one this applies only to `COMMIT`. A handler's statement also fails once the server has not
 *   been running it for a minute. On MariaDB and MySQL, the check excludes your own statements in
 *   `database.transaction`. `BEGIN` times out after 150 s, or after the `timeoutMs` of an app opened by URL.
 *
 * Without a schema, the first call takes it from its connection, and warns with `unsafe-setting` if other processes may
 * choose differently. If `SET search_path` or `USE` chose that schema, later calls follow the connection to any schema
 * that has the tables, at the cost of one more query each.
 *
 * Streams and `sqlStore` follow the same rules. The tables of outboxes, inboxes, sagas and rate limits are created by
 * these rules too, but their statements keep the name that you gave.
 *
 * When quorate creates a table, it records the format in `quorate_formats`, in the same schema. This also applies to
 * streams, `sqlStore`, transactions and rate limits. A table without a row has format 1, so your own migrations need
 * not create `quorate_formats`.
 *
 * Each object reads the number at its first call, and rejects with `unknown-format` if a later version has raised it.
 * The check is skipped if the user lacks `SELECT` on `quorate_formats`. It is also skipped for calls inside your own
 * transaction, except those of jobs and streams on PostgreSQL and SQLite. A process that makes only such calls can
 * check with `createTable()` or `createTables()`.
 *
 * - `maxJobs` can be exceeded by concurrent `add` calls, or by a loop of adds in a transaction if another process fills
 *   half the queue within a second. A `SERIALIZABLE` transaction on PostgreSQL uses the queue size that its process saw
 *   last.
 *
 * Adding, claiming or finishing a batch of jobs takes one or two statements. A claim with `limits`, or after a delay or
 * lease has expired, takes a transaction.
 *
 * Outside transactions, these statements are prepared, and replanned when the tables grow. Behind a pooler such as
 * PgBouncer they run unprepared, which needs no setting but costs the server more CPU time. A `pg` pool keeps preparing
 * for as long as the pooler loses no statement.
 *
 * While an old snapshot is open, as during `pg_dump`, PostgreSQL keeps the dead rows of every processed job. Workers
 * without `limits` then mostly skip those rows, so a delayed job or one from a long transaction can start 250 ms late.
 *
 * An `add` that waits for another transaction with the same job id also delays the jobs that were batched with it, and
 * later jobs with their keys. Other `add` calls on the same `Jobs` continue after about a second.
 *
 * While your transaction cancels or removes a job that waits for its key or its children, other keys of the queue may
 * wait too. On MariaDB and MySQL, an id that does not exist blocks the `add` of neighbouring ids.
 *
 * When many delayed jobs fall due together, each claim promotes 1,000 of them, and priorities apply only among promoted
 * jobs.
 *
 * Jobs that were added by the same `Jobs` wake its workers immediately, even when added in `database.transaction`.
 *
 * @throws InvalidOptionError
 */
export function sqlJobs(options: SqlJobsOptions): SqlJobs {
  checkOptionKeys('sqlJobs', options, `database prefix ${LINK_KEYS}`);
  return new SqlJobs(borrowConnections(checkDatabase(options.database), options), options);
}
