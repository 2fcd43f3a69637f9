import type { Balancer, Lease, PickView } from '../balancer.ts';
import type { Group } from './group.ts';
import { Grouped, isLease } from './grouped.ts';

/**
 * A balancer that groups servers by priority, and prefers the lowest number. It uses a level only if all preferred
 * levels have no usable server, as SRV records require (RFC 2782).
 */
export class ByPriority<Context> extends Grouped<number, Context> {
  /** The priority of each server; 0 if it is missing. A change applies when the server is added again. */
  priorities: ReadonlyMap<string, number> = new Map();
  #levels: Group<number, Context>[] | undefined;

  constructor(createBalancer: () => Balancer<Context>) {
    super(createBalancer, true);
  }

  /** Whether there is a standby. */
  get ranksGroups(): boolean {
    return this.groups.drop(1).some(() => true);
  }

  pick(context: Context, view?: PickView): Lease {
    this.#levels ??= [...this.groups].sort((a, b) => a.key - b.key);
    const found = this.attempt(this.#levels[0], context, view);
    return isLease(found) ? found : this.pickFromFirst(this.#levels, context, view);
  }

  protected keyOf(node: string): number {
    return this.priorities.get(node) ?? 0;
  }

  /** Discards the cached order of the levels after a group has changed. */
  protected changed(): void {
    this.#levels = undefined;
  }
}
