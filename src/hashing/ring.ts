/**
 * Hash rings. The base class `LaidOut` manages the node list. It calls `admit` to validate each new node, and
 * `layOut` to rebuild the ring after a change.
 */
import { InvalidOptionError } from '../core/errors.ts';
import { checkNumber } from '../core/options.ts';
import type { NodesLike } from './consistent-hash.ts';
import { hashSequence } from './hash-sequence.ts';
import { hashKey32, checkHash, type KeyHash } from './key.ts';
import { LaidOut, type Layout } from './layout-hash.ts';
import { PointCache, type PointList, type Points } from './points.ts';

/** The maximum number of points (virtual nodes). It limits a ring to half a gigabyte, or twice that during sorting. */
export const MAX_POINTS = 2 ** 26;

/**
 * The base class of rings: each node has virtual nodes (points) on a circle of hashes, and a key belongs to the node of
 * the next point (Karger et al. 1997). The points are computed at the first lookup after a change.
 *
 * @group Inner
 */
export abstract class Ring extends LaidOut {
  readonly #pointCache = new PointCache();
  #ringLayout: RingLayout | null = null;

  constructor(nodes: NodesLike, hash: KeyHash) {
    super(hash);
    this.addAll(nodes);
  }

  /** Adds the points of all nodes that have a weight, each with the index of its node in `nodes`. @internal */
  protected abstract addPoints(nodes: readonly string[], weights: readonly number[], points: PointList): void;

  /**
   * A subclass overrides this to enable caching of points. It returns one number per node, such as the node's point
   * count, which together with the node's name must determine its points. `addPoints` then receives these sizes instead
   * of weights, and only for nodes that are new or whose size changed.
   *
   * @internal
   */
  protected sizes(_weights: readonly number[]): readonly number[] | null {
    return null;
  }

  /** Whether points with equal hashes are deduplicated, in favour of the first node by name. @internal */
  protected countsEqualPointsOnce(): boolean {
    return false;
  }

  /** The number of virtual nodes on the ring. */
  get points(): number {
    return this.get('') === undefined ? 0 : this.#ringLayout!.count(); // the lookup builds the layout
  }

  /** @internal */
  protected layOut(nodes: readonly string[], weights: readonly number[]): Layout {
    const sizes = this.sizes(weights);
    const cache = sizes === null ? new PointCache() : this.#pointCache;
    const points = cache.update(nodes, sizes ?? weights, (...changed) => this.addPoints(...changed));
    return (this.#ringLayout = new RingLayout(points, this.countsEqualPointsOnce()));
  }
}

/** Looks up keys on the sorted points. */
class RingLayout implements Layout {
  readonly #points: Points;
  readonly #skipsDuplicates: boolean;

  constructor(points: Points, skipsDuplicates: boolean) {
    this.#points = points;
    this.#skipsDuplicates = skipsDuplicates;
  }

  first(hash: number): number {
    const points = this.#points;
    return points.length === 0 ? -1 : points.node(points.next(hash));
  }

  preferred(hash: number, wanted: number): Iterable<number> {
    const points = this.#points;
    const found = new Set<number>();
    for (let step = 0, at = points.next(hash); step < points.length && found.size < wanted; step++) {
      if (this.#isUsable(at)) found.add(points.node(at));
      at = (at + 1) % points.length;
    }
    return found;
  }

  count(): number {
    let count = 0;
    for (let at = 0; at < this.#points.length; at++) if (this.#isUsable(at)) count++;
    return count;
  }

  #isUsable(at: number): boolean {
    return !this.#skipsDuplicates || !this.#points.isRepeated(at);
  }
}

/** Options of {@link HashRing}. */
export interface HashRingOptions {
  /**
   * The number of virtual nodes for a node of weight 1.
   *
   * @defaultValue 160: the most loaded of ten nodes then has about 12 % more keys than the average. Four times as many
   *   virtual nodes halve that excess
   */
  readonly pointsPerNode?: number;
  /** The hash function for keys and for the positions of nodes on the ring. @defaultValue `hashKey32` */
  readonly hash?: KeyHash;
}

/** The most virtual nodes that weights above 1 may produce. The value is Envoy's maximum ring size. */
const MAX_WEIGHTED_POINTS = 2 ** 23;
/**
 * From this many virtual nodes per node, hashing them in one batch with `hashSequence` is faster than hashing each
 * separately.
 */
const MIN_SEQUENCE_POINTS = 1024;
/** The largest fraction by which rounding to whole virtual nodes may change a weight. */
const MAX_ROUNDING = 0.25;
/** With fewer virtual nodes than this, a node's share of the keys typically misses its weight by over a quarter. */
const FEW_POINTS = 16;

/**
 * A hash ring (Karger et al. 1997). **Start with this one.** When a node is added or removed, only its keys move.
 *
 * If the nodes' shares of the keys must differ by less than a few percent, use `Maglev` or `RendezvousHash`. To agree
 * with memcached clients, use `KetamaRing`.
 *
 * A node has `pointsPerNode` virtual nodes for each unit of weight, whatever the other weights are. So keep weights
 * near 1. The ring refuses a weight that is too small to be rounded to whole virtual nodes, initial weights that all
 * give fewer than 16, and weights above 1 that give more than 8,388,608 in total. `RendezvousHash` takes any weights.
 *
 * A lookup takes O(1), but the first one after a change takes O(virtual nodes). Uses 10 bytes per virtual node.
 *
 * @throws InvalidOptionError
 */
export class HashRing extends Ring {
  readonly #pointsPerNode: number;
  readonly #pointHash: KeyHash;

