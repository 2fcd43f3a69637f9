import { isObject } from './is-object.ts';
import { isPlain } from './is-plain.ts';

/** A list of nodes, each a name (weight 1) or a name with a weight: `['a', ['b', 2]]`. */
export type Nodes = Iterable<string | readonly [node: string, weight: number]>;

/**
 * The nodes that a hash or a balancer takes: {@link Nodes}, or an object of weights by name, such as `{ a: 1, b: 2 }`.
 */
export type NodesLike = Nodes | Readonly<Record<string, number>>;

/**
 * Whether nodes are given as an object of weights. A promise or an async iterable must not be mistaken for an empty
 * object.
 */
export function isWeights(nodes: unknown): nodes is Readonly<Record<string, number>> {
  if (!isObject(nodes)) return false;
  return isPlain(nodes) && !(Symbol.iterator in nodes || Symbol.asyncIterator in nodes);
}
