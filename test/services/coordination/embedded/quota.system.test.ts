import { expect, test } from 'vitest';
import { accessOf } from '../../../../src/services/coordination/embedded/access.ts';
import { StoreCluster } from './store-cluster.ts';
import { FULL } from './quota-fixtures.ts';

test('leases have a separate quota, and revoking a lease frees capacity', async () => {
  const cluster = await StoreCluster.start(1, () => ({ maxBytes: 1000 }));
  const access = accessOf(cluster.members.get(cluster.leader!)!);
  const granted = await cluster.settled(Promise.all(Array.from({ length: 1000 }, () => access.grant(600_000))));
  await cluster.settled(Promise.all(Array.from({ length: 1000 }, () => access.grant(600_000))));
  await cluster.settled(Promise.all(Array.from({ length: 621 }, () => access.grant(600_000))));
  await expect(cluster.settled(access.grant(600_000))).rejects.toMatchObject(FULL);
  await cluster.settled(access.revoke(granted[0]!));
  await cluster.settled(access.grant(600_000));
});
