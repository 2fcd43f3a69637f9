import type { ConsistentHash } from 'quorate/hashing';
import type { Algorithm } from './algorithms.ts';

/** The key distribution of one algorithm. Shares are fractions of all keys. */
export interface KeyDistribution {
  readonly name: string;
  /** Each node's share, sorted by node. */
  readonly shares: readonly number[];
  /** The highest and the lowest share, relative to the average. */
  readonly peak: number;
  readonly least: number;
  /** The share of keys that moved when one node was removed. It is at least that node's share. */
  readonly moved: number;
  /** The share of keys that moved although their node was not removed. */
  readonly extra: number;
}

/** Assigns all keys, removes the middle node, and assigns them again. */
export function measure(algorithm: Algorithm, nodes: readonly string[], keys: readonly string[]): KeyDistribution {
  const hash = algorithm.make(nodes);
  const before = assignKeys(hash, keys);
  const counts = new Map(hash.nodes.map((node) => [node, 0]));
  for (const node of before) counts.set(node, counts.get(node)! + 1);
  const shares = Array.from(counts.values(), (count) => count / keys.length);
  const removed = hash.nodes[nodes.length >> 1]!;
  hash.remove(removed);
  const after = assignKeys(hash, keys);
  const moved = before.filter((node, i) => node !== after[i]);
  return {
    name: algorithm.name,
    shares,
    peak: Math.max(...shares) * nodes.length,
    least: Math.min(...shares) * nodes.length,
    moved: moved.length / keys.length,
    extra: moved.filter((node) => node !== removed).length / keys.length,
  };
}

function assignKeys(hash: ConsistentHash, keys: readonly string[]): string[] {
  return keys.map((key) => hash.get(key)!);
}
