import { expect, it } from 'vitest';
import { rebalance, ShardMap } from 'quorate/hashing/sharding';

it('rebalance is fair, zone-aware and minimal on a cluster too large for exhaustive search', () => {
  const nodes = Array.from({ length: 2052 }, (_, i) => `n${i}`);
  const zoneOf = (node: string): string => `${Number(node.slice(1)) % 2}`;
  const first = ShardMap.byHash(2052).move(
    nodes.flatMap((_, shard) => [0, 1].map((i) => ({ shard, from: null, to: nodes[(shard + i) % 2052]! }))),
  );
  const moves = rebalance(first, nodes.slice(2), { zoneOf });
  const held = new Map<string, number>();
  for (const shard of first.move(moves).shards) {
    expect(shard.nodes.map(zoneOf).sort()).toEqual(['0', '1']);
    for (const node of shard.nodes) held.set(node, (held.get(node) ?? 0) + 1);
  }
  expect([held.size, new Set(held.values()), moves.length]).toEqual([2050, new Set([2, 3]), 4]);
});
