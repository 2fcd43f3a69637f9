#!/usr/bin/env node
// Runs an app in both versions at once on each kind of external server. The old version creates the tables.
//   node mixed-servers.mjs OLD NEW
import { join } from 'node:path';
import { IS_THOROUGH, temporaryFolder } from './lib/place.mjs';
import { startServer } from './lib/servers.mjs';
import { runUpgrade, VERSIONS } from './lib/upgrade.mjs';

const ENGINES = ['sqlite', 'postgres', 'mariadb', 'redis'];

await runUpgrade('servers', async (cluster) => {
  let rounds = 0;
  for (const engine of ENGINES) {
    process.stdout.write(`both versions use ${engine}\n`);
    const url = engine === 'sqlite' ? `sqlite:${join(temporaryFolder(), 'app.db')}` : (await startServer(engine)).url;
    for (const version of VERSIONS)
      cluster.clients.push(await cluster.run('client', version, version, { kind: 'app', url }));
    await cluster.work(IS_THOROUGH ? 100 : 12);
    rounds += await cluster.verifyApp();
    for (const client of cluster.clients.splice(0)) client.kill('SIGKILL');
  }
  return `${rounds} rounds on ${ENGINES.join(', ')}`;
});
