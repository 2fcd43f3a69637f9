/**
 * Builds the SQL engine (store, jobs, streams, sagas and rate limits) of one simulated process, on the in-process
 * database that all processes of a test share.
 */
import type { Cancel } from '../../../../core/clock.ts';
import type { NodeId } from '../../../../core/node-id.ts';
import { pickOptions } from '../../../../core/options.ts';
import { Database, type SqlConnection } from '../../../../engines/sql/database.ts';
import { qualifierIn } from '../../../../engines/sql/locate.ts';
import { registerPool } from '../../../../engines/sql/pools.ts';
import type { Connections } from '../../../../engines/sql/table-access.ts';
import { COMMON_KEYS, type AppEngine } from '../../../../services/app/app.ts';
import { createEngineCloser } from '../../../../services/app/closer.ts';
import { appTableNames } from '../../../../services/app/node/location.ts';
import type { AppOptions } from '../../../../services/app/node/options.ts';
import { sqlStoreOn } from '../../../../services/coordination/sql/sql-store.ts';
import { LINK_KEYS } from '../../../../services/engine-client/link.ts';
import { SqlJobs } from '../../../../services/jobs/sql/sql-jobs.ts';
import { SqlStreams } from '../../../../services/stream/sql/sql-streams.ts';
import { TransactionTable } from '../../../../services/transaction/store/table.ts';
import { SqlRateLimiter } from '../../../../traffic/resilience/fleet/sql-rate-limiter.ts';
import { createAppSettings } from '../apps.ts';
import type { SimulatedProcess } from '../process.ts';
import { TestConnection, TestPool } from './pool.ts';
import type { SharedSession } from './session.ts';

/** The connection pool and SQL engine of one simulated process or client. */
export interface ProcessDatabase {
  readonly pool: TestPool;
  readonly engine: AppEngine;
}

export function connectProcess(session: SharedSession, owner: SimulatedProcess, id: NodeId): ProcessDatabase {
  const { dialect, driver } = session.backend;
  const settings: AppOptions = createAppSettings(owner, id);
  const pool = new TestPool(() => new TestConnection(session, owner, id));
  const connect = async (): Promise<SqlConnection> => {
    const client = await pool.connect();
    return { driver: driver ?? client, query: (text, values) => client.query(text, values), release: client.release };
  };
  const database = new Database({ dialect, connect, clock: owner.appClock, random: owner.random });
  database.ownerLogging = { log: settings.log };
  registerPool(pool, database, undefined);
  // SQLite has no LISTEN, so `listen` is never called there. It is still passed, because the engines poll less often
  // when they have it.
  const listen = session.createListener(owner);
  const engine = createEngine({ database, listen, schema: session.schema, log: settings.log }, settings);
  if (dialect === 'sqlite') wakeOnTableChanges(engine, (table, wake) => session.subscribe(owner, table, wake));
  return { pool, engine };
}

/**
 * Wakes workers and consumers on SQLite when their tables change. Polling often instead would dominate the test's
 * running time.
 */
function wakeOnTableChanges(engine: AppEngine, subscribe: (table: string, wake: () => void) => Cancel): void {
  const [jobs, streams, tables] = [engine.jobs.engine, engine.streams.engine, appTableNames()];
  const [watchQueue, watchStream] = [jobs.watch.bind(jobs), streams.watch.bind(streams)];
  const combineCancels =
    (...cancels: Cancel[]) =>
    (): void =>
      cancels.forEach((cancel) => cancel());
  jobs.watch = (queue, topic: string, wake) => {
    const stop = watchQueue(queue, topic as Parameters<typeof watchQueue>[1], wake);
    // A wake-up on this topic makes the worker renew its leases. That writes to the jobs table, so subscribing to the
    // table would cause an endless loop.
    if (topic === 'cancelled') return stop;
    return combineCancels(stop, subscribe(`${tables.jobs}_${topic === 'schedules' ? 'schedules' : 'jobs'}`, wake));
  };
  streams.watch = (stream, wake) =>
    combineCancels(
      watchStream(stream, wake),
      subscribe(`${tables.streams}_records`, () => wake(null)),
    );
}

/**
 * Creates the same parts as `openOnDatabase`, but synchronously, as `client()` requires. Their tables exist already.
 */
function createEngine(connections: Connections, settings: AppOptions): AppEngine {
  const { database, listen, schema } = connections;
  const [tables, qualifier] = [appTableNames(), qualifierIn(database.dialect, schema)];
  const linkOptions = pickOptions(settings, LINK_KEYS);
  const storeOptions = pickOptions(settings, `${COMMON_KEYS} callTimeoutMs pollMs`);
  const routes = { calls: database, renewals: database, listen };
  const parts: Omit<AppEngine, 'close'> = {
    store: sqlStoreOn(connections, { ...storeOptions, prefix: tables.store }),
    jobs: new SqlJobs(connections, { ...linkOptions, prefix: tables.jobs }),
    streams: new SqlStreams(connections, { ...linkOptions, prefix: tables.streams }),
    transactions: new TransactionTable(database, { table: qualifier + tables.transactions }, routes),
    rateLimiter: (name, rule) => new SqlRateLimiter({ ...rule, name, database, table: qualifier + tables.limits }),
  };
  return { ...parts, database, close: createEngineCloser(parts) };
}
