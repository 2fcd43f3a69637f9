// Runs an app in both versions at once on each kind of external server.
import { join } from 'node:path';
import pg from 'pg';
import { IS_THOROUGH, temporaryFolder } from '../../lib/environment.mjs';
import { startServer } from '../../lib/servers.mjs';
import { runUpgrade } from '../upgrade.mjs';

/** The engine, and the query of each version's URL. The first version creates the tables. */
const RUNS = [
  ...['sqlite', 'postgres', 'mariadb', 'redis'].map((engine) => [engine, { old: '', new: '' }]),
  ['postgres', { old: '?schema=shop', new: '?schema=shop' }],
  ['postgres', { new: '', old: '?schema=quorate' }],
  ['postgres', { new: '?prefix=public.postgres', old: '?prefix=postgres' }], // the role's name puts the store in tables
];

async function createSchema(url, name) {
  const client = new pg.Client(url);
  await client.connect();
  await client.query(`CREATE SCHEMA ${name}`).finally(() => client.end());
}

await runUpgrade('servers', async (cluster) => {
  let rounds = 0;
  for (const [engine, queries] of RUNS) {
    process.stdout.write(`both versions use ${engine}\n`);
    const url = engine === 'sqlite' ? `sqlite:${join(temporaryFolder(), 'app.db')}` : (await startServer(engine)).url;
    if (queries.new === '?schema=shop') await createSchema(url, 'shop');
    for (const [version, query] of Object.entries(queries))
      cluster.clients.push(await cluster.run('client', version, version, { kind: 'app', url: url + query }));
    await cluster.work(IS_THOROUGH ? 100 : 12);
    rounds += await cluster.verifyApp();
    for (const client of cluster.clients.splice(0)) client.kill('SIGKILL');
  }
  return `${rounds} rounds on ${RUNS.length} databases`;
});
