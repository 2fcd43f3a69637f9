import { checkNumber, pickOptions } from '../../../base/core/options.js';
import { warn } from '../../../base/core/report.js';
import { withLimit } from '../../../base/waiting/index.js';
import type { Connections } from '../../../io/sql/access.js';
import { hasTable } from '../../../io/sql/create.js';
import { shareOf } from '../../../io/sql/pools.js';
import { readPostgresUrl } from '../../../io/sql/postgres-url.js';
import { besideEngines } from '../../../io/sql/share.js';
import { SqlRateLimiter } from '../../../traffic/resilience/fleet/sql-rate-limiter.js';
import { postgresStoreOn } from '../../coordination/postgres/connect.js';
import { sqlStore } from '../../coordination/sql/sql-store.js';
import type { CoordinationStore } from '../../coordination/store.js';
import { LINK_KEYS } from '../../engine-client/link.js';
import { SqlJobs } from '../../jobs/sql/sql-jobs.js';
import { SqlStreams } from '../../stream/sql/sql-streams.js';
import { TransactionTable } from '../../transaction/store/table.js';
import { COMMON_KEYS, type AppEngine } from '../app.js';
import { closerOf } from '../closer.js';
import { openPool } from './databases.js';
import type { AppOptions } from './options.js';
import { tablesOf, type ServerPlace } from './place.js';
import { ARGUMENT } from './url.js';

/** One for sagas, one for renewals, and two for all other calls. */
const MIN_CONNECTIONS = 4;

/** Opens all parts on one pool, and creates the tables that are missing. */
export async function openSql(place: ServerPlace, options: AppOptions): Promise<AppEngine> {
  const maxConnections = checkNumber('poolSize', options.poolSize ?? 10, { min: MIN_CONNECTIONS });
  const settings = { ...pickOptions(options, COMMON_KEYS), tls: place.tls ?? false, maxConnections };
  const { close, ...pool } = await openPool(place.url, { ...settings, source: ARGUMENT, creates: true });
  try {
    const { database } = pool;
    database.ownerLogging = { log: options.log };
    const schema = database.dialect === 'postgres' ? readPostgresUrl(place.url).schema : undefined;
    const tables = tablesOf(place.prefix);
    const link = pickOptions(options, LINK_KEYS);
    const jobs = new SqlJobs({ ...pool, schema, log: options.log }, { ...link, prefix: tables.jobs });
    const streams = new SqlStreams({ ...pool, schema, log: options.log }, { ...link, prefix: tables.streams });
    const ofSagas = besideEngines(database, maxConnections - shareOf(maxConnections));
    const transactions = new TransactionTable(ofSagas, { table: tables.transactions });
    const limit = { clock: database.clock, timeoutMs: options.timeoutMs ?? 30_000, what: 'the database' };
    const store = await withLimit(limit, async () => {
      for (const part of [jobs, streams, transactions]) await part.createTables();
      return openStore({ ...pool, schema }, place.prefix, options);
    });
    const rateLimiter: AppEngine['rateLimiter'] = (name, rule) =>
      new SqlRateLimiter({ ...rule, name, database, table: tables.limits });
    return { store, jobs, streams, transactions, rateLimiter, close: closerOf({ store, jobs, streams }, close) };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Compatibility: on PostgreSQL an app uses the tables of `sqlStore` if they exist, or a lock could have two owners. */
async function openStore(
  pool: Connections,
  prefix: string | undefined,
  options: AppOptions,
): Promise<CoordinationStore> {
  const { database, schema } = pool;
  const tables = tablesOf(prefix).store;
  const settings = pickOptions(options, `${COMMON_KEYS} callTimeoutMs pollMs`);
  if (
    database.dialect !== 'postgres' ||
    (await database.connection((query) => hasTable('postgres', query, `${tables}_head`)))
  ) {
    const store = sqlStore({ ...settings, database, ...(prefix !== undefined && { prefix: tables }) });
    await store.createTables();
    return store;
  }
  if (schema !== undefined && prefix === undefined) {
    const found = `the URL names the schema ${schema}, but the store is in the schema quorate, which other apps may share`;
    warn(
      options,
      'unsafe-setting',
      `${found}; add prefix=quorate to the URL to keep it, or give a new app its own prefix`,
    );
  }
  return postgresStoreOn(pool, { ...settings, ...(prefix !== undefined && { schema: prefix }) });
}
