// Runs an app in both versions at once on each kind of external server. The old version creates the tables,
// except in a last run, where the new one makes an app with its store in tables.
import { join } from 'node:path';
import { IS_THOROUGH, temporaryFolder } from '../../lib/environment.mjs';
import { startServer } from '../../lib/servers.mjs';
import { runUpgrade, VERSIONS } from '../upgrade.mjs';

const ENGINES = ['sqlite', 'postgres', 'mariadb', 'redis', 'postgres?prefix=postgres'];

await runUpgrade('servers', async (cluster) => {
  let rounds = 0;
  for (const [engine, query = ''] of ENGINES.map((text) => text.split(/(?=\?)/))) {
    process.stdout.write(`both versions use ${engine}\n`);
    const url = engine === 'sqlite' ? `sqlite:${join(temporaryFolder(), 'app.db')}` : (await startServer(engine)).url;
    for (const version of query ? VERSIONS.toReversed() : VERSIONS)
      cluster.clients.push(await cluster.run('client', version, version, { kind: 'app', url: url + query }));
    await cluster.work(IS_THOROUGH ? 100 : 12);
    rounds += await cluster.verifyApp();
    for (const client of cluster.clients.splice(0)) client.kill('SIGKILL');
  }
  return `${rounds} rounds on ${ENGINES.join(', ')}`;
});
