import { checkOptionKeysLite, checkOptions } from '../../base/core/options.ts';
import { systemRandom } from '../../base/core/system.ts';
import { candidatesOf, canPick } from './candidates.ts';
import type { Lease, NodesLike } from './balancer.ts';
import { checkFunction, drawRandom } from './checks.ts';
import { UncountedMembers, type Member } from './members.ts';

/** Options of {@link Random}. */
export interface RandomOptions {
  /** Returns a random number in [0, 1). @defaultValue `Math.random` */
  readonly random?: () => number;
}

/**
 * Picks a server uniformly at random. Ignores weights other than 0.
 *
 * Use it when many clients make few requests each. A single client with few servers gets a more even spread from
 * `RoundRobin` or `PowerOfTwoChoices`. O(1).
 */
export class Random extends UncountedMembers {
  /** The class name as a literal, because minifiers rename classes. @internal */
  static override get name(): string {
    return 'Random';
  }

  /** {@inheritDoc Balancer.weighting} */
  readonly weighting = 'ignored';
  readonly #random: () => number;

  /** @throws InvalidOptionError */
  constructor(nodes: NodesLike = [], options: RandomOptions = {}) {
    super();
    checkOptionKeysLite('Random', options, 'random');
    this.#random = checkFunction('random', checkOptions('options', options).random ?? systemRandom);
    this.addAll(nodes);
  }

  pick(): Lease {
    return this.#draw(this.active()).lease();
  }

  #draw(members: readonly Member[]): Member {
    const member = members[Math.floor(drawRandom(this.#random) * members.length)]!;
    return canPick(this, member) ? member : this.#draw(candidatesOf(this, members));
  }
}
