import { describe, expect, it, onTestFinished } from 'vitest';
import { budget } from '../../support/budget.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { startMariadb } from '../../support/servers/mariadb.ts';
import { startMember } from '../../support/servers/replica-set.ts';
import { testPromotion, testReads } from './real-cases.ts';
import { find, insert, newId, realCluster, REPLICAS_ONLY, statusOf, untilRoles, writeNote } from './real-cluster.ts';

const engines = budget<('mariadb' | 'mysql')[]>(['mariadb'], ['mariadb', 'mysql']);

describe.each(engines.filter(isInstalled))('a router on replicas of %s', (engine) => {
  const cluster = realCluster(engine);
  const onMariadb = it.each([engine].filter((name) => name === 'mariadb'));

  testReads(cluster);

  it('noteWrite() covers a write that was made on another connection', async () => {
    const router = await cluster.open();
    await cluster.holdBack('b', 'c');
    const [session, id] = [router.session(), newId()];
    await cluster.set.a.run(`INSERT INTO notes VALUES (${id})`);
    await router.noteWrite(session);
    expect(await router.read(find(id), { session })).toEqual({ server: 'a', isThere: true });
  });

  it('refuses a token of another cluster', async () => {
    const router = await cluster.open();
    const session = router.session(
      engine === 'mariadb' ? '1:db.p.7.1=0.1' : '1:db.p.3e11fa47-71ca-11e1-9e33-c80aa9429562.3e11fa47=0.1',
    );
    await expect(router.read(find(0), { session })).rejects.toMatchObject({ code: 'wrong-cluster' });
  });

  it('refuses to guess between two writable servers, at the start and later', async () => {
    const router = await cluster.open();
    await cluster.set.c.run('SET GLOBAL read_only = 0');
    onTestFinished(() => cluster.set.c.follow(cluster.set.a));
    await expect(cluster.open()).rejects.toThrow('a and c take writes, so each could be the primary');
    await expect.poll(() => router.status().primary).toBeNull();
    await expect(router.write(insert(newId()), { timeoutMs: 0 })).rejects.toMatchObject({ code: 'no-primary' });
  });

  it('warns once of a replica with a replication filter, and still uses it', async () => {
    const ignore = (member: 'b' | 'c', table: string) =>
      cluster.set[member].run(
        'STOP REPLICA',
        engine === 'mariadb'
          ? `SET GLOBAL replicate_ignore_table = '${table}'`
          : `CHANGE REPLICATION FILTER REPLICATE_IGNORE_TABLE = (${table})`,
        'START REPLICA',
      );
    await ignore('b', 'mysql.plugin');
    await ignore('c', 'test.orders');
    onTestFinished(async () => void (await ignore('c', '')));
    const lines: string[] = [];
    const servers = cluster.databases('abc', engine === 'mysql' ? 'root' : 'app');
    const router = await cluster.open({ servers, log: (_level: string, line: string) => void lines.push(line) });
    await untilRoles(router, { b: 'replica', c: 'replica' });
    expect(lines).toEqual([expect.stringContaining('c has a replication filter (test.orders)')]);
  });

  onMariadb('refuses a primary of %s without a binary log', async () => {
    const server = await startMariadb();
    onTestFinished(() => server.stop());
    await expect(cluster.open({ servers: { a: cluster.connect(server.port, 'root') } })).rejects.toThrow(
      'turn on log_bin',
    );
  });

  // The remaining tests change the roles permanently, and each depends on the previous test.
  testPromotion(cluster, () => cluster.databases(), 'SIGKILL');

  it('reports `session-lost` for a write lost in a failover, even with semi-sync replication', async () => {
    const { b, c } = cluster.set;
    const router = await cluster.open({ servers: cluster.databases('bc'), ...REPLICAS_ONLY });
    const [kept, lost] = [router.session(), router.session()];
    const keptId = await writeNote(router, kept);
    await router.read(find(keptId), { session: router.session(kept.token) });
    await c.cut();
    if (engine === 'mariadb')
      await b.run('SET GLOBAL rpl_semi_sync_master_timeout = 50, GLOBAL rpl_semi_sync_master_enabled = 1');
    const lostId = await writeNote(router, lost);
    await b.run('SET GLOBAL read_only = 1');
    await c.promote();
    for (let count = 0; count < 5; count++) await writeNote(router);
    await expect(router.read(find(lostId), { session: lost })).rejects.toMatchObject({ code: 'session-lost' });
    expect(await router.write(find(keptId), { session: kept })).toEqual({ server: 'c', isThere: true });
    expect(statusOf(router, 'b').problem).toContain('which the primary lacks');
  });

  it('stops using a replica on which an administrator wrote in spite of read_only', async () => {
    const { c } = cluster.set;
    const fresh = await startMember(engine, 4, c);
    onTestFinished(() => fresh.server.stop());
    const router = await cluster.open({
      servers: { ...cluster.databases('c'), d: cluster.connect(fresh.server.port) },
    });
    await untilRoles(router, { d: 'replica' });
    if (engine === 'mysql') await fresh.run('SET GLOBAL super_read_only = 0');
    const id = newId();
    await fresh.run(`INSERT INTO notes VALUES (${id})`);
    await expect.poll(() => statusOf(router, 'd').problem).toContain('which the primary lacks');
    expect(await router.read(find(id), { maxAgeMs: 60_000 })).toEqual({ server: 'c', isThere: false });
  });
});
