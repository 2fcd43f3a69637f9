import pg from 'pg';
import postgres from 'postgres';
import { describe, expect, it, onTestFinished } from 'vitest';
import { postgresDatabase } from '../../../src/entries/sql.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { postgresUrl, startPgbouncer } from '../../support/servers/postgres.ts';
import { startMember, type SetMember } from '../../support/servers/replica-set.ts';
import { testPromotion, testReads } from './real-cases.ts';
import { find, insert, newId, realCluster, REPLICAS_ONLY, statusOf, untilRoles, writeNote } from './real-cluster.ts';

async function setStandbys(primary: SetMember, names: string): Promise<void> {
  await primary.run(`ALTER SYSTEM SET synchronous_standby_names = '${names}'`, 'SELECT pg_reload_conf()');
  await expect
    .poll(() => primary.run('SHOW synchronous_standby_names'))
    .toEqual([{ synchronous_standby_names: names }]);
}

describe.each(['postgres' as const].filter(isInstalled))('a router on replicas of %s', (engine) => {
  const cluster = realCluster(engine);

  testReads(cluster);

  it('reads own writes with synchronous_commit off', async () => {
    const router = await cluster.open(REPLICAS_ONLY);
    for (let round = 0; round < 3; round++) {
      const [session, id] = [router.session(), newId()];
      await router.write((query) => query('SET LOCAL synchronous_commit = off').then(() => insert(id)(query)), {
        session,
      });
      expect(await router.read(find(id), { session })).toMatchObject({ isThere: true });
    }
  });

  it('issues no token that points past the header of an empty WAL page', async () => {
    const router = await cluster.open({ pollMs: 600_000 });
    const session = router.session();
    // The server may write a record of its own just after the switch.
    const offsetAfterSwitch = async (): Promise<number> => {
      await cluster.set.a.run('SELECT txid_current()', 'SELECT pg_switch_wal()');
      await router.noteWrite(session);
      return Number(/\d+$/.exec(session.token)![0]) % 2 ** 24;
    };
    await expect.poll(offsetAfterSwitch).toBe(0);
  });

  it('treats a replica as fresh while the primary has an open transaction', async () => {
    const router = await cluster.open(REPLICAS_ONLY);
    await router.write(async (query) => {
      await insert(newId())(query);
      expect(await router.read(find(0), { maxAgeMs: 0 })).toMatchObject({ isThere: true });
    });
  });

  it('does not assume that a synchronous standby is fresh', async () => {
    const router = await cluster.open();
    await setStandbys(cluster.set.a, 'ANY 2 (*)');
    onTestFinished(() => setStandbys(cluster.set.a, ''));
    await cluster.holdBack('b', 'c');
    const session = router.session();
    const id = await writeNote(router, session);
    expect(await cluster.set.b.run(`SELECT id FROM notes WHERE id = ${id}`)).toEqual([]);
    expect(await router.read(find(id), { session })).toEqual({ server: 'a', isThere: true });
  });

  it('takes an advisory lock on the primary, though it is a SELECT that a standby would grant', async () => {
    const router = await cluster.open(REPLICAS_ONLY);
    const lock = 'SELECT pg_try_advisory_xact_lock(1) AS got';
    await router.write(async (query) => {
      await query(lock);
      expect(await router.read((other) => other(lock))).toEqual([{ got: false }]);
      expect(await router.read((other) => other(lock), { maxAgeMs: 60_000 })).toEqual([{ got: true }]);
    });
  });

  it('works with postgres.js pools that rename columns', async () => {
    const databaseOf = ({ server }: SetMember) => {
      const sql = postgres(postgresUrl(server.port, 'app'), { transform: postgres.camel });
      onTestFinished(() => sql.end({ timeout: 0 }));
      return postgresDatabase(sql);
    };
    const router = await cluster.open({
      servers: { a: databaseOf(cluster.set.a), b: databaseOf(cluster.set.b) },
      ...REPLICAS_ONLY,
    });
    const session = router.session();
    expect(await router.read(find(await writeNote(router, session)), { session })).toEqual({
      server: 'b',
      isThere: true,
    });
  });

  it("routes queries for the application's own clients, such as an ORM's", async () => {
    const clientOf = ({ server }: SetMember): pg.Pool => {
      const pool = new pg.Pool({ connectionString: postgresUrl(server.port, 'app') });
      onTestFinished(() => pool.end());
      return pool;
    };
    const clients: Record<string, pg.Pool> = {
      a: clientOf(cluster.set.a),
      b: clientOf(cluster.set.b),
      c: clientOf(cluster.set.c),
    };
    const router = await cluster.open(REPLICAS_ONLY);
    await cluster.holdBack('b');
    const [session, first, second] = [router.session(), newId(), newId()];
    const count = async (id: number): Promise<unknown> =>
      (await router.readOn((server) => clients[server]!.query('SELECT FROM notes WHERE id = $1', [id]), { session }))
        .rowCount;
    await router.writeOn((server) => clients[server]!.query('INSERT INTO notes VALUES ($1)', [first]), { session });
    expect(await count(first)).toBe(1);
    await clients['a']!.query('INSERT INTO notes VALUES ($1)', [second]);
    await router.noteWrite(session);
    expect(await count(second)).toBe(1);
  });

  it.runIf(isInstalled('pgbouncer'))('works through PgBouncer in transaction mode', async () => {
    const behindPooler = async ({ server }: SetMember) => {
      const pooler = await startPgbouncer(server.port);
      onTestFinished(() => pooler.stop());
      return cluster.connect(pooler.port);
    };
    const router = await cluster.open({
      servers: { a: await behindPooler(cluster.set.a), b: await behindPooler(cluster.set.b) },
      ...REPLICAS_ONLY,
    });
    const session = router.session();
    expect(await router.read(find(await writeNote(router, session)), { session })).toEqual({
      server: 'b',
      isThere: true,
    });
  });

  it('uses a replica again after its restart', async () => {
    const router = await cluster.open({ servers: cluster.databases('ab'), ...REPLICAS_ONLY });
    const session = router.session();
    const id = await writeNote(router, session);
    await cluster.set.b.server.restart();
    expect(await router.read(find(id), { session })).toEqual({ server: 'b', isThere: true });
  });

  it('refuses a server and a token of another cluster', async () => {
    const other = await startMember(engine, 1);
    onTestFinished(() => other.server.stop());
    const stranger = cluster.connect(other.server.port, 'postgres');
    await expect(cluster.open({ servers: { ...cluster.databases(), stranger } })).rejects.toMatchObject({
      code: 'wrong-server',
    });
    await expect(cluster.open({ servers: { ...cluster.databases('b'), stranger } })).rejects.toThrow(
      'b shares no history with the primary',
    );
    const [ours, theirs] = [await cluster.open(), await cluster.open({ servers: { stranger } })];
    const session = theirs.session();
    await theirs.noteWrite(session);
    await expect(ours.read(find(0), { session })).rejects.toMatchObject({ code: 'wrong-cluster' });
  });

  // The remaining tests change the roles permanently, and each depends on the previous test.
  testPromotion(cluster, () => cluster.databases('abc', 'watcher'), 'SIGQUIT');

  it('uses a standby once its control file shows the new timeline, as an unprivileged user', async () => {
    const { b, c } = cluster.set;
    const router = await cluster.open({ servers: cluster.databases('bc'), ...REPLICAS_ONLY });
    const session = router.session();
    await b.run('CHECKPOINT');
    const id = await writeNote(router, session);
    await expect.poll(() => c.run('CHECKPOINT').then(() => statusOf(router, 'c').role)).toBe('replica');
    expect(await router.read(find(id), { session })).toEqual({ server: 'c', isThere: true });
  });

  const tokens = { kept: '', lost: '' };

  it('reports `session-lost` after a failover loses a write whose replication wait was cancelled', async () => {
    const { b, c } = cluster.set;
    const router = await cluster.open({ servers: cluster.databases('bc'), ...REPLICAS_ONLY });
    const [kept, lost] = [router.session(), router.session()];
    const keptId = await writeNote(router, kept);
    await router.read(find(keptId), { session: router.session(kept.token) });
    await c.cut();
    await setStandbys(b, 'nobody');
    const written = writeNote(router, lost);
    await expect
      .poll(() => b.run("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"))
      .toHaveLength(1);
    const lostId = await written;
    await setStandbys(b, '');
    // A slow promotion lets the router see the new timeline while c is still a standby.
    await c.run("ALTER SYSTEM SET recovery_end_command = 'sleep 0.3'", 'SELECT pg_reload_conf()');
    await c.promote();
    await c.run('INSERT INTO notes SELECT -n FROM generate_series(1, 5000) n');
    await untilRoles(router, { c: 'primary' });
    Object.assign(tokens, { kept: kept.token, lost: lost.token });
    await expect(router.read(find(lostId), { session: lost })).rejects.toMatchObject({ code: 'session-lost' });
    await expect(writeNote(router, lost)).rejects.toMatchObject({ code: 'session-lost' });
    expect(await router.write(find(keptId), { session: kept })).toEqual({ server: 'c', isThere: true });
  });

  it('writes to the highest timeline while the former primary still takes writes', async () => {
    const { b, c } = cluster.set;
    await b.run(`INSERT INTO notes VALUES (${newId()})`);
    expect(await c.run('SELECT WHERE pg_last_wal_replay_lsn() IS NOT NULL')).toHaveLength(1);
    const router = await cluster.open({ servers: cluster.databases('bc') });
    const session = router.session();
    expect(await router.read(find(await writeNote(router, session)), { session })).toEqual({
      server: 'c',
      isThere: true,
    });
    expect(statusOf(router, 'b').problem).toContain('a former primary that still takes writes');
  });

  it('after the new primary restarts, pre-failover tokens stay valid only for a privileged user', async () => {
    await cluster.set.c.server.restart();
    const outcomesFor = async (user: 'app' | 'postgres'): Promise<unknown[]> => {
      const router = await cluster.open({ servers: cluster.databases('c', user) });
      const read = (token: string) => router.readOn(() => 'read', { session: router.session(token) });
      return Promise.all(
        [tokens.kept, tokens.lost].map((token) => read(token).catch(({ code }: { code: string }) => code)),
      );
    };
    expect(await outcomesFor('postgres')).toEqual(['read', 'session-lost']);
    expect(await outcomesFor('app')).toEqual(['session-lost', 'session-lost']);
  });
});
