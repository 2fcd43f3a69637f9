import { expect, it } from 'vitest';
import { handleClusterRequest, type ClusterParts } from '../../../src/replication/state/cluster/service.ts';

/** A member of a cluster that `a` leads. Requests to `b` fail. */
function partsOf(id: string): ClusterParts {
  const capacity = [{ member: id, resource: 'disk', unit: 'bytes', remedy: '', used: 1, limit: 2 }];
  const status = () => ({ id, leader: 'a', members: [], addresses: {}, capacity });
  const ask = (to: string, request: never) =>
    to === 'b' ? Promise.reject(new Error('down')) : handleClusterRequest(partsOf(to), request, undefined);
  const peers = { others: ['b', 'c'], reachable: (ids: string[]) => ids, ask };
  return { node: { status }, status, peers } as unknown as ClusterParts;
}

it('the cluster status still reports the capacity of the other members if one follower does not respond', async () => {
  const status = await handleClusterRequest(partsOf('a'), { $cluster: 'status', withCapacity: true }, undefined);
  expect(status).toMatchObject({ capacity: [{ member: 'a' }, { member: 'c' }] });
});
