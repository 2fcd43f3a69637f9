import { InvalidOptionError, OverloadedError } from '../../base/core/errors.js';
import { checkNumber, checkOptionKeysLite, checkOptions } from '../../base/core/options.js';
import type { ConsistentHash, WeightedNode } from '../../base/hashing/consistent-hash.js';
import type { Key, KeyLike } from '../../base/hashing/key.js';
import { HashRing } from '../../base/hashing/ring.js';
import { observeLease, type Balancer, type Lease, type NodesLike } from './balancer.js';
import { checkEmpty, checkFunction, checkNode, checkNodes } from './checks.js';
import { UncountedMembers, type UncountedMember } from './members.js';
import { RoundRobin } from './round-robin.js';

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
   * @defaultValue `(nodes) => new HashRing(nodes)`: its lookups are O(1), it accepts any weights, and a change to one
   * server moves only keys to or from that server
   */
  readonly hash?: (nodes: readonly WeightedNode[]) => ConsistentHash;
  /**
   * The maximum number of concurrent requests per server. A full server is skipped.
   *
   * @defaultValue none
   */
  readonly maxInFlight?: number;
  /**
   * Picks the server for requests without a key. Pass an empty balancer; the servers are added to it for you.
   *
   * @defaultValue a `RoundRobin`, as in HAProxy
   */
  readonly fallback?: Balancer<Context>;
}

