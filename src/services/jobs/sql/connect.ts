import type postgres from 'postgres';
import { isQuorateError } from '../../../base/core/errors.js';
import { notLoaded } from '../../../base/core/optional-package.js';
import { checkNumber, checkOptionKeys, checkOptions, pickOptions } from '../../../base/core/options.js';
import { onAbort, withLimit } from '../../../base/waiting/index.js';
import { Database, type SqlConnection } from '../../../io/sql/database.js';
import { checkUrl } from '../../coordination/checks.js';
import { openPool, TEXT } from '../../coordination/postgres/connections.js';
import { checkServerOptions, type ServerSettings } from '../../coordination/server.js';
import type { EngineTlsOptions } from '../../coordination/tls.js';
import { LINK_KEYS } from '../../link/link.js';
import { listenerOf } from './listen.js';
import type { Connections } from './sql-engine.js';
import { SqlJobs, type SqlJobsOptions } from './sql-jobs.js';

/** Options of {@link connectPostgresJobs}. */
export interface PostgresJobsOptions extends Omit<SqlJobsOptions, 'database'> {
  /** Where the database is, such as `postgres://user:password@host:5432/database`. Of several hosts, with commas between them, the primary is used. */
  readonly url: string;
  /** Encrypts the connections: `true` trusts the authorities of the platform. @defaultValue as the url says */
  readonly tls?: boolean | EngineTlsOptions;
  /** How many connections run statements. One more listens while there are workers. @defaultValue 4 */
  readonly maxConnections?: number;
}

/**
 * Queues of jobs in PostgreSQL 13 or newer, with a pool of their own by the package `postgres`. Creates the tables if they are missing.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unavailable`, `timeout`, `unauthorized`, `wrong-server` or `missing-package`
 */
export async function connectPostgresJobs(options: PostgresJobsOptions): Promise<SqlJobs> {
  checkOptionKeys(
    'connectPostgresJobs',
    checkOptions('options', options, 'an object with url'),
    `url tls maxConnections prefix ${LINK_KEYS}`,
  );
  const url = checkUrl(options.url, ['postgres', 'postgresql']);
  const max = checkNumber('maxConnections', options.maxConnections ?? 4, { min: 1 });
  const settings = checkServerOptions(pickOptions(options, 'clock tls onError log random'));
  const connections = ownConnections(await loadPostgres(), { ...settings, url }, max);
  try {
    const jobs = new SqlJobs(connections, options);
    await withLimit({ clock: settings.clock, timeoutMs: options.timeoutMs ?? 30_000, what: 'postgres' }, () =>
      jobs.createTables(),
    );
    return jobs;
  } catch (error) {
    await connections.close!();
    throw error;
  }
}

async function loadPostgres(): Promise<typeof postgres> {
  try {
    return (await import('postgres')).default;
  } catch (cause) {
    throw notLoaded('postgres', 'connectPostgresJobs', cause);
  }
}

/** A pool that is replaced when its server is silent or no longer the primary. */
function ownConnections(
  driver: typeof postgres,
  settings: ServerSettings & { readonly url: string },
  max: number,
): Connections {
  const { clock, callTimeoutMs, report } = settings;
  let [replacements, isOpen] = [0, true];
  const open = (): postgres.Sql => openPool(driver, settings, replacements++, { max, onnotice: () => {} });
  let pool = open();
  let endListening = (): void => {};
  const replace = (old: postgres.Sql): void => {
    if (old !== pool || !isOpen) return;
    pool = open();
    endListening();
    old.end({ timeout: callTimeoutMs / 1000 }).catch(report);
  };
  const connect = async (): Promise<SqlConnection> => {
    const from = pool;
    const connection = await from.reserve();
    return {
      query: (text, values) =>
        connection.unsafe(
          text,
          values.map((value) => from.typed(value as string, TEXT)),
        ),
      release(isBroken) {
        connection.release();
        if (isBroken) replace(from);
      },
    };
  };
  return {
    database: new Database({ dialect: 'postgres', connect, clock }),
    listen: (channel, onMessage, onEnd) => listenerOf(pool)!(channel, onMessage, (endListening = onEnd)),
    follow(signal) {
      const used = pool;
      return onAbort(signal, () => isQuorateError(signal.reason, 'timeout') && replace(used));
    },
    async close() {
      isOpen = false;
      await pool.end({ timeout: 0 }).catch(report);
    },
  };
}
