import { checkOptionKeys } from '../../../core/options.ts';
import type { EngineTlsOptions } from '../../../engines/client/tls.ts';
import { LINK_KEYS } from '../../engine-client/link.ts';
import { openWithPool } from '../../engine-client/postgres.ts';
import { SqlJobs, type SqlJobsOptions } from './sql-jobs.ts';

/** Options of {@link connectPostgresJobs}. */
export interface PostgresJobsOptions extends Omit<SqlJobsOptions, 'database'> {
  /**
   * The connection URL, such as `postgres://user:password@host:5432/database`. If you list several hosts, separated
   * by commas, the primary is used.
   */
  readonly url: string;
  /**
   * Encrypts the connections. `true` trusts the platform's certificate authorities.
   *
   * @defaultValue none: `url` decides whether TLS is used
   */
  readonly tls?: boolean | EngineTlsOptions;
  /**
   * The maximum number of connections for statements. While there are workers, one extra connection listens for
   * notifications.
   *
   * @defaultValue 4
   */
  readonly maxConnections?: number;
}

/**
 * Opens job queues in PostgreSQL 13 or newer, with their own connection pool from the package `postgres`. Creates the
 * tables if they are missing.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unavailable`, `timeout`, `unauthorized`, `wrong-server` or `missing-package`
 */
export async function connectPostgresJobs(options: PostgresJobsOptions): Promise<SqlJobs> {
  checkOptionKeys('connectPostgresJobs', options, `url tls maxConnections prefix ${LINK_KEYS}`);
  return openWithPool('connectPostgresJobs', options, (connections) => new SqlJobs(connections, options));
}
