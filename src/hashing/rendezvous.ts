import type { NodesLike } from './consistent-hash.ts';
import { hashKey32, checkHash, type KeyHash } from './key.ts';
import { LaidOut, type Layout } from './layout-hash.ts';
import { mix32 } from './mix.ts';

/** Options of {@link RendezvousHash}. */
export interface RendezvousHashOptions {
  /** Hashes keys. Also hashes node names, with the seeds 0 and 1. @defaultValue `hashKey32` */
  readonly hash?: KeyHash;
}

/**
 * Rendezvous hashing, or highest random weight (Thaler & Ravishankar 1998; weights by Schindelhauer & Schomaker 2005):
 * each node has a score for each key, and the highest wins.
 *
 * Use it for few nodes. It supports any weights and keeps an exact order of preference: when a node is removed, each of
 * its keys moves to the key's next choice, and no other keys move. The most loaded node has 1 % more keys than the
 * average with ten equal nodes, and 3 % more with a hundred. For more than a few hundred nodes, use `Maglev` or
 * `HashRing`.
 *
 * A lookup takes O(nodes), about 3 ns per node. Uses 16 bytes per node.
 *
 * A change of nodes takes O(nodes log nodes).
 *
 * @throws InvalidOptionError
 */
export class RendezvousHash extends LaidOut {
  readonly #nodeHash: KeyHash;

  constructor(nodes: NodesLike = [], options: RendezvousHashOptions = {}) {
    const { hash = hashKey32 } = options;
    super(hash);
    this.#nodeHash = hash;
    this.addAll(nodes);
  }

  /**
   * Precomputes the hashes of the node names for lookups. The base class `LaidOut` calls this after the nodes
   * change.
   *
   * @internal
   */
  protected layOut(names: readonly string[], weights: readonly number[]): Layout {
    const hashes = Uint32Array.from(names, (name) => checkHash(this.#nodeHash(name, 0)));
    // A second hash separates nodes whose first hashes collide. Otherwise one of them would get no keys.
    const offsets = Uint32Array.from(names, (name) => checkHash(this.#nodeHash(name, 1)));
    const hasEqualWeights = weights.every((weight) => weight === weights[0]);
    return hasEqualWeights
      ? new UnweightedLayout(hashes, offsets)
      : new WeightedLayout(hashes, offsets, Float64Array.from(weights));
  }
}

/** The layout for equal weights, in which the raw hash serves as the score. */
class UnweightedLayout implements Layout {
  readonly #hashes: Uint32Array;
  readonly #offsets: Uint32Array;

  constructor(hashes: Uint32Array, offsets: Uint32Array) {
    this.#hashes = hashes;
    this.#offsets = offsets;
  }

  first(hash: number): number {
    const hashes = this.#hashes;
    const offsets = this.#offsets;
    let best = 0;
    let maxScore = 0; // not -1, so that all values stay unsigned integers, which compare faster than doubles
    for (let node = 0; node < hashes.length; node++) {
      const bits = mix32((hash ^ hashes[node]!) + offsets[node]!);
      if (bits <= maxScore) continue;
      best = node;
      maxScore = bits;
    }
    return best;
  }

  preferred(hash: number, wanted: number): Iterable<number> {
    const costs = this.#hashes.map((nodeHash, node) => 2 ** 32 - 1 - mix32((hash ^ nodeHash) + this.#offsets[node]!));
    return rankByCost(costs, wanted);
  }
}

/**
 * Weighted rendezvous hashing. A node's score is -w / ln u, where w is its weight and u is the hash of key and node,
 * scaled to (0, 1). Picking the highest score is the same as picking the lowest cost, -ln u / w.
 */
class WeightedLayout implements Layout {
  readonly #hashes: Uint32Array;
  readonly #offsets: Uint32Array;
  readonly #weights: Float64Array;

  constructor(hashes: Uint32Array, offsets: Uint32Array, weights: Float64Array) {
    this.#hashes = hashes;
    this.#offsets = offsets;
    this.#weights = weights;
  }

  first(hash: number): number {
    let best = 0;
    let minCost = Infinity;
    for (let node = 0; node < this.#hashes.length; node++) {
      const bits = mix32((hash ^ this.#hashes[node]!) + this.#offsets[node]!);
      const weight = this.#weights[node]!;
      // Skip the slow logarithm if a cheap lower bound already rules this node out: 1 - u <= -ln u, even after
      // rounding. Only about ln n of n nodes get past this test.
      if ((1 - toUnitInterval(bits)) / weight >= minCost) continue;
      const cost = minusLog(bits) / weight;
      if (cost >= minCost) continue;
      best = node;
      minCost = cost;
    }
    return best;
  }

  preferred(hash: number, wanted: number): Iterable<number> {
    const costs = Float64Array.from(
      this.#hashes,
      (nodeHash, node) => minusLog(mix32((hash ^ nodeHash) + this.#offsets[node]!)) / this.#weights[node]!,
    );
    return rankByCost(costs, wanted);
  }
}

/** The indexes of the `wanted` lowest costs. Ties, including infinite costs, go to the lower index. */
function rankByCost(costs: Float64Array | Uint32Array, wanted: number): number[] {
  const compare = (a: number, b: number): number => (costs[a]! < costs[b]! ? -1 : costs[a]! > costs[b]! ? 1 : a - b);
  return Array.from(costs, (_, node) => node)
    .sort(compare)
    .slice(0, wanted);
}

/** Maps 32 random bits to the midpoint of their interval in (0, 1), without rounding. */
export function toUnitInterval(bits: number): number {
  return (bits + 0.5) / 2 ** 32;
}

/**
 * Computes -ln of {@link toUnitInterval}, to 15 digits. `Math.log` may differ in its last bit between engines, so two
 * processes could place a key differently. This function uses only operations that IEEE 754 specifies exactly.
 *
 * It is strictly decreasing in `bits`, since adjacent results differ by more than 10^-10 of their value. It is never
 * below `1 - toUnitInterval(bits)`, since ln x <= x - 1. Both margins far exceed the rounding error, and tests check
 * them where they are smallest.
 */
export function minusLog(bits: number): number {
  // Split u exactly into fraction / 2^exponent. The fraction starts in [1/2, 1), and is moved to [0.707, 1.414) to
  // avoid cancellation near u = 1.
  let exponent = Math.clz32(bits);
  let fraction = bits === 0 ? 0.5 : (((bits << exponent) >>> 0) + ((1 << exponent) >>> 0) / 2) / 2 ** 32;
  if (fraction < Math.SQRT1_2) {
    fraction *= 2;
    exponent++;
  }
  // Use the series for ln(fraction) = 2 artanh(s). Since |s| < 0.172, the first omitted term is below 10^-16.
  const s = (fraction - 1) / (fraction + 1);
  const z = s * s;
  const tail = z * (1 / 11 + z * (1 / 13 + z * (1 / 15 + z * (1 / 17 + z * (1 / 19)))));
  const series = 1 + z * (1 / 3 + z * (1 / 5 + z * (1 / 7 + z * (1 / 9 + tail))));
  return exponent * Math.LN2 - 2 * s * series;
}
