import { checkFewKeys, checkOptions } from '../../base/core/options.js';
import { systemRandom } from '../../base/core/system.js';
import type { Lease, NodesLike } from './balancer.js';
import { checkFunction, draw } from './checks.js';
import { loadOf, Members, placeBehind, PlacedMember } from './members.js';

/** Options of {@link LeastOutstanding}. */
export interface LeastOutstandingOptions {
  /**
   * Returns a random number in [0, 1). It chooses the server to start with.
   *
   * @defaultValue `Math.random`, so that clients do not all begin with the same server
   */
  readonly random?: () => number;
}

/**
 * Picks the server with the fewest open requests from this client, relative to its weight. Idle servers come first.
 * Tied servers take turns, starting with a random one.
 *
 * Use it when several clients call the servers directly and requests vary in duration: requests pile up on a slow
 * server, which then gets fewer. Idle servers get equal shares, whatever their weight. A server that fails quickly
 * attracts requests, so add `OutlierEjection`.
 *
 * O(log servers); O(servers) for the first pick after a change.
 */
export class LeastOutstanding extends Members<PlacedMember> {
  readonly #random: () => number;
  #last = -1;
  /** The index at which the next scan starts. */
  #next = 0;
  #places: readonly PlacedMember[] = [];
  /** A tree of minimums: entry i is the smaller of entries 2i and 2i + 1. The second half holds the servers' loads. */
  #least = new Float64Array(0);

  /** @throws InvalidOptionError */
  constructor(nodes: NodesLike = [], options: LeastOutstandingOptions = {}) {
    super();
    checkFewKeys('LeastOutstanding', options, 'random');
    this.#random = checkFunction('random', checkOptions('options', options).random ?? systemRandom);
    this.addAll(nodes);
  }

  pick(): Lease {
    const active = this.active();
    const place = this.#find();
    const member = active[place]!;
    this.#next = place + 1 === active.length ? 0 : place + 1;
    this.#last = member.order;
    return member.lease();
  }

  /** @internal */
  protected member(node: string, order: number): PlacedMember {
    return new PlacedMember(node, order, this);
  }

  /** @internal */
  protected override changed(active: readonly PlacedMember[]): void {
    const { length } = active;
    this.#next = this.#last === -1 ? Math.floor(draw(this.#random) * length) : placeBehind(active, this.#last);
    this.#places = active;
    let half = 1;
    while (half < length) half *= 2;
    const least = (this.#least = new Float64Array(2 * half).fill(Infinity));
    active.forEach((member, place) => {
      member.place = place;
      least[half + place] = loadOf(member);
    });
    for (let i = half - 1; i > 0; i--) least[i] = Math.min(least[2 * i]!, least[2 * i + 1]!);
  }

  /** The index of the first server with the least load, scanning from `#next` and wrapping around. */
  #find(): number {
    const least = this.#least;
    const half = least.length >> 1;
    let i = half + this.#next;
    while (least[i] !== least[1]) {
      while (i % 2 === 1) i >>= 1; // climb out of exhausted subtrees; past the last leaf, this wraps to the root
      i++;
    }
    while (i < half) {
      i *= 2;
      if (least[i] !== least[1]) i++;
    }
    return i - half;
  }

  /** @internal */
  loadChanged(member: PlacedMember): void {
    if (this.#places[member.place] !== member) return; // the server is removed or unavailable
    const least = this.#least;
    let i = (least.length >> 1) + member.place;
    least[i] = loadOf(member);
    for (i >>= 1; i > 0; i >>= 1) {
      const minimum = Math.min(least[2 * i]!, least[2 * i + 1]!);
      if (least[i] === minimum) return;
      least[i] = minimum;
    }
  }
}
