import { checkSync } from '../core/callback-results.ts';
import { InvalidOptionError } from '../core/errors.ts';
import { checkNumber } from '../core/options.ts';
import { checkNodes, sortedNames, type ConsistentHash, type Nodes, type NodesLike } from './consistent-hash.ts';
import type { Key, KeyLike } from './key.ts';
import { HashRing } from './ring.ts';

/** One unit of load on a node. It counts until you call `done`. */
export interface Lease {
  /** The node that was chosen for the key. */
  readonly node: string;
  /** Releases the lease. Further calls do nothing. */
  readonly done: () => void;
}

/** Options of {@link BoundedLoads}. */
export interface BoundedLoadsOptions {
  /**
   * How far the load of a node may exceed its fair share: 0.25 allows 25 % more. Lower values spread load more evenly,
   * but move more keys to other nodes.
   *
   * @defaultValue 0.25
   */
  readonly epsilon?: number;
  /**
   * Creates the consistent hash that places keys.
   *
   * @defaultValue `(nodes) => new HashRing(nodes)`
   */
  readonly placement?: (nodes: Nodes) => ConsistentHash;
}

interface Member {
  weight: number;
  load: number;
}

/**
 * Consistent hashing with bounded loads (Mirrokni, Thorup & Zadimoghaddam 2018), for workloads with hot keys. A key
 * goes to the first node in its order of preference that has spare capacity. No node holds more than 1 + `epsilon`
 * times its share of the open leases.
 *
 * Two processes may place a hot key on different nodes, so do not use it for data that only one node has. You must call
 * `done` on each lease.
 *
 * Costs one lookup, or more while nodes are full.
 */
export class BoundedLoads {
  readonly #epsilon: number;
  readonly #placement: ConsistentHash;
  /** The weight and load of each node. Not a `#private` field, so that `console.log` shows it. @internal */
  private readonly membersByNode = new Map<string, Member>();
  #totalLoad = 0;
  /** The cached sum of all weights; null after nodes or weights change. */
  #totalWeight: number | null = null;

  /** @throws InvalidOptionError */
  constructor(nodes: NodesLike = [], options: BoundedLoadsOptions = {}) {
    const { epsilon = 0.25, placement = (initial: Nodes) => new HashRing(initial) } = options;
    this.#epsilon = checkNumber('epsilon', epsilon, { min: 0, max: 1000, integer: false });
    const list = checkNodes(nodes);
    this.#placement = checkSync('placement', placement(list));
    for (const [node, weight] of list) this.membersByNode.set(node, { weight, load: 0 });
    if (this.#placement?.nodes?.join() === sortedNames(this.membersByNode.keys()).join()) return;
    const allowed = 'a function that returns a ConsistentHash with the given nodes';
    throw new InvalidOptionError('placement', placement, allowed);
  }

  /** The nodes, in ascending order. */
  get nodes(): readonly string[] {
    return this.#placement.nodes;
  }

  /** The current number of open leases on each node, sorted by node name. */
  get loads(): ReadonlyMap<string, number> {
    return new Map(sortedNames(this.membersByNode.keys()).map((node) => [node, this.membersByNode.get(node)!.load]));
  }

  /** Adds a node, or changes its weight. An existing node keeps its load. @throws InvalidOptionError */
  add(node: string, weight = 1): void {
    this.#placement.add(node, weight);
    const member = this.membersByNode.get(node);
    // Open leases refer to the member object, so it is changed in place.
    if (member === undefined) this.membersByNode.set(node, { weight, load: 0 });
    else member.weight = weight;
    this.#totalWeight = null;
  }

  /** Removes a node and forgets its load. Returns whether it was there. */
  remove(node: string): boolean {
    if (!this.#placement.remove(node)) return false;
    this.#totalLoad -= this.membersByNode.get(node)!.load;
    this.membersByNode.delete(node);
    this.#totalWeight = null;
    return true;
  }

  /** The node that {@link BoundedLoads.acquire} would choose; undefined if no node has a weight above 0. */
  peek(key: KeyLike): string | undefined {
    const first = this.#placement.get(key as Key);
    if (first === undefined || this.#hasCapacity(first)) return first;
    // Fetch the key's preference list in doubling lengths. Each list starts with the previous one, so only the new
    // nodes need checking.
    for (let seen = 1, count = 2; ; seen = count, count *= 2) {
      const preferred = this.#placement.getN(key as Key, count);
      const found = preferred.slice(seen).find((node) => this.#hasCapacity(node));
      if (found !== undefined) return found;
      // All nodes in the preference list are full, so overload the first. This happens if the spare capacity is on
      // nodes that a custom placement never picks.
      if (preferred.length < count) return first;
    }
  }

  /**
   * Takes a lease on the key's most preferred node that has spare capacity. Returns undefined if no node has a weight
   * above 0.
   */
  acquire(key: KeyLike): Lease | undefined {
    const node = this.peek(key);
    if (node === undefined) return undefined;
    const member = this.membersByNode.get(node)!;
    member.load++;
    this.#totalLoad++;
    let isReleased = false;
    const done = (): void => {
      if (isReleased) return;
      isReleased = true;
      // If the node was removed since this lease began, its load has already been subtracted. A re-added node has a new
      // member object.
      if (this.membersByNode.get(node) !== member) return;
      member.load--;
      this.#totalLoad--;
    };
    return { node, done };
  }

  #hasCapacity(node: string): boolean {
    const { weight, load } = this.membersByNode.get(node)!;
    this.#totalWeight ??= this.#sumWeights();
    return load < Math.ceil((1 + this.#epsilon) * (this.#totalLoad + 1) * (weight / this.#totalWeight));
  }

  /** Sums in order of name, so that rounding does not depend on the order of changes. */
  #sumWeights(): number {
    return sortedNames(this.membersByNode.keys()).reduce((sum, node) => sum + this.membersByNode.get(node)!.weight, 0);
  }
}
