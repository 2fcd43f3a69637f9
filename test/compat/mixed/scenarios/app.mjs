// Upgrades the three members of an embedded app, while a client of each version uses all its parts.
import { freeAddresses } from '../../lib/ports.mjs';
import { IDS, runUpgrade } from '../upgrade.mjs';

await runUpgrade('app', async (cluster) => {
  const members = await freeAddresses(...IDS);
  await cluster.start({ members, url: `quorate://${IDS.map((id) => `${id}=${members[id]}`).join(',')}` });
  await cluster.upgradeAll();
  await cluster.waitAndTakeOneBack();
  return `${await cluster.verifyApp()} rounds on all parts`;
});
