// Keys stay where they are: the placements of all algorithms, hot keys, zones, maps of shards and plans.
import assert from 'node:assert/strict';
import * as hashing from 'quorate/hashing';
import { ketamaRing, md5 } from 'quorate/hashing/node';
import * as sharding from 'quorate/hashing/sharding';
import { done, fails } from '../../../program-support/tools.js';

const nodes = ['cache-a', 'cache-b', ['cache-c', 2], 'cache-d'];
const equal = ['cache-a', 'cache-b', 'cache-c', 'cache-d'];
const keys = ['user:1', 'user:2', 'user:3', 'user:42', 'schlüssel', '日本', Uint8Array.of(1, 2, 3), ''];

// Old and new versions place keys side by side, so none of these may ever change: for each key its two nodes.
const placements = {
  HashRing: [new hashing.HashRing(nodes), 'bd ca bc cd bd ca ad cd'],
  Maglev: [new hashing.Maglev(nodes), 'da da da ba cb cd ba ab'],
  RendezvousHash: [new hashing.RendezvousHash(nodes), 'cd bc ac cd bc ba db bd'],
  MultiProbe: [new hashing.MultiProbe(equal), 'cd da ab db ac ac da ba'],
  NginxRing: [new hashing.NginxRing(nodes), 'cd ca dc cb da cd ca cd'],
  KetamaRing: [ketamaRing(nodes), 'cb dc da ca bd cb ab ac'],
  JumpHash: [new hashing.JumpHash(equal), 'ad ab ca cd ac ca cb dc'],
  MementoHash: [new hashing.MementoHash(equal), 'ad ab ca cd ac ca cb dc'],
  AnchorHash: [new hashing.AnchorHash(equal, { capacity: 10 }), 'bc ad da dc ca cb cd ab'],
};
for (const [name, [hash, expected]] of Object.entries(placements)) {
  const found = keys.map((key) =>
    hash
      .getN(key, 2)
      .map((node) => node.at(-1))
      .join(''),
  );
  assert.equal(found.join(' '), expected, name);
  assert.deepEqual(
    found,
    keys.map((key) => hash.get(key).at(-1) + hash.getN(key, 2)[1].at(-1)),
    name,
  );
}
assert.deepEqual(
  keys.map((key) => hashing.hashKey32(key)),
  [3416794175, 3894333430, 2212319606, 3349586805, 2725644029, 3302619458, 2161234436, 0],
);
assert.equal(hashing.hashKey32('user:1', 7), 272515669);
assert.equal(hashing.hashKey128('user:1'), '54f09e266816c56e649284f98cbc39a4');
assert.deepEqual([hashing.jump(42n, 1000), hashing.jump(42, 1000), md5(Uint8Array.of()).length], [571, 571, 16]);

// Only keys of a node that goes move, and options are taken by name.
const ring = new hashing.HashRing(nodes, { pointsPerNode: 100, hash: hashing.hashKey32 });
const before = Array.from({ length: 500 }, (_, i) => ring.get(`${i}`));
assert.equal(ring.remove('cache-b'), true);
assert.ok(before.every((node, i) => node === 'cache-b' || node === ring.get(`${i}`)));
ring.add('cache-b', 1);
assert.deepEqual(
  Array.from({ length: 500 }, (_, i) => ring.get(`${i}`)),
  before,
);
assert.deepEqual([...ring.nodes].sort(), equal);
assert.equal(new hashing.HashRing().get('x'), undefined);
assert.ok(
  new hashing.Maglev(nodes, { tableSize: 251 }).tableSize === 251 &&
    new hashing.MultiProbe(equal, { probes: 5 }).get('x'),
);
await fails(() => ring.add('cache-x', -1), 'invalid-option');
const bounded = new hashing.BoundedLoads(['a', 'b', 'c'], {
  epsilon: 0.25,
  placement: (all) => new hashing.HashRing(all),
});
const leases = Array.from({ length: 12 }, () => bounded.acquire('hot'));
assert.ok(new Set(leases.map(({ node }) => node)).size > 1 && Math.max(...bounded.loads.values()) <= 5);
leases.forEach((lease) => lease.done());
assert.equal(bounded.loads.get(leases[0].node), 0);
const homes = hashing.spreadOverZones(new hashing.HashRing(['eu-1', 'eu-2', 'us-1']), 'k', 2, (node) =>
  node.slice(0, 2),
);
assert.deepEqual(homes.map((node) => node.slice(0, 2)).sort(), ['eu', 'us']);

// Maps of shards, and how replicas move.
const { ShardMap, rebalance, Rebalancer } = sharding;
let map = ShardMap.byHash(16);
assert.deepEqual(
  keys.map((key) => map.locate(key).id),
  [3, 4, 9, 6, 9, 14, 8, 5],
);
map = map.move(...rebalance(map, ['a', 'b', 'c'], { replicas: 2, zoneOf: (node) => node }));
const plan = rebalance(map, ['a', 'b', 'c', 'd']);
assert.deepEqual([plan.length, Object.keys(plan[0]).sort()], [8, ['from', 'shard', 'to']]);
const walk = new Rebalancer(map, plan, { maxConcurrentMoves: 2, maxMovesPerNode: 1, maxAttempts: 3 });
while (!walk.done) {
  for (const step of walk.next()) {
    const next = walk.finished(step);
    assert.equal(next.epoch, map.epoch + 1);
    map = next;
  }
}
assert.equal(walk.status().finished, 8);
assert.deepEqual(map.nodes, ['a', 'b', 'c', 'd']);
assert.ok(map.shards.every(({ nodes: replicas, range }) => replicas.length === 2 && range === null));
const copy = ShardMap.from(JSON.parse(JSON.stringify(map)));
assert.ok(copy.hasSameShards(map) && sharding.newerMap(map, copy).epoch === map.epoch);
const late = await fails(() => sharding.checkEpoch(1, map.epoch), 'stale-epoch', 'failed');
assert.ok(late instanceof sharding.EpochMismatchError && late.theirs === 1 && late.ours === map.epoch);
await fails(() => sharding.checkEpoch(map.epoch + 1, map.epoch), 'unknown-epoch', 'failed');
const ranges = ShardMap.byRange(['h', 'p']).split(1, 'm');
assert.deepEqual([ranges.locate('n').range, ranges.locate('a').id], [{ start: 'm', end: 'p' }, 0]);
assert.equal(ranges.merge(1).shards.length, 3);
await fails(() => ShardMap.from({ epoch: 0 }), 'malformed');
done();
