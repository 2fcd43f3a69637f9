// Upgrades the three members of an embedded store, while the clients share locks, watches, settings, a registry and
// tasks.
import { until } from '../../lib/waiting.mjs';
import { runUpgrade } from '../upgrade.mjs';

await runUpgrade('store', async (cluster) => {
  await cluster.start();
  await cluster.upgradeAll();
  await cluster.waitAndTakeOneBack();

  const rounds = await cluster.stopClients();
  await cluster.askClients('verify', rounds);
  await until('all members have the same', async () => new Set(await cluster.askServers('rows')).size === 1);
  return `${rounds.old + rounds.new} writes under a lock`;
});
