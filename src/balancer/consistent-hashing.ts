import { InvalidOptionError, OverloadedError } from '../core/errors.ts';
import { checkNumber } from '../core/options.ts';
import type { ConsistentHash, WeightedNode } from '../hashing/consistent-hash.ts';
import type { Key, KeyLike } from '../hashing/key.ts';
import { HashRing } from '../hashing/ring.ts';
import { NoNodeError, observeLease, type Balancer, type Lease, type NodesLike, type PickView } from './balancer.ts';
import { canPick } from './candidates.ts';
import { checkEmpty, checkNode, checkNodes } from './checks.ts';
import { serverFullError } from './layers/wait-keys.ts';
import { UncountedMembers, type UncountedMember } from './members.ts';
import { pickWithView } from './pick-view.ts';
import { FULL, setReasons, type ServerState } from './reasons.ts';
import { RoundRobin } from './round-robin.ts';

/** Options of {@link ConsistentHashing}. */
export interface ConsistentHashingOptions<Context> {
  /**
   * Returns the key of a request: a string, bytes or a number. `undefined`, `null` or `''` means that it has no key.
   * `uriKey`, `urlParameter`, `headerKey` and `cookieKey` make such functions; `clientAddress` finds the source
   * address.
   */
  readonly key: (context: Context) => KeyLike | null | undefined;
  /**
   * Creates the hashing algorithm that maps keys to servers.
   *
   * @defaultValue `(nodes) => new HashRing(nodes)`: its lookups are O(1), it takes weights near 1, and a change to one
   * server moves only keys to or from that server. For large weights, such as those of SRV records, use
   * `(nodes) => new RendezvousHash(nodes)`
   */
  readonly hash?: (nodes: readonly WeightedNode[]) => ConsistentHash;
  /**
   * The maximum number of concurrent requests per server. A key skips a server at this limit. To make the key wait
   * for its server instead, use `ConnectionLimits`.
   *
   * @defaultValue none
   */
  readonly maxInFlight?: number;
  /**
   * Bounds the loads: a key skips a server that would get more than 1 + `epsilon` times its share of the open requests.
   * 0.25 equals `hash-balance-factor 125` in HAProxy. Call `done` on every lease. A pick then takes O(servers).
   *
   * @defaultValue none: a popular key stays on one server
   */
  readonly epsilon?: number;
  /**
   * Picks the server for requests without a key. Pass an empty balancer; the servers are added to it for you.
   *
   * @defaultValue `RoundRobin`, as in nginx and HAProxy
   */
  readonly fallback?: Balancer<Context>;
}

/**
 * Picks the same server for the same key, using any consistent hash from `quorate/hashing`. Use it for caches and
 * sessions.
 *
 * While a key's server is down or has weight 0, the key goes to its next preferred server. Other keys do not move.
 * Under `ConnectionLimits`, a key waits for its full server, unless `epsilon` or `maxInFlight` lets keys overflow.
 *
 * By default it does not even out load: a popular key stays on one server, up to `maxInFlight`. To cap each server's share, set
 * `epsilon`.
 *
 * A pick costs one hash lookup, or more while servers are down.
 *
 * A key is a string, bytes or a number.
 *
 * @typeParam Context - the argument of `pick`, such as a request, from which `key` extracts the key
 */
export class ConsistentHashing<Context> extends UncountedMembers<Context> {
  /** The class name as a literal, because minifiers rename classes. @internal */
  static override get name(): string {
    return 'ConsistentHashing';
  }

  /** {@inheritDoc Balancer.weighting} */
  readonly weighting = 'placed';
  readonly #key: (context: Context) => KeyLike | null | undefined;
  readonly #hash: ConsistentHash;
  readonly #maxInFlight: number;
  readonly #epsilon: number | undefined;
  /** Whether keys may leave a busy server. Only then are requests counted. @internal */
  readonly overflows: boolean;
  /** The result of `#boundOf` for the pick in progress. */
  #bound = Infinity;
  readonly #fallback: Balancer<Context>;
  /** The weight of each server in the hash. It differs from the server's own weight only while that is 0. */
  readonly #hashWeights = new Map<string, number>();
  /** The weight in the hash of a server that is added with weight 0. A hash may refuse one far from the others. */
  #drainingWeight: number;

