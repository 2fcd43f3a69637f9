/** Meters that count a server's work. Counts are exact on a busy machine, where timings are not. */
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { sleepInBackground } from '../../src/core/waiting/index.ts';
import { systemClock, type Clock } from '../../src/entries/core.ts';
import { startEtcd } from './servers/etcd.ts';
import { startMariadb } from './servers/mariadb.ts';
import { startNats } from './servers/nats.ts';
import { administer, startPostgres } from './servers/postgres.ts';
import { startRedis } from './servers/redis.ts';
import { startZooKeeper, statusOf } from './servers/zookeeper.ts';

/** A server's work. A count that the server does not report is 0. */
export interface Cost {
  readonly requests: number;
  /** Rows, pages or commands: each meter names its unit. */
  readonly reads: number;
  readonly bytesWritten: number;
}

/** Reads a server's totals, without the meter's own requests. */
export type Meter = () => Promise<Cost>;

const mapCost = (count: (name: keyof Cost) => number): Cost => ({
  requests: count('requests'),
  reads: count('reads'),
  bytesWritten: count('bytesWritten'),
});

/** The cost of `work`, divided by the number of units that it resolves with. */
async function costPerUnit(meter: Meter, work: () => Promise<number>): Promise<Cost> {
  const before = await meter();
  const units = await work();
  const after = await meter();
  return mapCost((name) => Math.round(((after[name] - before[name]) / units) * 100) / 100);
}

/** The mean cost of an operation in the cheapest of three rounds, which leaves out warm-up and background work. */
export async function costOfOne(meter: Meter, operation: () => Promise<unknown>, perRound = 10): Promise<Cost> {
  const round = async (): Promise<number> => {
    for (let count = 0; count < perRound; count++) await operation();
    return perRound;
  };
  const rounds = [await costPerUnit(meter, round), await costPerUnit(meter, round), await costPerUnit(meter, round)];
  return mapCost((name) => Math.min(...rounds.map((cost) => cost[name])));
}

/** The cost per second of `clock` while the test only waits. A slow machine can only lower it. */
export async function idleCost(meter: Meter, clock: Clock, seconds = 20): Promise<Cost> {
  const start = clock.now();
  const total = await costPerUnit(meter, () => sleepInBackground(clock, seconds * 1000).then(() => 1));
  const elapsed = (clock.now() - start) / 1000;
  return mapCost((name) => Math.round((total[name] / elapsed) * 100) / 100);
}

/** Describes each count that has more than doubled. Counts below 1 are noise, and are taken as 1. */
export function growthOf(first: Cost, later: Cost): string[] {
  return (Object.keys(first) as (keyof Cost)[])
    .filter((name) => later[name] > 2 * Math.max(first[name], 1))
    .map((name) => `${name}: ${first[name]} at first, then ${later[name]}`);
}

/** A clock that runs faster than real time, for {@link idleCost}. Timeouts shrink too, so give the client long ones. */
export function fastClock(speed = 20): Clock {
  return {
    now: () => systemClock.now() * speed,
    wall: () => systemClock.wall(),
    after: (ms, callback) => systemClock.after(ms / speed, callback),
  };
}

/** Adds up the numbers that the first group of a global pattern matches. */
const sumOf = (text: string, pattern: RegExp): number =>
  [...text.matchAll(pattern)].reduce((sum, [, digits]) => sum + Number(digits), 0);

/** Starts PostgreSQL. Its meter counts statements, pages (which include dead rows) and bytes of the write-ahead log. */
export async function meteredPostgres(...settings: readonly string[]) {
  const server = await startPostgres(false, {
    settings: ["shared_preload_libraries = 'pg_stat_statements'", 'full_page_writes = off', ...settings],
  });
  await administer(server.port, 'CREATE EXTENSION pg_stat_statements');
  const totals = `SELECT sum(calls) AS requests, sum(shared_blks_hit + shared_blks_read) AS reads,
    sum(wal_bytes) AS "bytesWritten" FROM pg_stat_statements WHERE query !~ 'pg_stat_statements|typarray'`;
  const meter: Meter = async () => {
    const [row] = await administer(server.port, totals);
    return mapCost((name) => Number(row![name]));
  };
  return Object.assign(server, { meter });
}

/** Starts MariaDB. Its meter counts statements and rows. */
export async function meteredMariadb() {
  const server = await startMariadb();
  let ownRequests = 0;
  const meter: Meter = async () => {
    const connection = await createConnection({ host: '127.0.0.1', port: server.port, user: 'root' });
    const [rows] = await connection.query<RowDataPacket[]>('SHOW GLOBAL STATUS').finally(() => connection.destroy());
    const text = rows.map((row) => Object.values(row).join(' ')).join('\n');
    const requests = sumOf(text, /^Questions (\d+)/gm) - ++ownRequests;
    return { requests, reads: sumOf(text, /^Rows_read (\d+)/gm), bytesWritten: 0 };
  };
  return Object.assign(server, { meter });
}

/** Starts Redis. Its meter counts scripts, all commands (also those in scripts) and bytes of the append-only file. */
export async function meteredRedis() {
  const server = await startRedis('appendonly yes', 'appendfsync no', 'auto-aof-rewrite-percentage 0');
  const meter: Meter = async () => {
    const text = String(await server.call('INFO', 'everything'));
    return {
      requests: sumOf(text, /^cmdstat_eval\w*:calls=(\d+)/gm),
      reads: sumOf(text, /^cmdstat_(?!info|client|eval)\S+:calls=(\d+)/gm),
      bytesWritten: sumOf(text, /^aof_current_size:(\d+)/gm),
    };
  };
  return Object.assign(server, { meter });
}

/** Starts etcd. Its meter counts gRPC messages, range reads and bytes of the write-ahead log. */
export async function meteredEtcd() {
  const server = await startEtcd({ args: ['--unsafe-no-fsync'] });
  const meter: Meter = async () => {
    const text = await (await fetch(`${server.url}/metrics`)).text();
    return {
      requests: sumOf(text, /^grpc_server_msg_received_total\S* (\S+)/gm),
      reads: sumOf(text, /^etcd_mvcc_range_total (\S+)/gm),
      bytesWritten: sumOf(text, /^etcd_disk_wal_write_bytes_total (\S+)/gm),
    };
  };
  return Object.assign(server, { meter });
}

/** Starts NATS. Its meter counts the messages that it received, those that it sent, and the bytes that it received. */
export async function meteredNats() {
  const server = await startNats();
  const meter: Meter = async () => {
    const totals = await server.monitor<Record<'in_msgs' | 'out_msgs' | 'in_bytes', number>>('varz');
    return { requests: totals.in_msgs, reads: totals.out_msgs, bytesWritten: totals.in_bytes };
  };
  return Object.assign(server, { meter });
}

/** Starts ZooKeeper. Its meter counts requests. */
export async function meteredZooKeeper() {
  const server = await startZooKeeper({ maxSessionTimeout: 3_600_000 });
  let ownRequests = 0;
  const meter: Meter = async () => {
    const requests = Number(await statusOf(server.port, 'Received')) - ++ownRequests;
    return { requests, reads: 0, bytesWritten: 0 };
  };
  return Object.assign(server, { meter });
}
