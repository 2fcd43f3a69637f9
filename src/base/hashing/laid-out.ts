import { checkNumber } from '../core/options.js';
import { checkNode, checkNodes, sortedNames, type ConsistentHash, type NodesLike } from './consistent-hash.js';
import type { KeyHash, KeyLike } from './key.js';
import { lookupHash, type LookupHash } from './lookup-hash.js';

/** Where keys belong, by their hash, among at least one node. Nodes are numbered in order of name. */
export interface Layout {
  /** The number of the node of a key. */
  first(hash: number): number;
  /** Different nodes in order of preference, beginning with `first`: as many as wanted, which is at most all. */
  preferred(hash: number, wanted: number): Iterable<number>;
}

const EMPTY: Layout = { first: () => 0, preferred: () => [] };

/**
 * The base class of algorithms whose placement depends only on names and weights. The layout is computed from the
 * sorted nodes at the first lookup after a change, so consecutive changes share one rebuild. Nodes of weight 0 are left
 * out.
 */
export abstract class LaidOut implements ConsistentHash {
  /** An ordinary property, so that `console.log` shows the nodes. @internal */
  private readonly weightsByNode = new Map<string, number>();
  readonly #hash: LookupHash;
  /** The sorted names of the nodes in the layout. */
  #names: readonly string[] = [];
  #layout: Layout | null = null;
  /** The {@link LaidOut.room} of all nodes. */
  #taken = 0;

  constructor(hash: KeyHash) {
    this.#hash = lookupHash(hash);
  }

  /** Computes the placement on nodes in order of name, at least one, all with weights above 0. @internal */
  protected abstract layOut(names: readonly string[], weights: readonly number[]): Layout;

  /** Throws if this algorithm cannot take the node. Runs after `checkNode`, before any change. @internal */
  protected admit(_node: string, _weight: number): void {}

  /** Adds the nodes that the constructor was given; after the options are set, which `admit` may need. @internal */
  protected addAll(nodes: NodesLike): void {
    for (const [node, weight] of checkNodes(nodes)) this.add(node, weight);
  }

  get nodes(): readonly string[] {
    return sortedNames(this.weightsByNode.keys());
  }

  add(node: string, weight = 1): void {
    if (this.weightsByNode.get(node) === weight) return; // lists of a discovery say the same again and again
    checkNode([node, weight]);
    this.admit(node, weight);
    this.#taken = this.takenWith(node, weight);
    this.weightsByNode.set(node, weight);
    this.#layout = null;
  }

  remove(node: string): boolean {
    this.#taken = this.takenWith(node, 0);
    if (!this.weightsByNode.delete(node)) return false;
    this.#layout = null;
    return true;
  }

  /** How much a node of this weight counts towards the algorithm's size limit. A whole number. @internal */
  protected room(weight: number): number {
    return weight > 0 ? 1 : 0;
  }

  /** The total `room` of all nodes if this node had this weight. @internal */
  protected takenWith(node: string, weight: number): number {
    return this.#taken - this.room(this.weightsByNode.get(node) ?? 0) + this.room(weight);
  }

  get(key: KeyLike): string | undefined {
    const layout = this.#layout ?? this.#laidOut();
    return this.#names[layout.first(this.#hash(key))];
  }

  getN(key: KeyLike, count: number): string[] {
    checkNumber('count', count, { min: 0 });
    const layout = this.#layout ?? this.#laidOut();
    const wanted = Math.min(count, this.#names.length);
    if (wanted === 0) return [];
    return Array.from(layout.preferred(this.#hash(key), wanted), (node) => this.#names[node]!);
  }

  #laidOut(): Layout {
    const names = this.nodes.filter((node) => this.weightsByNode.get(node)! > 0);
    const weights = names.map((node) => this.weightsByNode.get(node)!);
    this.#layout = names.length === 0 ? EMPTY : this.layOut(names, weights);
    this.#names = names;
    return this.#layout;
  }
}
