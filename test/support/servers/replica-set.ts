import { createConnection } from 'mysql2/promise';
import { until } from '../until.ts';
import { startMariadb } from './mariadb.ts';
import { startMysql } from './mysql.ts';
import { administer, postgresUrl, startPostgres } from './postgres.ts';
import type { EngineServer } from './server.ts';

export type ReplicatingEngine = 'postgres' | 'mariadb' | 'mysql';

type Rows = Record<string, unknown>[];

/** One server of a replica set with streaming replication. */
export interface SetMember {
  readonly server: EngineServer & { readonly port: number };
  /** Runs statements as the administrator, on one connection. Resolves with the rows of the last. */
  run(...statements: readonly string[]): Promise<Rows>;
  /** Stops applying changes, but keeps receiving them. */
  holdBack(): Promise<void>;
  resume(): Promise<void>;
  /** Stops receiving changes, until {@link follow}. */
  cut(): Promise<void>;
  /** Starts replicating from the given primary. */
  follow(primary: SetMember): Promise<void>;
  /** Promotes this server to primary, without notifying the former primary. */
  promote(): Promise<void>;
}

/** A primary `a` with the replicas `b` and `c`. */
export interface ReplicaSet extends Readonly<Record<'a' | 'b' | 'c', SetMember>> {
  stop(): Promise<void>;
}

/** Starts a primary and two replicas that stream from it. */
export async function startReplicaSet(engine: ReplicatingEngine): Promise<ReplicaSet> {
  const started: SetMember[] = [];
  const stop = async (): Promise<void> => void (await Promise.all(started.map(({ server }) => server.stop())));
  const start = async (id: number): Promise<SetMember> => {
    const member = await startMember(engine, id, started[0]);
    started.push(member);
    return member;
  };
  const a = await start(1);
  const [b, c] = await Promise.allSettled([start(2), start(3)]);
  if (b.status === 'fulfilled' && c.status === 'fulfilled') return { a, b: b.value, c: c.value, stop };
  await stop();
  throw [b, c].find((one) => one.status === 'rejected')!.reason;
}

/** Starts a replica of `primary`, or else the primary of a new cluster. */
export async function startMember(engine: ReplicatingEngine, id: number, primary?: SetMember): Promise<SetMember> {
  if (engine === 'postgres') {
    const settings = ["wal_retrieve_retry_interval = '50ms'", "wal_keep_size = '128MB'", "shared_buffers = '16MB'"];
    const origin = primary ? { standbyOf: primary.server.port } : { isUnique: true };
    return postgresMember(await startPostgres(false, { settings, ...origin }));
  }
  const member = mysqlMember(engine, await (engine === 'mariadb' ? startLoggingMariadb(id) : startLoggingMysql(id)));
  if (primary !== undefined) await member.follow(primary);
  return member;
}

function postgresMember(server: SetMember['server']): SetMember {
  const run = (...statements: readonly string[]): Promise<Rows> => administer(server.port, ...statements);
  const untilTrue = (condition: string): Promise<void> =>
    until(async () => (await run(`SELECT WHERE ${condition}`)).length > 0);
  const receiveFrom = (url: string): Promise<Rows> =>
    run(`ALTER SYSTEM SET primary_conninfo = '${url}'`, 'SELECT pg_reload_conf()');
  return {
    server,
    run,
    async holdBack() {
      await run('SELECT pg_wal_replay_pause()');
      await untilTrue("pg_get_wal_replay_pause_state() = 'paused'");
    },
    resume: async () => void (await run('SELECT pg_wal_replay_resume()')),
    async cut() {
      await receiveFrom('');
      await untilTrue('NOT EXISTS (SELECT FROM pg_stat_wal_receiver)');
    },
    async follow({ server: { port } }) {
      await receiveFrom(postgresUrl(port));
      await untilTrue(`EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming' AND sender_port = ${port})`);
    },
    promote: async () => void (await run('SELECT pg_promote()')),
  };
}

function startLoggingMariadb(id: number): Promise<SetMember['server']> {
  const logging = ['--log-bin=bin', '--log-slave-updates', '--binlog-format=ROW', '--gtid-strict-mode=1'];
  return startMariadb(false, [`--server-id=${id}`, '--relay-log=relay', ...logging]);
}

function startLoggingMysql(id: number): Promise<SetMember['server']> {
  return startMysql(false, [
    `--server-id=${id}`,
    '--relay-log=relay',
    '--gtid-mode=ON',
    '--enforce-gtid-consistency=ON',
  ]);
}

function mysqlMember(engine: 'mariadb' | 'mysql', server: SetMember['server']): SetMember {
  const run = async (...statements: readonly string[]): Promise<Rows> => {
    const connection = await createConnection({ host: '127.0.0.1', port: server.port, user: 'root', database: 'test' });
    try {
      let rows: unknown = [];
      for (const statement of statements) [rows] = await connection.query(statement);
      return rows as Rows;
    } finally {
      await connection.end();
    }
  };
  const all = async (...statements: readonly string[]): Promise<void> => void (await run(...statements));
  const source = (port: number): string =>
    engine === 'mariadb'
      ? `CHANGE MASTER TO MASTER_HOST = '127.0.0.1', MASTER_PORT = ${port}, MASTER_USER = 'root', MASTER_USE_GTID = slave_pos`
      : `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = ${port}, SOURCE_USER = 'root', SOURCE_AUTO_POSITION = 1`;
  const readOnly = `SET GLOBAL ${engine === 'mysql' ? 'super_read_only' : 'read_only'} = 1`;
  return {
    server,
    run,
    holdBack: () => all('STOP REPLICA SQL_THREAD'),
    resume: () => all('START REPLICA SQL_THREAD'),
    cut: () => all('STOP REPLICA IO_THREAD'),
    follow: (primary) => all(readOnly, 'STOP REPLICA', source(primary.server.port), 'START REPLICA'),
    promote: () => all('STOP REPLICA', 'RESET REPLICA ALL', 'SET GLOBAL read_only = 0'),
  };
}
