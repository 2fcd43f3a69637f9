import { realpathSync } from 'node:fs';
import { chown, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import postgres from 'postgres';
import { expect, it, onTestFinished } from 'vitest';
import { findProgram, isInstalled } from '../../../support/servers/installed.ts';
import { postgresUrl, postgresUser } from '../../../support/servers/postgres.ts';
import { startServer } from '../../../support/servers/server.ts';
import { freePorts } from '../../../e2e/process/free-ports.ts';
import { MEMBERS, Operator, SLOW_POLL } from '../../../tools/cli/operator.ts';

const TOKEN = 'a-token-of-a-test';

/** Starts Patroni and its PostgreSQL. It is given one member of the store, and must find the others. */
async function startPatroni(name: string, etcdPort: number) {
  const [port, restPort] = await freePorts(2);
  const as = await postgresUser();
  const at = (own?: number) => ({ listen: `127.0.0.1:${own}`, connect_address: `127.0.0.1:${own}` });
  const settingsIn = (folder: string) => ({
    scope: 'shop',
    name,
    restapi: at(restPort),
    etcd3: { hosts: `127.0.0.1:${etcdPort}`, username: 'any', password: TOKEN },
    bootstrap: { dcs: { ttl: 25, loop_wait: 1, retry_timeout: 10 }, initdb: [{ auth: 'trust' }, 'no-sync'] },
    postgresql: {
      ...at(port),
      data_dir: `${folder}/data`,
      pgpass: `${folder}/pgpass`,
      bin_dir: dirname(realpathSync(findProgram('initdb')!)),
      authentication: { superuser: { username: 'postgres' }, replication: { username: 'replicator' } },
      parameters: { unix_socket_directories: folder },
      basebackup: { checkpoint: 'fast' },
    },
  });
  const get = (path: string) => fetch(`http://127.0.0.1:${restPort}/${path}`);
  const server = await startServer({
    command: findProgram('patroni')!,
    args: (folder) => [`${folder}/patroni.yml`],
    options: { ...as, cwd: '/', env: { PATH: process.env['PATH'] } },
    async prepare(folder) {
      if (as.uid !== undefined) await chown(folder, as.uid, as.gid!);
      await writeFile(`${folder}/patroni.yml`, JSON.stringify(settingsIn(folder)));
    },
    isReady: async () => (await get('read-only')).ok,
    readyWithinMs: 60_000,
  });
  const sql = postgres(postgresUrl(port!), { max: 1, onnotice() {} });
  onTestFinished(() => sql.end({ timeout: 0 }).then(() => server.stop()));
  return { server, sql, status: async () => (await get('patroni')).json() as Promise<Record<string, unknown>> };
}

it.runIf(isInstalled('patroni'))(
  'Patroni starts, survives each store member being killed, and fails over',
  async () => {
    const operator = await Operator.open(realpathSync('dist/cli/main.js'));
    const ids = ['a', 'b', 'c'];
    const ports = await freePorts(3);
    const start = (id: string) =>
      operator.type(
        `quorate cluster start --id ${id} --directory ${id} --etcd-port ${ports[ids.indexOf(id)]} --token-file token`,
      );
    await operator.type(`export QUORATE_MEMBERS=${MEMBERS}`);
    await operator.type(`echo ${TOKEN} > token`);
    await Promise.all(ids.map(start));
    await operator.expectHealthy(MEMBERS);

    const first = await startPatroni('first', ports[0]!);
    const second = await startPatroni('second', ports[0]!);
    await first.sql`CREATE TABLE kills (id text)`;
    const { postmaster_start_time } = await first.status();
    for (const id of ids) {
      await operator.type(`quorate cluster transfer ${id}`);
      await operator.kill(id);
      const seen = Number((await first.status())['dcs_last_seen']);
      await expect.poll(async () => (await first.status())['dcs_last_seen'], SLOW_POLL).toBeGreaterThan(seen + 5);
      await first.sql`INSERT INTO kills VALUES (${id})`;
      await start(id);
      await operator.expectHealthy(MEMBERS);
    }
    expect(await first.status()).toMatchObject({ timeline: 1, postmaster_start_time });
    await expect.poll(() => second.sql`SELECT id FROM kills`, SLOW_POLL).toHaveLength(3);

    // Simulate a power failure: the leader key remains until its lease expires.
    const [postmaster] = await first.sql`SELECT pg_read_file('postmaster.pid') AS file`;
    first.server.process.kill('SIGKILL');
    process.kill(parseInt(postmaster!['file']), 'SIGQUIT');
    await expect.poll(() => second.sql`INSERT INTO kills VALUES ('first') RETURNING id`, SLOW_POLL).toHaveLength(1);
  },
);
