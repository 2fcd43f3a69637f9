import { InvalidOptionError } from '../core/errors.ts';
import { checkList, checkNumber } from '../core/options.ts';
import { isWeights, type NodesLike } from '../core/weighted-nodes.ts';
import type { Key } from './key.ts';

export type { Nodes, NodesLike } from '../core/weighted-nodes.ts';

/**
 * Places keys on nodes so that few keys move when nodes come and go. Every process with the same nodes and weights
 * places a key on the same node. `AnchorHash` and `MementoHash` also need the same order of changes.
 */
export interface ConsistentHash {
  /** The nodes, sorted by name. */
  readonly nodes: readonly string[];
  /**
   * Adds a node, or changes its weight.
   *
   * @param weight - the node's share of the keys, relative to other nodes. Default: 1
   * @throws InvalidOptionError for an empty name, or a weight that this algorithm does not support
   */
  add(node: string, weight?: number): void;
  /** Removes a node. Returns whether it was there. */
  remove(node: string): boolean;
  /** Returns the node that owns a key; undefined when there are no nodes. */
  get(key: Key): string | undefined;
  /**
   * Returns `count` distinct nodes for a key in order of preference, starting with the node that `get` returns. Returns
   * fewer if there are not enough nodes.
   *
   * For replicas, use `HashRing`, `RendezvousHash` or `MultiProbe`. With `Maglev`, `JumpHash`, `MementoHash` and
   * `AnchorHash`, one change of nodes can replace several nodes of a key.
   */
  getN(key: Key, count: number): string[];
}

/** A node with its weight. */
export type WeightedNode = readonly [node: string, weight: number];

/** Checks a node, and returns its name and weight. @throws InvalidOptionError */
export function checkNode(node: string | WeightedNode): WeightedNode {
  const [name, weight]: readonly unknown[] = Array.isArray(node) ? node : [node, 1];
  if (typeof name !== 'string' || name === '')
    throw new InvalidOptionError('node', name, 'a name of at least one character, or a pair of a name and a weight');
  return [name, checkNumber(`weight of ${name}`, weight, { min: 0, integer: false })];
}

/** Checks nodes, and returns each with its weight. @throws InvalidOptionError */
export function checkNodes(nodes: NodesLike): WeightedNode[] {
  const list = isWeights(nodes) ? Object.entries(nodes) : nodes;
  return Array.from(checkList('nodes', list, 'names, or of pairs of a name and a weight'), checkNode);
}

/** Sorts by UTF-16 code unit, which does not depend on the locale. */
export function sortedNames(names: Iterable<string>): string[] {
  return [...names].sort();
}

/**
 * Validates a weight for an algorithm that does not support weights.
 *
 * @throws InvalidOptionError when the weight is not 1
 */
export function checkEqualWeight(node: string, weight: number, algorithm: string): void {
  if (weight === 1) return;
  const allowed = `1, since ${algorithm} has no weights; for weights use RendezvousHash, Maglev or HashRing`;
  throw new InvalidOptionError(`weight of ${node}`, weight, allowed);
}
