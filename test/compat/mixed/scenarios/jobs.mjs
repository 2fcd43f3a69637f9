// Upgrades the three members of embedded job queues, while each version runs the jobs that the other one adds.
import { runUpgrade } from '../upgrade.mjs';

await runUpgrade('jobs', async (cluster) => {
  await cluster.start();
  await cluster.upgradeAll();
  await cluster.waitAndTakeOneBack();

  const rounds = await cluster.stopClients();
  await cluster.askClients('verify', rounds);
  return `${rounds.old + rounds.new} rounds of jobs`;
});
