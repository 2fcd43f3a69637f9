import { InvalidOptionError } from '../core/errors.ts';
import { checkNumber } from '../core/options.ts';
import type { ConsistentHash } from './consistent-hash.ts';
import type { Key, KeyLike } from './key.ts';

/**
 * A function that returns the zone of a node, or its zones from the widest to the narrowest, such as region, zone and
 * rack. It must give the same result in every process.
 */
export type ZoneOf = (node: string) => string | readonly string[];

/**
 * Picks nodes for a key in order of preference, but uses every zone once before it uses any zone twice. Use it for
 * replicas and quorums that must not fail together. The first node is the one that `hash.get` returns. With nested
 * zones, the rule applies at each level, as in Cassandra's NetworkTopologyStrategy.
 *
 * It takes O(nodes log nodes) per key. For millions of keys, use a `ShardMap` from `quorate/hashing/sharding` instead.
 *
 * @param count - how many nodes to pick
 * @throws InvalidOptionError
 */
export function spreadOverZones(hash: ConsistentHash, key: KeyLike, count: number, zoneOf: ZoneOf): string[] {
  checkNumber('count', count, { min: 0 });
  const nodes = hash.getN(key as Key, hash.nodes.length).map((name, position) => {
    const zone = zoneOf(name);
    if (typeof zone === 'string') return { name, position, path: [zone] };
    if (Array.isArray(zone)) return { name, position, path: zone as readonly string[] };
    throw new InvalidOptionError(`zoneOf(${JSON.stringify(name)})`, zone, 'the name of a zone, or an array of names');
  });
  return interleaveZones(nodes, 0)
    .slice(0, count)
    .map(({ name }) => name);
}

interface ZonedNode {
  readonly name: string;
  /** The node's index in the key's order of preference. */
  readonly position: number;
  readonly path: readonly string[];
}

/**
 * Interleaves the zones at this depth: the first node of each zone in order of preference, then the second of each, and
 * so on.
 */
function interleaveZones(nodes: readonly ZonedNode[], depth: number): ZonedNode[] {
  const zones = Map.groupBy(nodes, ({ path }) => path[depth]);
  if (zones.size === 1 && nodes.every(({ path }) => path.length <= depth)) return [...nodes];
  const ranked = Array.from(zones.values(), (inZone) => interleaveZones(inZone, depth + 1)).flatMap((inZone) =>
    inZone.map((node, rank) => ({ node, rank })),
  );
  return ranked.sort((a, b) => a.rank - b.rank || a.node.position - b.node.position).map(({ node }) => node);
}
