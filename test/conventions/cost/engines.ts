/** The engines of stores, streams and jobs, each on a private server with a meter. */
import { connect } from 'node:net';
import { DatabaseSync } from 'node:sqlite';
import kafkajs from 'kafkajs';
import { createPool } from 'mysql2/promise';
import pg from 'pg';
import type { CoordinationStore } from '../../../src/entries/coordination.ts';
import { connectConsul } from '../../../src/entries/coordination/consul.ts';
import { openStoreClient, openStoreReplica } from '../../../src/entries/coordination/embedded.ts';
import { connectEtcd } from '../../../src/entries/coordination/etcd.ts';
import { connectNats } from '../../../src/entries/coordination/nats.ts';
import { connectPostgres } from '../../../src/entries/coordination/postgres.ts';
import { connectRedis } from '../../../src/entries/coordination/redis.ts';
import { sqlStore } from '../../../src/entries/coordination/sql.ts';
import { connectZooKeeper } from '../../../src/entries/coordination/zookeeper.ts';
import type { Clock } from '../../../src/entries/core.ts';
import type { Jobs, JobsOptions } from '../../../src/entries/jobs.ts';
import { openJobsClient, openJobsReplica } from '../../../src/entries/jobs/embedded.ts';
import { connectRedisJobs } from '../../../src/entries/jobs/redis.ts';
import { connectPostgresJobs, sqlJobs } from '../../../src/entries/jobs/sql.ts';
import { mysqlDatabase, postgresDatabase, sqliteDatabase, type Database } from '../../../src/entries/sql.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import type { Streams } from '../../../src/entries/stream.ts';
import { memorySegmentFiles, openStreamsClient, openStreamsReplica } from '../../../src/entries/stream/embedded.ts';
import { kafkaStreams } from '../../../src/entries/stream/kafka.ts';
import { connectNatsStreams } from '../../../src/entries/stream/nats.ts';
import { connectRedisStreams } from '../../../src/entries/stream/redis.ts';
import { connectPostgresStreams, sqlStreams } from '../../../src/entries/stream/sql.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { intercepted } from '../../services/jobs/sql/fixtures.ts';
import * as cost from '../../support/cost.ts';
import { startConsul } from '../../support/servers/consul.ts';
import { buildKafkaMock } from '../../support/servers/kafka.ts';
import { administer, postgresUrl, startPgbouncer } from '../../support/servers/postgres.ts';

interface Options {
  readonly clock: Clock;
  readonly log: () => void;
}

export interface MeteredEngine {
  readonly meter: cost.Meter;
  store?(options: Options & { readonly callTimeoutMs: number }): CoordinationStore | Promise<CoordinationStore>;
  streams?(options: Options & { readonly timeoutMs: number }): Streams | Promise<Streams>;
  jobs?(options: JobsOptions): Jobs | Promise<Jobs>;
  /** Opens a snapshot, as a backup does. Resolves with a function that ends it. */
  holdSnapshot?(): Promise<() => Promise<unknown>>;
  /** Removes dead rows. Autovacuum is off, since the meter would count its work at random times. */
  vacuum?(): Promise<unknown>;
  stop(): Promise<unknown>;
}

/** Counts on the client's side, for a server that reports nothing. */
function clientMeter() {
  const counts = { requests: 0, reads: 0, bytesWritten: 0 };
  return { counts, meter: async () => ({ ...counts }) };
}

/** Calls `observe` before each call of a method. */
function spyOn<Target extends object>(target: Target, method: keyof Target, observe: () => unknown): Target {
  const original = (target[method] as (...args: unknown[]) => unknown).bind(target);
  return Object.assign(target, { [method]: (...args: unknown[]) => (observe(), original(...args)) });
}

const onDatabase = (database: Database): Pick<MeteredEngine, 'store' | 'streams' | 'jobs'> => ({
  jobs: (options) => sqlJobs({ ...options, database }),
  store: (options) => sqlStore({ ...options, database }),
  streams: (options) => sqlStreams({ ...options, database }),
});

