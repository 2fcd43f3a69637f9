import { createPool } from 'mysql2/promise';
import pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { openReplicaRouter, type ReplicaRouter, type ReplicaRouterOptions } from '../../../src/entries/replicas.ts';
import type { Session } from '../../../src/entries/session-token.ts';
import { mysqlDatabase, postgresDatabase, type Database, type Query } from '../../../src/entries/sql.ts';
import { startReplicaSet, type ReplicaSet, type ReplicatingEngine } from '../../support/servers/replica-set.ts';
import { until } from '../../support/until.ts';

export type ServerName = 'a' | 'b' | 'c';

/** `app` may only use the table `notes`. In PostgreSQL, `watcher` has pg_read_all_stats too. */
type User = 'app' | 'watcher' | 'postgres' | 'root';

/** Generous timeouts, so that a busy machine does not look like a failure. */
const LONG_TIMEOUTS = { pollMs: 20, pollTimeoutMs: 30_000, timeoutMs: 30_000, maxLagMs: 60_000 };

/** Options that stop reads from falling back to the primary. */
export const REPLICAS_ONLY = { maxFallbacks: 0 };

const TABLE = 'CREATE TABLE notes (id integer PRIMARY KEY)';
const SETUP = {
  postgres: [
    TABLE,
    'CREATE USER app',
    'GRANT ALL ON notes TO app',
    'CREATE USER watcher IN ROLE app, pg_read_all_stats',
  ],
  mysql: [TABLE, "CREATE USER app@'127.0.0.1'", "GRANT SELECT, INSERT, UPDATE ON test.notes TO app@'127.0.0.1'"],
};

let lastId = 0;
export const newId = (): number => ++lastId;
export const insert = (id: number) => (query: Query) => query(`INSERT INTO notes VALUES (${id})`);
export const find = (id: number) => async (query: Query, server: string) => ({
  server,
  isThere: (await query(`SELECT id FROM notes WHERE id = ${id}`)).length === 1,
});

/** Writes a new row, and returns its id. */
export async function writeNote(router: ReplicaRouter, session?: Session): Promise<number> {
  const id = newId();
  await router.write(insert(id), { session });
  return id;
}

/** Waits until the router reports these roles, keyed by server name. */
export function untilRoles(router: ReplicaRouter, roles: Readonly<Record<string, string>>): Promise<void> {
  const rolesOf = (): object => Object.fromEntries(router.status().servers.map(({ name, role }) => [name, role]));
  return expect.poll(rolesOf, { interval: 10 }).toMatchObject(roles);
}

export const statusOf = (router: ReplicaRouter, server: string) =>
  router.status().servers.find(({ name }) => name === server)!;

/** Starts a primary with two replicas for the tests of a suite. Pools and routers are closed after each test. */
export function realCluster(engine: ReplicatingEngine) {
  let set: ReplicaSet | undefined;
  beforeAll(async () => {
    const { a, b, c } = (set = await startReplicaSet(engine));
    await a.run(...SETUP[engine === 'postgres' ? engine : 'mysql'], 'INSERT INTO notes VALUES (0)');
    for (const replica of [b, c]) await until(async () => (await replica.run('SELECT id FROM notes')).length > 0);
  }, 180_000);
  afterAll(() => set?.stop());

  const connect = (port: number, user: User = 'app', size = 10): Database => {
    const where = { host: '127.0.0.1', port, user };
    if (engine === 'postgres') {
      const pool = new pg.Pool({ ...where, database: 'postgres', max: size });
      onTestFinished(() => pool.end());
      return postgresDatabase(pool);
    }
    const pool = createPool({ ...where, database: 'test', connectionLimit: size });
    onTestFinished(() => pool.end().catch(() => {})); // end() fails if the server was killed
    return mysqlDatabase(pool);
  };
  const databases = (names = 'abc', user?: User, size?: number): Record<string, Database> =>
    Object.fromEntries(
      names.split('').map((name) => [name, connect(set![name as ServerName].server.port, user, size)]),
    );

  return {
    get set(): ReplicaSet {
      return set!;
    },
    connect,
    databases,
    async open(options: Partial<ReplicaRouterOptions> = {}): Promise<ReplicaRouter> {
      const router = await openReplicaRouter({
        ...LONG_TIMEOUTS,
        onError: () => {},
        ...options,
        servers: options.servers ?? databases(),
      });
      onTestFinished(() => router.close());
      return router;
    },
    /** Pauses replication on the replicas until the test finishes. */
    async holdBack(...names: readonly ServerName[]): Promise<void> {
      for (const name of names) await set![name].holdBack();
      onTestFinished(async () => void (await Promise.all(names.map((name) => set![name].resume()))));
    },
  };
}

export type RealCluster = ReturnType<typeof realCluster>;
