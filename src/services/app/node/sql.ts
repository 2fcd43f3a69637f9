import { INTERNALS } from '../../../core/copies.ts';
import { checkNumber, pickOptions } from '../../../core/options.ts';
import { Reporter } from '../../../core/report.ts';
import { withTimeout, Lifetime } from '../../../core/waiting/index.ts';
import type { Database } from '../../../engines/sql/database.ts';
import { prepareTables } from '../../../engines/sql/format.ts';
import { qualifierIn } from '../../../engines/sql/locate.ts';
import { withSeparateShare, scopeToCall } from '../../../engines/sql/pool-share.ts';
import { knownPoolOf, shareOf } from '../../../engines/sql/pools.ts';
import { betweenUserStatements } from '../../../engines/sql/sqlite-turns.ts';
import { borrowConnections, engineError, type Connections } from '../../../engines/sql/table-access.ts';
import { SqlRateLimiter } from '../../../traffic/resilience/fleet/sql-rate-limiter.ts';
import { limitTable } from '../../../traffic/resilience/fleet/sql-store.ts';
import { postgresStoreOn } from '../../coordination/postgres/connect.ts';
import { sqlStoreOn } from '../../coordination/sql/sql-store.ts';
import { LINK_KEYS } from '../../engine-client/link.ts';
import { SqlJobs } from '../../jobs/sql/sql-jobs.ts';
import { SqlStreams } from '../../stream/sql/sql-streams.ts';
import { TransactionTable } from '../../transaction/store/table.ts';
import { COMMON_KEYS, type AppEngine } from '../app.ts';
import { createEngineCloser } from '../closer.ts';
import { allowExtraConnections, openPool } from './databases.ts';
import { parseTableNaming, prepareLayout, type TableNaming, type AppPartName } from './layout.ts';
import { appTableNames, type DatabaseLocation, type ServerLocation } from './location.ts';
import type { AppOptions } from './options.ts';
import { URL_ARGUMENT } from './url.ts';

/** The smallest allowed pool: one connection for sagas, one for lease renewals, and two for all other calls. */
const MIN_CONNECTIONS = 4;
const POOL_SIZE = 10;

/** Opens all parts on a new pool, which the app owns. The pool's `forUser` is the handle exposed as `app.database`. */
export async function openSql(location: ServerLocation, options: AppOptions): Promise<AppEngine> {
  const maxConnections = checkNumber('poolSize', options.poolSize ?? POOL_SIZE, { min: MIN_CONNECTIONS });
  const settings = { ...pickOptions(options, COMMON_KEYS), tls: location.tls ?? false, maxConnections };
  const { close, ...pool } = await openPool(location.url, {
    ...settings,
    source: URL_ARGUMENT,
    creates: true,
  });
  return Lifetime.closeOnFailure({ close }, async () => {
    const { database, forUser = database } = pool;
    database.ownerLogging = forUser.ownerLogging = { log: options.log };
    const naming = parseTableNaming(location);
    forUser.qualifier = qualifierIn(database.dialect, naming.schema);
    const parts = await openParts(pool, naming, options);
    if (database.dialect !== 'sqlite') forUser.beginTimeoutMs = options.timeoutMs ?? 30_000;
    return { ...parts, database: forUser, close: createEngineCloser(parts, close) };
  });
}

/** Opens all parts on the user's database, which stays open. */
export async function openOnDatabase(
  { database, schema, prefix }: DatabaseLocation,
  options: AppOptions,
): Promise<AppEngine> {
  allowExtraConnections(database);
  const pool = borrowConnections(database.dialect === 'sqlite' ? betweenUserStatements(database) : database);
  const parts = await openParts(pool, { schema, prefix }, options);
  return { ...parts, database, close: createEngineCloser(parts) };
}

/**
 * Opens the store, jobs, streams, sagas and rate limits on a pool, and creates missing tables. All statements are
 * schema-qualified, so a later change of the search path has no effect.
 */
function openParts(pool: Connections, naming: TableNaming, options: AppOptions): Promise<Omit<AppEngine, 'close'>> {
  const { database } = pool;
  const size = knownPoolOf(database)?.size ?? POOL_SIZE;
  const tables = appTableNames(naming.prefix);
  const engineOptions = pickOptions(options, LINK_KEYS);
  const storeOptions = pickOptions(options, `${COMMON_KEYS} callTimeoutMs pollMs`);
  const timeout = { clock: database.clock, timeoutMs: options.timeoutMs ?? 30_000, what: 'the database' };
  return withTimeout(timeout, async () => {
    const { schemaOf, hasStoreSchema, markComplete } = await prepareLayout(database, naming, new Reporter(options));
    const poolFor = (part: AppPartName): Connections => ({ ...pool, schema: schemaOf(part), log: options.log });
    const tableOf = (part: AppPartName): string => qualifierIn(database.dialect, schemaOf(part)) + tables[part];
    const jobs = new SqlJobs(poolFor('jobs'), { ...engineOptions, prefix: tables.jobs });
    const streams = new SqlStreams(poolFor('streams'), { ...engineOptions, prefix: tables.streams });
    const { forUser = database } = pool;
    const qualifier = qualifierIn(database.dialect, naming.schema ?? schemaOf('streams'));
    if (qualifier !== '') streams[INTERNALS].appSchema = { database: forUser, qualifier };
    // Saga calls get their own share of the pool's connections, so that they do not compete with jobs and streams.
    const routes = { calls: withSeparateShare(database, Math.max(1, size - shareOf(size))), renewals: database };
    // The saga store uses the handle exposed as `app.database`, so that an `inDatabase` step and the record of its
    // completion commit in one transaction.
    const transactions = new TransactionTable(
      forUser,
      { table: tableOf('transactions') },
      { ...routes, listen: pool.listen },
    );
    const tableStore = hasStoreSchema
      ? undefined
      : sqlStoreOn(poolFor('store'), { ...storeOptions, prefix: tables.store });
    for (const part of [jobs, streams, tableStore]) await part?.createTables();
    await prepareTables(database, transactions.schema, options);
    await transactions.createTables();
    await createIfAllowed(database, limitTable(database, tableOf('limits')).schema);
    await markComplete?.();
    const store = tableStore ?? (await postgresStoreOn(pool, { ...storeOptions, schema: naming.prefix ?? 'quorate' }));
    const rateLimiter: AppEngine['rateLimiter'] = (name, rule) =>
      new SqlRateLimiter({ ...rule, name, database, table: tableOf('limits') });
    return { store, jobs, streams, transactions, rateLimiter };
  }).catch((error: unknown) => {
    throw engineError(error, 'failed');
  });
}

/** Creates an optional table, and ignores errors. The table's first user retries, and reports any failure. */
async function createIfAllowed(database: Database, schema: readonly string[]): Promise<void> {
  await prepareTables(scopeToCall(database), schema, undefined, true).catch(() => {});
}
