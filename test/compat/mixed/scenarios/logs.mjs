// Upgrades three servers with a log of each protocol, during membership changes. Every server must apply each command
// once, in the same order.
import assert from 'node:assert/strict';
import { freeAddresses } from '../../lib/ports.mjs';
import { until } from '../../lib/waiting.mjs';
import { IDS, runUpgrade } from '../upgrade.mjs';

await runUpgrade('logs', async (cluster) => {
  const logs = ['multi-paxos', 'raft', 'zab', 'primary-backup']; // Multi-Paxos first: a change of its leader disturbs the others
  const storeMembers = await freeAddresses('store');
  await cluster.run('logs-store', 'store', 'old', { members: storeMembers });
  cluster.whileLeading = async ({ version }, log) => {
    const change = async () => (await cluster.lead(version, log)).ask('changeMembers', log).catch(() => null);
    assert.deepEqual(await until(`the members of ${log} change`, change), IDS);
  };
  await cluster.start({ logs, storeMembers });
  await cluster.upgradeAll();
  await cluster.waitAndTakeOneBack();

  const rounds = await cluster.stopClients();
  for (const log of logs) {
    const written = (await cluster.askClients('written', log)).flat();
    const [first, ...others] = await until(`${log} can be read`, () =>
      cluster.askServers('applied', log).catch(() => null),
    );
    assert.deepEqual(first.toSorted(), written.sort(), `each acknowledged command of ${log} is applied once`);
    for (const other of others) assert.deepEqual(other, first, `all servers apply ${log} in one order`);
  }
  return `${rounds.old + rounds.new} rounds on ${logs.join(', ')}`;
});