export async function postgres(through: 'url' | 'pooler' | 'pool' | 'sql'): Promise<MeteredEngine> {
  const server = await cost.meteredPostgres('autovacuum = off');
  const pooler = through === 'pooler' ? await startPgbouncer(server.port) : undefined;
  const url = postgresUrl((pooler ?? server).port);
  const pool = new pg.Pool({ connectionString: url }).on('error', () => {});
  const database = postgresDatabase(pool);
  return {
    meter: server.meter,
    store: (options) => connectPostgres({ ...options, ...(through === 'pool' ? { database } : { url }) }),
    ...(through !== 'pool' && { streams: (options) => connectPostgresStreams({ ...options, url }) }),
    jobs: (options) => connectPostgresJobs({ ...options, url }),
    ...(through === 'sql' && onDatabase(database)),
    vacuum: () => administer(server.port, 'VACUUM'),
    async holdSnapshot() {
      const backup = new pg.Client(postgresUrl(server.port));
      await backup.connect();
      await backup.query('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
      return () => backup.end();
    },
    stop: () => pool.end().then(() => Promise.all([pooler?.stop(), server.stop()])),
  };
}

export async function mariadb(): Promise<MeteredEngine> {
  const server = await cost.meteredMariadb();
  const pool = createPool({ host: '127.0.0.1', port: server.port, user: 'root', database: 'test' });
  return {
    meter: server.meter,
    ...onDatabase(mysqlDatabase(pool)),
    async holdSnapshot() {
      const backup = await pool.getConnection();
      await backup.query('START TRANSACTION WITH CONSISTENT SNAPSHOT');
      return async () => backup.destroy();
    },
    stop: () => pool.end().then(() => server.stop()),
  };
}

export async function sqlite(): Promise<MeteredEngine> {
  const { counts, meter } = clientMeter();
  const handle = new DatabaseSync(':memory:');
  const database = intercepted(sqliteDatabase(handle), (_, send) => (counts.requests++, send()));
  return { meter, ...onDatabase(database), stop: async () => handle.close() };
}

export async function redis(): Promise<MeteredEngine> {
  const server = await cost.meteredRedis();
  const url = `redis://127.0.0.1:${server.port}`;
  return {
    ...server,
    store: (options) => connectRedis({ ...options, url }),
    jobs: (options) => connectRedisJobs({ ...options, url }),
    streams: (options) => connectRedisStreams({ ...options, url }),
  };
}

export async function nats(): Promise<MeteredEngine> {
  const server = await cost.meteredNats();
  const servers = `nats://127.0.0.1:${server.port}`;
  return {
    ...server,
    store: (options) => connectNats({ ...options, servers }),
    streams: (options) => connectNatsStreams({ ...options, servers }),
  };
}

export async function etcd(): Promise<MeteredEngine> {
  const server = await cost.meteredEtcd();
  return { ...server, store: (options) => connectEtcd({ ...options, endpoints: server.url }) };
}

export async function zookeeper(): Promise<MeteredEngine> {
  const server = await cost.meteredZooKeeper();
  return { ...server, store: (options) => connectZooKeeper({ ...options, servers: `127.0.0.1:${server.port}` }) };
}

export async function consul(): Promise<MeteredEngine> {
  const server = await startConsul();
  const { counts, meter } = clientMeter();
  const counted = (url: string, init: RequestInit): Promise<Response> => (counts.requests++, fetch(url, init));
  return { ...server, meter, store: (options) => connectConsul({ ...options, endpoints: server.url, fetch: counted }) };
}

export async function kafka(): Promise<MeteredEngine> {
  const program = await buildKafkaMock();
  const mock = await program.start().finally(() => program.remove());
  const { counts, meter } = clientMeter();
  const client = new kafkajs.Kafka({
    brokers: mock.brokers,
    logLevel: kafkajs.logLevel.NOTHING,
    socketFactory: ({ host, port, onConnect }) =>
      spyOn(connect(port, host, onConnect), 'write', () => counts.requests++),
  });
  return { meter, streams: (options) => kafkaStreams({ ...options, kafka: client }), stop: () => mock.stop() };
}

/** One member each for the store, streams and jobs. Counts their clients' messages, and reads of segment files. */
export async function embedded(): Promise<MeteredEngine> {
  const { counts, meter } = clientMeter();
  const network = new MemoryNetwork();
  const member = (id: string) => ({
    transport: network.transport(id),
    journal: new MemoryJournal(),
    members: { [id]: null },
    log: () => {},
  });
  const files = spyOn(memorySegmentFiles(), 'read', () => counts.reads++);
  const members = [
    await openStoreReplica(member('store')),
    await openStreamsReplica({ ...member('streams'), files }),
    await openJobsReplica(member('jobs')),
  ];
  let clients = 0;
  const transport = () => {
    const inner = network.transport(`client-${clients++}`);
    const open = inner.channel.bind(inner);
    const count = (): number => counts.requests++;
    inner.channel = (...args) => spyOn(spyOn(open(...args), 'send', count), 'trySend', count);
    return inner;
  };
  return {
    meter,
    store: (options) => openStoreClient({ ...options, transport: transport(), members: ['store'] }),
    jobs: (options) => openJobsClient({ ...options, transport: transport(), members: ['jobs'] }),
    streams: (options) => openStreamsClient({ ...options, transport: transport(), members: ['streams'] }),
    stop: () => Promise.all(members.map((each) => each.close())),
  };
}
