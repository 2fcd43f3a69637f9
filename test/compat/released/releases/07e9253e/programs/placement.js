// `balancePrimaries`, `matchOrder`, `shuffle` and `waitWhenFull`.
import assert from 'node:assert/strict';
import { deterministicAperture, RoundRobin } from 'quorate/balancer';
import { ConnectionLimits, SessionTable } from 'quorate/balancer/layers';
import { planMoves, rebalance, ShardMap } from 'quorate/hashing/sharding';

const nodes = ['a1', 'a2', 'b1', 'b2', 'c1', 'c2'];
const empty = ShardMap.byHash(12);
const spread = empty.move(rebalance(empty, nodes, { replicas: 3, zoneOf: (node) => node[0], balancePrimaries: true }));
const primaries = Array.from({ length: 12 }, (_, shard) => spread.shard(shard).nodes[0]);
assert.deepEqual(primaries.sort(), [...nodes, ...nodes].sort());

const current = ShardMap.byHash(1).assign(0, ['a1', 'b1', 'c1']);
const target = current.assign(0, ['c2', 'a1', 'b1']);
const nodesAfter = (options) => current.move(planMoves(current, target, options)).shard(0).nodes;
assert.deepEqual(nodesAfter({ matchOrder: true }), ['c2', 'a1', 'b1']);
assert.deepEqual(nodesAfter(), ['a1', 'b1', 'c2']);

// Clients of all versions must compute the same subsets.
const fleet = ['a', 'b', 'c'].flatMap((zone) => Array.from({ length: 10 }, (_, number) => `${zone}${number}`));
const subset = deterministicAperture(fleet, { client: 1, clients: 5, minNodes: 6, shuffle: true });
assert.deepEqual(
  subset.map(([node]) => node),
  ['c1', 'c5', 'a1', 'a3', 'a5', 'b6'],
);

const limits = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1 });
const sessions = new SessionTable(limits, { key: (user) => user, waitWhenFull: true });
for (const node of ['a1', 'b1']) sessions.add(node);
const first = await sessions.acquire('ann');
assert.throws(() => sessions.pick('ann'), { code: 'overloaded' });
const second = sessions.acquire('ann');
first.done();
assert.equal((await second).node, first.node);
(await second).done();
