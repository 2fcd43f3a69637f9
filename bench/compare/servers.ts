/** The private servers of one contender's process. */
import { join } from 'node:path';
import pg from 'pg';
import { postgresUrl, startPostgres } from '../../test/support/servers/postgres.ts';
import { startRedis } from '../../test/support/servers/redis.ts';
import type { EngineServer } from '../../test/support/servers/server.ts';
import { Child } from '../child.ts';
import { Scratch } from '../cluster/scratch.ts';
import { freePorts } from '../ports.ts';
import type { Member } from './member.ts';

type Counters = Readonly<Record<string, number>>;

/** Only transactions that write take a transaction id, and only they wait for an fsync. */
const POSTGRES_COUNTERS = `
  SELECT coalesce(sum(calls), 0)::float8 AS statements, pg_snapshot_xmax(pg_current_snapshot())::text::float8 AS commits
  FROM pg_stat_statements WHERE query !~ 'pg_stat_statements'`;

const stops: (() => unknown)[] = [];
let scratch: Scratch | undefined;
let read = async (): Promise<Counters> => ({});

/** Reads the server's cumulative counters, such as statements or log entries. */
export const readCounters = (): Promise<Counters> => read();

/** Sets the function behind {@link readCounters}. */
export function setCounterReader(counters: typeof read): void {
  read = counters;
}

/** A folder that is removed when this process exits. */
export const scratchOfProcess = (): Scratch => (scratch ??= new Scratch('contender'));

/** Registers a server or client for {@link stopServers}. */
export function atEnd(stop: () => unknown): void {
  stops.push(stop);
}

/** Registers a client to be closed before its server stops. */
export function closeAtEnd<Client extends { close(): unknown }>(client: Client): Client {
  atEnd(() => client.close());
  return client;
}

/** Stops a server at the end, even if this process is killed. */
export function stopAtEnd<Server extends EngineServer>(server: Server): Server {
  scratchOfProcess().watch(server.process);
  atEnd(() => server.stop());
  return server;
}

export async function stopServers(): Promise<void> {
  for (const stop of stops.reverse()) await stop();
}

/** Starts PostgreSQL with fsync on, and returns its URL. */
export async function durablePostgres(): Promise<string> {
  const { port } = stopAtEnd(
    await startPostgres(true, { settings: ["shared_preload_libraries = 'pg_stat_statements'"] }),
  );
  const observer = createPool(postgresUrl(port));
  await observer.query('CREATE EXTENSION pg_stat_statements');
  setCounterReader(async () => (await observer.query<Counters>(POSTGRES_COUNTERS)).rows[0]!);
  return postgresUrl(port);
}

/** A pool that keeps its connections between rounds. */
export function createPool(connectionString: string): pg.Pool {
  const pool = new pg.Pool({ connectionString, idleTimeoutMillis: 0 });
  atEnd(() => pool.end());
  // Queries report their own errors, and graphile-worker insists on these listeners.
  return pool.on('error', () => {}).on('connect', (client) => client.on('error', () => {}));
}

/** Starts Redis with an fsync before each reply, and returns its URL. */
export async function durableRedis(): Promise<string> {
  const { port } = stopAtEnd(
    await startRedis('appendonly yes', 'appendfsync always', `dir ${scratchOfProcess().directory}`),
  );
  return `redis://127.0.0.1:${port}`;
}

/** Starts each member in a process, and returns the options for a client. */
export async function startMembers(part: Member['part'], size: number): Promise<Pick<Member, 'cluster' | 'members'>> {
  const members = Object.fromEntries((await freePorts(size)).map((port, at) => [`n${at}`, `127.0.0.1:${port}`]));
  const cluster = { cluster: 'bench', members };
  const [first] = await Promise.all(
    Object.keys(members).map(async (id) => {
      const child = closeAtEnd(new Child<Member | 'entries', number>(new URL('member.ts', import.meta.url)));
      await child.ask({ part, id, directory: join(scratchOfProcess().directory, id), ...cluster });
      return child;
    }),
  );
  setCounterReader(async () => ({ 'log entries': await first!.ask('entries') }));
  return cluster;
}
