import type { Lease, Nodes } from './balancer.js';
import type { CountedMember } from './counted-member.js';
import { PowerOfTwoChoices } from './power-of-two-choices.js';

/** `PowerOfTwoChoices` that draws by weight only while weights differ: O(1) for equal weights, O(log servers) for others. */
export class TwoChoicesByWeight extends PowerOfTwoChoices {
  #areEqual = true;

  constructor(nodes: Nodes, random: () => number) {
    super(nodes, { random, drawByWeight: true });
  }

  override pick(): Lease {
    this.active(); // takes in changes
    return this.#areEqual ? this.choose().lease() : super.pick();
  }

  /** @internal */
  protected override changed(active: readonly CountedMember[]): void {
    this.#areEqual = active.every(({ weight }) => weight === active[0]!.weight);
    if (!this.#areEqual) super.changed(active);
  }
}
