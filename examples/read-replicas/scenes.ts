import { isQuorateError } from 'quorate/core';
import { openReplicaRouter, type ReplicaRouter } from 'quorate/replicas';
import type { Session } from 'quorate/session-token';
import { postgresDatabase } from 'quorate/sql';
import { until, type Server } from './postgres.ts';

type ServerName = 'a' | 'b' | 'c';

/** The results of one scenario. */
export interface Scene {
  readonly scene: string;
  readonly reads: number;
  /** Reads that missed the row that their user had just written. */
  readonly stale: number;
  /** The number of reads served by each server. */
  readonly by: Readonly<Partial<Record<ServerName, number>>>;
}

let lastId = 0;

async function post(router: ReplicaRouter<ServerName>, session?: Session): Promise<number> {
  const id = ++lastId;
  await router.write((query) => query('INSERT INTO posts VALUES ($1)', [id]), { session });
  return id;
}

/** Repeatedly writes a row and immediately reads it. Without a session, any replica may answer. */
async function postAndRead(
  router: ReplicaRouter<ServerName>,
  scene: string,
  reads: number,
  session?: Session,
): Promise<Scene> {
  const by: Partial<Record<ServerName, number>> = {};
  let stale = 0;
  for (let count = 0; count < reads; count++) {
    const id = await post(router, session);
    const rows = await router.read(
      (query, server) => {
        by[server] = (by[server] ?? 0) + 1;
        return query('SELECT id FROM posts WHERE id = $1', [id]);
      },
      session === undefined ? { maxAgeMs: 60_000 } : { session },
    );
    if (rows.length === 0) stale++;
  }
  return { scene, reads, stale, by };
}

async function configure({ pool }: Server, setting: string): Promise<void> {
  await pool.query(`ALTER SYSTEM SET ${setting}`);
  await pool.query('SELECT pg_reload_conf()');
}

const holds = async ({ pool }: Server, condition: string): Promise<boolean> =>
  (await pool.query(`SELECT WHERE ${condition}`)).rowCount === 1;

/**
 * Runs the scenarios on the primary `a` and its replicas. Returns whether the router reported the write lost in the
 * failover.
 */
export async function runScenes(
  { a, b, c }: Readonly<Record<ServerName, Server>>,
  reads: number,
  log: (text: string) => void,
  show: (scene: Scene) => void,
): Promise<boolean> {
  await using router = await openReplicaRouter({
    servers: { a: postgresDatabase(a.pool), b: postgresDatabase(b.pool), c: postgresDatabase(c.pool) },
    waitMs: 1000, // prefer waiting for a replica to reading from the primary
    timeoutMs: 60_000,
    onError: () => {}, // servers fail on purpose
  });
  const roles = (): string =>
    router
      .status()
      .servers.map(({ role }) => role)
      .join();
  await until('both replicas follow', () => roles() === 'primary,replica,replica');
  const session = router.session();

  log('The replicas apply each commit 10 ms late, as if they were in another place.');
  for (const replica of [b, c]) await configure(replica, "recovery_min_apply_delay = '10ms'");
  show(await postAndRead(router, 'without a token', reads));
  show(await postAndRead(router, 'with a token', reads, session));

  log('c stops applying changes.');
  await c.pool.query('SELECT pg_wal_replay_pause()');
  await until('c pauses', () => holds(c, "pg_get_wal_replay_pause_state() = 'paused'"));
  show(await postAndRead(router, 'c lags', reads, session));
  await c.pool.query('SELECT pg_wal_replay_resume()');

  log('Both replicas lose their connection. Another user writes, and then a crashes. b is promoted, and c follows it.');
  for (const replica of [c, b]) {
    await configure(replica, "primary_conninfo = ''");
    await until('a replica is cut off', () => holds(replica, 'NOT EXISTS (SELECT FROM pg_stat_wal_receiver)'));
  }
  const lostSession = router.session();
  await post(router, lostSession);
  await a.crash();
  await b.pool.query('SELECT pg_promote()'); // normally done by Patroni or your cloud provider; the router only detects it
  await configure(c, `primary_conninfo = '${b.url}'`);
  await until('c follows b', () => roles() === 'unused,primary,replica');
  show(await postAndRead(router, 'after the failover', reads, session));

  const error = await router.read(() => null, { session: lostSession }).catch((thrown: unknown) => thrown);
  if (!isQuorateError(error, 'session-lost')) return false;
  log(`The other user's next read fails with ${error.code}: ${error.message}.`);
  return true;
}
