// Upgrades the three members of embedded streams, while both versions append, and consume in one group.
import assert from 'node:assert/strict';
import { runUpgrade, VERSIONS } from '../upgrade.mjs';

await runUpgrade('streams', async (cluster) => {
  await cluster.start();
  await cluster.upgradeAll();
  await cluster.waitAndTakeOneBack();

  const rounds = await cluster.stopClients();
  const shares = await cluster.askClients('handled');
  assert.ok(
    shares.every((ids) => ids.length > 0),
    'each version owned a partition',
  );
  const handled = new Set(shares.flat()).size;
  for (const version of VERSIONS) {
    await cluster.lead(version); // so that this version serves the records from its files
    assert.deepEqual(await cluster.askClients('verify', rounds), [handled, handled], 'the group handled each record');
  }
  return `${handled} records`;
});
