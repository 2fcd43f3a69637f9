import type { Balancer, Lease } from '../balancer/balancer.ts';
import type { Group } from '../balancer/layers/group.ts';
import { Grouped, isLease } from '../balancer/layers/grouped.ts';

/**
 * A balancer that groups servers by priority, and prefers the lowest number. It uses a level only if all preferred
 * levels have no usable server, as SRV records require (RFC 2782).
 */
export class ByPriority<Context> extends Grouped<number, Context> {
  readonly #priorityOf: (node: string) => number;
  #levels: Group<number, Context>[] | undefined;

  constructor(createBalancer: () => Balancer<Context>, priorityOf: (node: string) => number) {
    super(createBalancer);
    this.#priorityOf = priorityOf;
  }

  pick(context: Context): Lease {
    this.#levels ??= [...this.groups].sort((a, b) => a.key - b.key);
    const found = this.attempt(this.#levels[0], context);
    return isLease(found) ? found : this.pickFromFirst(this.#levels, context);
  }

  protected keyOf(node: string): number {
    return this.#priorityOf(node);
  }

  /** Discards the cached order of the levels after a group has changed. */
  protected changed(): void {
    this.#levels = undefined;
  }
}
