import { checkNumber } from '../core/options.ts';
import { checkEqualWeight, type NodesLike } from './consistent-hash.ts';
import { hashKey32, checkHash, type KeyHash } from './key.ts';
import { LaidOut, type Layout } from './layout-hash.ts';
import { derive32 } from './mix.ts';
import { PointCache, type Points } from './points.ts';

/** Options of {@link MultiProbe}. */
export interface MultiProbeOptions {
  /**
   * How many positions on the ring are probed for each key.
   *
   * @defaultValue 21, as in the paper. The most loaded node then has 5 % more keys than the average if there are many
   * nodes, and about 20 % more with ten or a hundred nodes
   */
  readonly probes?: number;
  /** The hash function for keys and node names. @defaultValue `hashKey32` */
  readonly hash?: KeyHash;
}

/**
 * Multi-probe consistent hashing (Appleton & O'Reilly 2015): a ring that needs little memory. Each node has one
 * position on the ring, and each key is looked up at several positions. Only the keys of an added or removed node move.
 * All weights must be 1.
 *
 * Use it for many nodes when memory matters. With few nodes, one of them may get almost no keys; `HashRing` is faster
 * and more even.
 *
 * A lookup takes O(probes). Uses 10 bytes per node.
 *
 * A change of nodes takes O(nodes log nodes).
 *
 * @throws InvalidOptionError
 */
export class MultiProbe extends LaidOut {
  readonly #probes: number;
  readonly #nodeHash: KeyHash;
  readonly #pointCache = new PointCache();

  constructor(nodes: NodesLike = [], options: MultiProbeOptions = {}) {
    const { probes = 21, hash = hashKey32 } = options;
    super(hash);
    this.#nodeHash = hash;
    this.#probes = checkNumber('probes', probes, { min: 1, max: 1024 });
    this.addAll(nodes);
  }

  /** Validates a node before it is added: rejects weights other than 1. @internal */
  protected override admit(node: string, weight: number): void {
    checkEqualWeight(node, weight, 'MultiProbe');
  }

  /**
   * Builds the lookup structure: a ring with one point per node. The base class `LaidOut` calls this after the nodes
   * change.
   *
   * @internal
   */
  protected layOut(names: readonly string[], weights: readonly number[]): Layout {
    const points = this.#pointCache.update(names, weights, (nodes, _, list) =>
      nodes.forEach((name, node) => list.add(checkHash(this.#nodeHash(name)), node)),
    );
    return new ProbeLayout(points, this.#probes);
  }
}

class ProbeLayout implements Layout {
  readonly #points: Points;
  readonly #probes: number;

  constructor(points: Points, probes: number) {
    this.#points = points;
    this.#probes = probes;
  }

  first(hash: number): number {
    let best = 0;
    let minDistance = Infinity;
    for (let probe = 0; probe < this.#probes; probe++) {
      const position = derive32(hash, probe);
      const point = this.#points.next(position);
      const distance = this.#points.distance(position, point);
      if (distance > minDistance) continue;
      const node = this.#points.node(point);
      if (distance === minDistance && node > best) continue;
      best = node;
      minDistance = distance;
    }
    return best;
  }

  /** Ranks nodes by their distance from the nearest probe. The closest node is the one that `first` returns. */
  preferred(hash: number, wanted: number): Iterable<number> {
    const nearest = new Float64Array(this.#points.length).fill(Infinity);
    for (let probe = 0; probe < this.#probes; probe++) {
      const position = derive32(hash, probe);
      for (let point = 0; point < nearest.length; point++) {
        const node = this.#points.node(point);
        nearest[node] = Math.min(nearest[node]!, this.#points.distance(position, point));
      }
    }
    const nodes = Array.from(nearest, (_, node) => node);
    return nodes.sort((a, b) => nearest[a]! - nearest[b]! || a - b).slice(0, wanted);
  }
}