  /** @throws InvalidOptionError */
  constructor(nodes: NodesLike, options: ConsistentHashingOptions<Context>) {
    super();
    const { key, hash = (list) => new HashRing(list), maxInFlight, epsilon } = options;
    const { fallback = new RoundRobin() } = options;
    this.#key = key;
    this.#maxInFlight = maxInFlight === undefined ? Infinity : checkNumber('maxInFlight', maxInFlight, { min: 1 });
    this.#epsilon =
      epsilon === undefined ? epsilon : checkNumber('epsilon', epsilon, { min: 0, max: 1000, integer: false });
    this.overflows = maxInFlight !== undefined || epsilon !== undefined;
    this.#fallback = checkEmpty('fallback', fallback, 'an empty balancer; servers are added to it for you');
    const list = checkNodes(nodes);
    this.#drainingWeight = medianWeight(list.map(([, weight]) => weight));
    // Pass all nodes at once, since placement in some algorithms depends on insertion order.
    this.#hash = hash(list.map(([node, weight]) => [node, weight || this.#drainingWeight]));
    const allowed = 'a ConsistentHash with the given nodes, such as new HashRing(nodes)';
    const isHash = typeof (this.#hash as Partial<ConsistentHash> | undefined)?.add === 'function';
    if (isHash) for (const [node, weight] of list) this.add(node, weight);
    if (!isHash || this.#hash.nodes.length !== this.size)
      throw new InvalidOptionError('the result of hash()', this.#hash, allowed);
  }

  /** {@inheritDoc Balancer.add} */
  override add(node: string, weight = 1): void {
    checkNode(node, weight);
    const before = this.memberOf(node)?.weight;
    this.#fallback.add(node, weight);
    try {
      this.#setHashWeight(node, weight || (this.#hashWeights.get(node) ?? this.#drainingWeight));
    } catch (error) {
      if (before === undefined) this.#fallback.remove(node);
      else this.#fallback.add(node, before);
      throw error;
    }
    super.add(node, weight);
    this.#syncFallback(this.memberOf(node)!); // a re-added server may still be at `maxInFlight` from earlier requests
  }

  /** {@inheritDoc Balancer.remove} */
  override remove(node: string): boolean {
    this.#hash.remove(node);
    this.#hashWeights.delete(node);
    this.#fallback.remove(node);
    return super.remove(node);
  }

  /** {@inheritDoc Balancer.setAvailable} */
  override setAvailable(node: string, available: boolean, reasons?: number): void {
    super.setAvailable(node, available, reasons);
    const member = this.memberOf(node);
    if (member !== undefined) this.#syncFallback(member);
  }

  /**
   * Picks the key's most preferred server that can take a request. Without a key, the `fallback` picks.
   *
   * @throws NoNodeError if no server is available; OverloadedError if the key must wait for a full server, or all
   * available servers have `maxInFlight` requests
   */
  pick(context: Context, view?: PickView): Lease {
    const key = this.affinityKeyOf(context);
    const active = this.active();
    if (this.#epsilon !== undefined) this.#bound = this.#boundOf(active, this.#epsilon, view);
    const preferred = key.length === 0 ? undefined : this.#acceptingMember(this.#hash.get(key), view);
    return preferred === undefined ? this.#pickOther(context, key, active, view) : this.#trackLease(preferred);
  }

  /** Picks a server for a request that has no key, or whose preferred server cannot take it. */
  #pickOther(context: Context, key: Key, active: readonly UncountedMember[], view: PickView | undefined): Lease {
    if (!active.some((member) => this.#isUsable(member, view))) {
      if (!active.some((member) => canPick(member, view))) throw new NoNodeError(this.size);
      throw new OverloadedError('every available server', this.#maxInFlight);
    }
    const member = key.length === 0 ? undefined : this.#findPreferred(key, view);
    if (member !== undefined) return this.#trackLease(member);
    const lease = pickWithView(this.#fallback, context, view);
    return this.#trackLease(this.memberOf(lease.node)!, lease);
  }

  /** {@inheritDoc Balancer.pickNode} */
  override pickNode(node: string, view?: PickView): Lease | undefined {
    const lease = super.pickNode(node, view);
    const member = this.memberOf(node)!;
    return lease && this.#isFree(member) ? this.#trackLease(member) : undefined;
  }

  /** A server's state, which is full at `maxInFlight`. @internal */
  innerStateOf(node: string): ServerState | undefined {
    const member = this.memberOf(node);
    return member && { weight: member.weight, reasons: member.reasons | (this.#isFree(member) ? 0 : FULL) };
  }

  /** The request's key, which is empty if it has none. A grouping layer chooses the group by it too. @internal */
  affinityKeyOf(context: Context): Key {
    return (this.#key(context) ?? '') as Key; // numeric keys are passed to the hash unconverted
  }

  /**
   * Gives each draining server (weight 0) the median weight of the other servers in the hash.
   *
   * In some algorithms, any weight change moves keys between all servers, so a draining server should keep its former
   * weight. Clients that start later do not know that weight, so all clients estimate it with the median.
   *
   * @internal
   */
  protected override changed(): void {
    const members = [...this.members()];
    this.#drainingWeight = medianWeight(
      members.map(({ weight }) => weight),
      this.#drainingWeight,
    );
    for (const { node, weight } of members) if (weight === 0) this.#setHashWeight(node, this.#drainingWeight);
  }

  #setHashWeight(node: string, weight: number): void {
    // Adding an unchanged server would still rebuild the hash.
    if (this.#hashWeights.get(node) !== weight) this.#hash.add(node, weight);
    this.#hashWeights.set(node, weight);
  }

  /** The key's next preferred server that can take a request. */
  #findPreferred(key: Key, view: PickView | undefined): UncountedMember | undefined {
    // Fetch the key's preference list in doubling lengths. Each list starts with the previous one, so only the new
    // servers need checking.
    for (let seen = 1, count = 2; ; seen = count, count *= 2) {
      const preferred = this.#hash.getN(key, count);
      for (let i = seen; i < preferred.length; i++) {
        const next = this.#acceptingMember(preferred[i], view);
        if (next !== undefined) return next;
      }
      if (preferred.length < count) return undefined;
    }
  }

  /**
   * The server, if it is usable, not draining, and within its bounded load. A retry does not wait for a full server.
   *
   * @throws OverloadedError if the key must wait for the server
   */
  #acceptingMember(node = '', view: PickView | undefined): UncountedMember | undefined {
    const member = this.memberOf(node);
    if (!member?.weight) return undefined;
    if (member.reasons === FULL && !this.overflows && !view?.excluded.size) throw serverFullError('key', node);
    return this.#isUsable(member, view) && member.inFlight < this.#bound * member.weight ? member : undefined;
  }

  /** The bound on a server's load for each unit of its weight. Only usable servers share the load, so one is below. */
  #boundOf(active: readonly UncountedMember[], epsilon: number, view: PickView | undefined): number {
    let totalLoad = 1;
    let totalWeight = 0;
    for (const member of active) {
      if (!this.#isUsable(member, view)) continue;
      totalLoad += member.inFlight;
      totalWeight += member.weight;
    }
    return ((1 + epsilon) * totalLoad) / totalWeight;
  }

  #isUsable(member: UncountedMember, view: PickView | undefined): boolean {
    return canPick(member, view) && this.#isFree(member);
  }

  #isFree({ inFlight }: UncountedMember): boolean {
    return inFlight < this.#maxInFlight;
  }

  /**
   * Returns a lease. If `maxInFlight` or `epsilon` is set, it also counts the request as in flight, which the base class does not
   * do.
   */
  #trackLease(member: UncountedMember, lease = member.lease()): Lease {
    if (!this.overflows) return lease;
    if (++member.inFlight === this.#maxInFlight) this.#syncFallback(member);
    return observeLease(lease, () => {
      member.ended();
      if (member.inFlight === this.#maxInFlight - 1) this.#syncFallback(member);
    });
  }

  /** Tells the fallback balancer whether a server is down or full. `reasons` is a bit mask of such conditions. */
  #syncFallback(member: UncountedMember): void {
    if (this.memberOf(member.node) !== member) return; // the server was removed
    setReasons(this.#fallback, member.node, this.innerStateOf(member.node)!.reasons);
  }
}

/** The median of the weights above 0. */
function medianWeight(weights: readonly number[], otherwise = 1): number {
  const positive = weights.filter((weight) => weight > 0).sort((a, b) => a - b);
  return positive[positive.length >> 1] ?? otherwise;
}
