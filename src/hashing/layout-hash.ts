import { checkNumber } from '../core/options.ts';
import { checkNode, checkNodes, sortedNames, type ConsistentHash, type NodesLike } from './consistent-hash.ts';
import type { KeyHash, KeyLike } from './key.ts';
import { lookupHash, type LookupHash } from './lookup-hash.ts';

/**
 * A precomputed lookup structure, such as a ring or a table, that maps key hashes to nodes. A node is identified by its
 * index in the sorted, non-empty list of names.
 */
export interface Layout {
  /** The index of the node that owns a hash. */
  first(hash: number): number;
  /**
   * The indexes of `wanted` distinct nodes in order of preference, starting with `first`. `wanted` never exceeds the
   * node count.
   */
  preferred(hash: number, wanted: number): Iterable<number>;
}

const EMPTY: Layout = { first: () => 0, preferred: () => [] };

/**
 * The base class of consistent hashes that precompute a {@link Layout} from the names and weights of their nodes. The
 * layout is rebuilt at the first lookup after a change, so consecutive changes share one rebuild. Nodes of weight 0 are
 * left out.
 *
 * A subclass implements `layOut`. To enforce a size limit, it overrides the validation hook `admit`, and calls
 * `usedCapacityWith` for the size after the change; `capacityCost` gives the size of one node.
 */
export abstract class LaidOut implements ConsistentHash {
  /** The weight of each node. Not a `#private` field, so that `console.log` shows it. @internal */
  protected readonly weightsByNode = new Map<string, number>();
  readonly #hash: LookupHash;
  /** The sorted names of the nodes in the layout. */
  #names: readonly string[] = [];
  #layout: Layout | null = null;
  /** How much of the algorithm's size limit (a number of nodes or virtual nodes) the current nodes use. */
  #usedCapacity = 0;

  constructor(hash: KeyHash) {
    this.#hash = lookupHash(hash);
  }

  /** Computes the layout. There is at least one node, the names are sorted, and all weights are positive. @internal */
  protected abstract layOut(names: readonly string[], weights: readonly number[]): Layout;

  /**
   * A validation hook: subclasses throw here if they cannot accept the node or its weight. Runs after `checkNode`,
   * before any change.
   *
   * @internal
   */
  protected admit(_node: string, _weight: number): void {}

  /**
   * A validation hook for algorithms in which a node's share depends on the other weights. It gets the weights as they
   * would be after the change, and the initial nodes only all together, so that their order does not matter.
   *
   * @internal
   */
  protected admitWeights?(weightsByNode: ReadonlyMap<string, number>): void;

  /** Adds the initial nodes. Call it after the options are set, because `admit` may need them. @internal */
  protected addAll(nodes: NodesLike): void {
    for (const [node, weight] of checkNodes(nodes)) {
      this.admit(node, weight);
      this.#setWeight(node, weight);
    }
    this.admitWeights?.(this.weightsByNode);
  }

  /**
   * Replaces all nodes in one step, as if the hash were constructed from them. So no list is refused for a state on the
   * way, and a refused list changes nothing.
   *
   * @internal
   */
  replaceAll(nodes: ReadonlyMap<string, number>): void {
    const before = new Map(this.weightsByNode);
    if (nodes.size === before.size && nodes.entries().every(([node, weight]) => before.get(node) === weight)) return;
    this.#clear();
    try {
      this.addAll(nodes);
    } catch (error) {
      this.#clear();
      for (const [node, weight] of before) this.#setWeight(node, weight);
      throw error;
    }
  }

  #clear(): void {
    this.weightsByNode.clear();
    this.#usedCapacity = 0;
    this.#layout = null;
  }

  get nodes(): readonly string[] {
    return sortedNames(this.weightsByNode.keys());
  }

  add(node: string, weight = 1): void {
    // Avoid a rebuild when service discovery resends an unchanged node.
    if (this.weightsByNode.get(node) === weight) return;
    checkNode([node, weight]);
    this.admit(node, weight);
    this.admitWeights?.(new Map(this.weightsByNode).set(node, weight));
    this.#setWeight(node, weight);
  }

  #setWeight(node: string, weight: number): void {
    this.#usedCapacity = this.usedCapacityWith(node, weight);
    this.weightsByNode.set(node, weight);
    this.#layout = null;
  }

  remove(node: string): boolean {
    this.#usedCapacity = this.usedCapacityWith(node, 0);
    if (!this.weightsByNode.delete(node)) return false;
    this.#layout = null;
    return true;
  }

  /**
   * Returns how many units of the algorithm's size limit a node of this weight uses. By default, one per node with a
   * positive weight; a ring can count virtual nodes instead.
   *
   * @internal
   */
  protected capacityCost(weight: number): number {
    return weight > 0 ? 1 : 0;
  }

  /**
   * Returns how much of the algorithm's size limit all nodes would use if `node` were set to `weight`. Changes nothing.
   *
   * @internal
   */
  protected usedCapacityWith(node: string, weight: number): number {
    return this.#usedCapacity - this.capacityCost(this.weightsByNode.get(node) ?? 0) + this.capacityCost(weight);
  }

  get(key: KeyLike): string | undefined {
    const layout = this.#layout ?? this.#rebuild();
    return this.#names[layout.first(this.#hash(key))];
  }

  getN(key: KeyLike, count: number): string[] {
    checkNumber('count', count, { min: 0 });
    const layout = this.#layout ?? this.#rebuild();
    const wanted = Math.min(count, this.#names.length);
    if (wanted === 0) return [];
    return Array.from(layout.preferred(this.#hash(key), wanted), (node) => this.#names[node]!);
  }

  #rebuild(): Layout {
    const names = this.nodes.filter((node) => this.weightsByNode.get(node)! > 0);
    const weights = names.map((node) => this.weightsByNode.get(node)!);
    this.#layout = names.length === 0 ? EMPTY : this.layOut(names, weights);
    this.#names = names;
    return this.#layout;
  }
}