  /** @param nodes - a list of node names or `[name, weight]` pairs, or an object that maps names to weights */
  constructor(nodes: NodesLike = [], options: HashRingOptions = {}) {
    const { pointsPerNode = 160, hash = hashKey32 } = options;
    super([], hash);
    this.#pointHash = hash;
    this.#pointsPerNode = checkNumber('pointsPerNode', pointsPerNode, { min: 1, max: 65_536 });
    this.addAll(nodes);
    const heaviest = this.weightsByNode.values().reduce((a, b) => Math.max(a, b), 0);
    if (
      heaviest > 0 &&
      this.weightsByNode.size > 1 &&
      this.capacityCost(heaviest) < Math.min(FEW_POINTS, pointsPerNode)
    )
      throw new InvalidOptionError(
        'the largest weight',
        heaviest,
        'near 1, or keys spread unevenly; scale all weights up, which moves keys unless you lower pointsPerNode as much',
      );
  }

  /** The number of virtual nodes for a weight. @internal */
  protected override capacityCost(weight: number): number {
    return Math.round(weight * this.#pointsPerNode);
  }

  /** Throws if the ring cannot give this node the virtual nodes that its weight asks for. @internal */
  protected override admit(node: string, weight: number): void {
    const pointsPerNode = this.#pointsPerNode;
    const [exact, rounded] = [weight * pointsPerNode, this.capacityCost(weight)];
    if (Math.abs(rounded - exact) > MAX_ROUNDING * exact) {
      const allowed = `near a multiple of 1/${pointsPerNode}, one virtual node; round it, or use RendezvousHash for a new placement`;
      throw new InvalidOptionError(`weight of ${node}`, weight, allowed);
    }
    const count = this.weightsByNode.size + (this.weightsByNode.has(node) ? 0 : 1);
    const total = this.usedCapacityWith(node, weight);
    if (total > Math.max(MAX_WEIGHTED_POINTS, count * pointsPerNode)) {
      const allowed = `lower: the weights give over ${MAX_WEIGHTED_POINTS} virtual nodes; divide them by the mean of those above 0, or use RendezvousHash`;
      const error = new InvalidOptionError(`weight of ${node}`, weight, allowed);
      throw rounded > MAX_WEIGHTED_POINTS ? error : Object.assign(error, { isFull: true });
    }
    if (total <= MAX_POINTS) return;
    const allowed = `at most ${Math.floor(MAX_POINTS / count)} for ${count} nodes`;
    throw new InvalidOptionError('pointsPerNode', pointsPerNode, allowed);
  }

  /** Returns the number of virtual nodes for each node. @internal */
  protected override sizes(weights: readonly number[]): readonly number[] {
    return weights.map((weight) => this.capacityCost(weight));
  }

  /** @internal */
  protected addPoints(nodes: readonly string[], counts: readonly number[], points: PointList): void {
    nodes.forEach((node, index) => {
      const count = counts[index]!;
      if (count >= MIN_SEQUENCE_POINTS && this.#pointHash === hashKey32)
        points.addAll(hashSequence(`${node}#`, count), index);
      else for (let i = 0; i < count; i++) points.add(checkHash(this.#pointHash(`${node}#${i}`)), index);
    });
  }
}
