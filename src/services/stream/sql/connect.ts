import { checkOptionKeys } from '../../../core/options.ts';
import type { EngineTlsOptions } from '../../../engines/client/tls.ts';
import { LINK_KEYS } from '../../engine-client/link.ts';
import { openWithPool } from '../../engine-client/postgres.ts';
import { SqlStreams, type SqlStreamsOptions } from './sql-streams.ts';

/** Options of {@link connectPostgresStreams}. */
export interface PostgresStreamsOptions extends Omit<SqlStreamsOptions, 'database'> {
  /**
   * The connection URL, such as `postgres://user:password@host:5432/database`. If you list several hosts, separated
   * by commas, the primary is used.
   */
  readonly url: string;
  /**
   * Encrypts the connections. `true` trusts the platform's certificate authorities.
   *
   * @defaultValue none: the TLS settings in `url` apply
   */
  readonly tls?: boolean | EngineTlsOptions;
  /**
   * The maximum number of connections that run statements. While there are readers, one extra connection listens for
   * new records.
   *
   * @defaultValue 4
   */
  readonly maxConnections?: number;
}

/**
 * Opens streams in PostgreSQL 13 or newer, with their own pool from the package `postgres`. Creates the tables if they
 * are missing.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unavailable`, `timeout`, `unauthorized`, `wrong-server` or `missing-package`
 */
export async function connectPostgresStreams(options: PostgresStreamsOptions): Promise<SqlStreams> {
  checkOptionKeys('connectPostgresStreams', options, `url tls maxConnections prefix store ${LINK_KEYS}`);
  return openWithPool('connectPostgresStreams', options, (connections) => new SqlStreams(connections, options));
}