/**
 * Picks the same server for the same key, using any consistent hash from `quorate/hashing`. Use it for caches and
 * sessions.
 *
 * While a key's server is down, full or has weight 0, the key goes to its next preferred server. Other keys do not
 * move. If all available servers are full, `pick` throws an `OverloadedError`.
 *
 * It does not even out load: a popular key stays on one server, up to `maxInFlight`. To cap each server's share, use
 * `BoundedLoads` from `quorate/hashing`.
 *
 * A pick costs one hash lookup, or more while servers are down.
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
  readonly #fallback: Balancer<Context>;
  /** The number of active servers that are below `maxInFlight`. */
  #freeCount = 0;

  /** @throws InvalidOptionError */
  constructor(nodes: NodesLike, options: ConsistentHashingOptions<Context>) {
    super();
    checkOptionKeysLite('ConsistentHashing', options, 'key hash maxInFlight fallback');
    checkOptions('options', options, 'an object with a key');
    const { key, hash = (list) => new HashRing(list), maxInFlight, fallback = new RoundRobin() } = options;
    this.#key = checkFunction('key', key, 'a function that returns the key of a request');
    this.#maxInFlight = maxInFlight === undefined ? Infinity : checkNumber('maxInFlight', maxInFlight, { min: 1 });
    this.#fallback = checkEmpty('fallback', fallback, 'an empty balancer; servers are added to it for you');
    const list = checkNodes(nodes);
    // Pass all nodes at once, since placement in some algorithms depends on insertion order.
    this.#hash = checkFunction('hash', hash)(list.map(([node, weight]) => [node, hashWeight(weight)]));
    const allowed = 'a ConsistentHash with the given nodes, such as new HashRing(nodes)';
    if (typeof (this.#hash as Partial<ConsistentHash> | undefined)?.add !== 'function')
      throw new InvalidOptionError('the result of hash()', this.#hash, allowed);
    for (const [node, weight] of list) this.add(node, weight);
    if (this.#hash.nodes.length !== this.nodes.length)
      throw new InvalidOptionError('the result of hash()', this.#hash, allowed);
  }

  /** {@inheritDoc Balancer.add} */
  override add(node: string, weight = 1): void {
    checkNode(node, weight);
    const before = this.memberOf(node)?.weight;
    this.#fallback.add(node, weight);
    try {
      // Adding an unchanged server would still rebuild the hash.
      if (before === undefined || hashWeight(before) !== hashWeight(weight)) this.#hash.add(node, hashWeight(weight));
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
    this.#fallback.remove(node);
    return super.remove(node);
  }

  /** {@inheritDoc Balancer.setAvailable} */
  override setAvailable(node: string, available: boolean): void {
    super.setAvailable(node, available);
    const member = this.memberOf(node);
    if (member !== undefined) this.#syncFallback(member);
  }

  /**
   * Picks the key's most preferred server that can take a request. Without a key, the `fallback` picks.
   *
   * @throws NoNodeError if no server is available; OverloadedError if all available servers have `maxInFlight` requests
   */
  pick(context: Context): Lease {
    const key = (this.#key(context) ?? '') as Key; // numeric keys are passed to the hash unconverted
    this.active(); // refreshes #freeCount after a change
    if (this.#freeCount === 0) throw new OverloadedError('every available server', this.#maxInFlight);
    const member = key.length === 0 ? undefined : this.#findPreferred(key);
    if (member !== undefined) return this.#trackLease(member);
    const lease = this.#fallback.pick(context);
    return this.#trackLease(this.memberOf(lease.node)!, lease);
  }

  /** {@inheritDoc Balancer.pickNode} */
  override pickNode(node: string): Lease | undefined {
    const member = this.#usableMember(node);
    return member && this.#trackLease(member);
  }

  /** Recounts the servers with spare capacity, after the set of active servers has changed. @internal */
  protected override changed(active: readonly UncountedMember[]): void {
    this.#freeCount = active.filter((member) => this.#isFree(member)).length;
  }

  /** The key's most preferred server that can take a request. */
  #findPreferred(key: Key): UncountedMember | undefined {
    const first = this.#hash.get(key);
    const member = first === undefined ? undefined : this.#acceptingMember(first);
    if (member !== undefined) return member;
    // Fetch the key's preference list in doubling lengths. Each list starts with the previous one, so only the new
    // servers need checking.
    for (let seen = 1, count = 2; ; seen = count, count *= 2) {
      const preferred = this.#hash.getN(key, count);
      for (let i = seen; i < preferred.length; i++) {
        const next = this.#acceptingMember(preferred[i]!);
        if (next !== undefined) return next;
      }
      if (preferred.length < count) return undefined;
    }
  }

  /** The server, if it is usable and not draining. */
  #acceptingMember(node: string): UncountedMember | undefined {
    const member = this.#usableMember(node);
    return member !== undefined && member.weight > 0 ? member : undefined;
  }

  #usableMember(node: string): UncountedMember | undefined {
    const member = this.memberOf(node);
    return member?.available && this.#isFree(member) ? member : undefined;
  }

  #isFree({ inFlight }: UncountedMember): boolean {
    return inFlight < this.#maxInFlight;
  }

  /**
   * Returns a lease. If `maxInFlight` is set, it also counts the request as in flight, which the base class does not
   * do.
   */
  #trackLease(member: UncountedMember, lease = member.lease()): Lease {
    if (this.#maxInFlight === Infinity) return lease;
    if (++member.inFlight === this.#maxInFlight) this.#onCapacityChange(member, -1);
    return observeLease(lease, () => {
      member.ended();
      if (member.inFlight === this.#maxInFlight - 1) this.#onCapacityChange(member, 1);
    });
  }

  /** Records that a server has become full (-1), or has capacity again (1). */
  #onCapacityChange(member: UncountedMember, delta: 1 | -1): void {
    if (this.memberOf(member.node) !== member) return; // the server was removed
    if (member.available && member.weight > 0) this.#freeCount += delta;
    this.#syncFallback(member);
  }

  #syncFallback(member: UncountedMember): void {
    this.#fallback.setAvailable(member.node, member.available && this.#isFree(member));
  }
}

/**
 * The weight that a server gets in the consistent hash. A draining server (weight 0) stays in the hash with weight 1
 * rather than its former weight, which not all clients know, so that all clients compute the same placement.
 */
function hashWeight(weight: number): number {
  return weight === 0 ? 1 : weight;
}
