// Upgrades the three members of an embedded store, while the clients share locks, watches, settings, a registry and
// tasks.
import { until } from '../../lib/processes.mjs';
import { IDS, runUpgrade } from '../upgrade.mjs';

/** A leader of 0.1.0 may let a watch skip changes while it stops. */
async function stepDown(cluster, id) {
  const server = cluster.servers.get(id);
  if (server.version === 'new') return;
  const successor = IDS.find((other) => other !== id);
  await until(`${id} steps down`, async () => {
    if ((await cluster.leader()) !== id) return true;
    await server.ask('handOver', 'store', successor);
  });
}

await runUpgrade('store', async (cluster) => {
  if (cluster.oldVersion === '0.1.0') cluster.beforeStop = (id) => stepDown(cluster, id);
  await cluster.start();
  await cluster.upgradeAll();
  await cluster.waitAndTakeOneBack();

  const rounds = await cluster.stopClients();
  await cluster.askClients('verify', rounds);
  await until('all members have the same', async () => new Set(await cluster.askServers('rows')).size === 1);
  return `${rounds.old + rounds.new} writes under a lock`;
});
