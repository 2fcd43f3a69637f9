#!/usr/bin/env node
// Upgrades the three members of embedded job queues, while each version runs the jobs that the other one adds.
//   node mixed-jobs.mjs OLD NEW
import { runUpgrade } from './lib/upgrade.mjs';

await runUpgrade('jobs', async (cluster) => {
  await cluster.start();
  await cluster.upgradeAll();
  await cluster.waitAndTakeOneBack();

  const rounds = await cluster.stopClients();
  await cluster.askClients('verify', rounds);
  return `${rounds.old + rounds.new} rounds of jobs`;
});
