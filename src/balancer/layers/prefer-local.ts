import { InvalidOptionError } from '../../core/errors.ts';
import { checkNumber } from '../../core/options.ts';
import { systemRandom } from '../../core/system.ts';
import type { Lease, PickView } from '../balancer.ts';
import { drawRandom } from '../checks.ts';
import type { Group } from './group.ts';
import { Grouped, isLease, MAX_CHOICES, type GroupedOptions } from './grouped.ts';
import { checkOverprovisioning, maxWarmth } from './priority-loads.ts';

/** Options of {@link PreferLocal}. */
export interface PreferLocalOptions<Context = void> extends GroupedOptions<Context> {
  /** The zone of this client. */
  readonly zone: string;
  /** Returns the zone of a server. Called when the server is added. */
  readonly zoneOf: (node: string) => string;
  /**
   * A zone's capacity relative to its normal load, 1 or more. All requests stay in the zone while at least 1 /
   * `overprovisioning` of its servers are available.
   *
   * @defaultValue 1.4, as in Envoy
   */
  readonly overprovisioning?: number;
  /**
   * The fraction of all clients that is in this zone, from 0 to 1. Set it when zones have unequal numbers of clients,
   * so that none is overloaded.
   *
   * A zone with a quarter of the servers and half of the clients keeps half of its requests.
   *
   * @defaultValue none: each zone is assumed to have enough capacity for its own clients
   */
  readonly localShareOfClients?: number;
  /** Returns a random number in [0, 1). @defaultValue `Math.random` */
  readonly random?: () => number;
}

/**
 * Prefers servers of the client's own zone while enough of them are available. The remaining requests go to the other
 * zones, in proportion to the weight of their available servers. The fraction that stays in the zone is:
 *
 *     min(1, overprovisioning * available servers of the zone / its servers,
 *            weight available in the zone / weight available anywhere / localShareOfClients)
 *
 * With 4 local servers, the zone keeps all requests while 3 are available, 70 % with 2, and 35 % with 1.
 *
 * Avoid it for very small zones, where one failed server moves much of the load. If the chosen zone has no free server,
 * other zones are tried, unless the request has a hashed key or `waitWhenFull` is set.
 *
 * A pick takes one random number and O(zones), or O(servers) at the first pick after a change.
 */
export class PreferLocal<Context = void> extends Grouped<string, Context> {
  /** The class name as a literal, because minifiers rename classes. @internal */
  static override get name(): string {
    return 'PreferLocal';
  }

  readonly #zone: string;
  readonly #zoneOf: (node: string) => string;
  readonly #overprovisioning: number;
  readonly #localShareOfClients: number;
  readonly #random: () => number;
  #isStale = true;
  #localShare = 0;
  /** The other zones, each with the total weight of its available servers. */
  #otherZones = new Map<Group<string, Context>, number>();

  /** @throws InvalidOptionError, LayerOrderError */
  constructor(options: PreferLocalOptions<Context>) {
    const { make, zone, zoneOf, overprovisioning, localShareOfClients = 0, random = systemRandom } = options;
    super(make, options.waitWhenFull);
    if (typeof zone !== 'string') throw new InvalidOptionError('zone', zone, 'a name');
    this.#zone = zone;
    this.#zoneOf = zoneOf;
    this.#overprovisioning = checkOverprovisioning(overprovisioning);
    const range = { min: 0, max: 1, integer: false };
    this.#localShareOfClients = checkNumber('localShareOfClients', localShareOfClients, range);
    this.#random = random;
  }

  /** The fraction of requests that stays in the zone, from 0 to 1. */
  get localShare(): number {
    this.#refresh();
    return this.#localShare;
  }

  /**
   * Chooses a zone, and a server in it.
   *
   * @throws NoNodeError if no server is available; OverloadedError if the available servers are full
   */
  pick(context: Context, view?: PickView): Lease {
    this.#refresh();
    const share = this.#localShare;
    const random = share === 1 ? undefined : this.randomFor(context, this.#random);
    const drawn = drawRandom(random ?? this.#random);
    const zone =
      drawn < share ? this.group(this.#zone) : chooseByWeight(this.#otherZones, (drawn - share) / (1 - share));
    const found = this.attempt((share < 1 && this.keptGroup(view)) || zone, context, view);
    return isLease(found)
      ? found
      : this.pickFromFirst(this.#fallbackOrder(random ?? this.randomFor(context, this.#random)), context, view);
  }

  /** Groups servers by zone. @internal */
  protected keyOf(node: string): string {
    const zone = this.#zoneOf(node);
    if (typeof zone !== 'string') throw new InvalidOptionError(`zone of ${node}`, zone, 'a name');
    return zone;
  }

  /** Invalidates the cached zone weights after a zone's servers have changed. @internal */
  protected changed(): void {
    this.#isStale = true;
  }

  #refresh(): void {
    if (!this.#isStale) return;
    this.#isStale = false;
    this.#otherZones = new Map();
    const zones = [...this.groups];
    // Clients must agree on a key's zone, even if they learned of the zones in different orders.
    if (this.hasKeyedStrategy) zones.sort((a, b) => (a.key < b.key ? -1 : 1));
    for (const group of zones)
      if (group.key !== this.#zone && group.available > 0) this.#otherZones.set(group, group.availableWeight);
    this.#localShare = this.#localShareOf(this.group(this.#zone));
  }

  /**
   * The fraction of requests that the local zone can take. It is limited by how many of the zone's servers are
   * available, and by the zone's share of the total weight relative to its share of the clients.
   */
  #localShareOf(local: Group<string, Context> | undefined): number {
    if (local === undefined || local.available === 0) return 0;
    if (this.#otherZones.size === 0) return 1;
    const weight = local.availableWeight;
    let total = weight;
    for (const other of this.#otherZones.values()) total += other;
    const healthy = (this.#overprovisioning * local.ready) / maxWarmth(this.groups) / local.hosts;
    // Without `localShareOfClients`, the last term is Infinity and has no effect.
    return Math.min(1, healthy, weight / total / this.#localShareOfClients);
  }

  /** Yields the local zone, then a few zones drawn by weight, then the rest. */
  *#fallbackOrder(random: () => number): Generator<Group<string, Context> | undefined> {
    yield this.group(this.#zone);
    const remaining = new Map(this.#otherZones);
    for (let drawn = 0; drawn < MAX_CHOICES && remaining.size > 0; drawn++) {
      const zone = chooseByWeight(remaining, drawRandom(random))!;
      remaining.delete(zone);
      yield zone;
    }
    yield* remaining.keys();
  }
}

/** Chooses an item in proportion to its weight, given a random number in [0, 1). */
function chooseByWeight<T>(weights: ReadonlyMap<T, number>, fraction: number): T | undefined {
  let total = 0;
  for (const weight of weights.values()) total += weight;
  let at = fraction * total;
  let last: T | undefined;
  for (const [item, weight] of weights) {
    last = item;
    at -= weight;
    if (at < 0) return item;
  }
  return last; // reached only through rounding errors, or if there are no items
}
