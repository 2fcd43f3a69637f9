/**
 * The shared base of the layers that split servers into groups, such as zones, priority levels or backups. Such a layer
 * first chooses a group, and then lets that group's own balancer pick the server.
 */
import { InvalidOptionError, isQuorateError, type QuorateError } from '../../../base/core/errors.js';
import { hashKey32, type Key as HashKey } from '../../../base/hashing/key.js';
import { derive32 } from '../../../base/hashing/mix.js';
import { NoNodeError, type Balancer, type Lease, type NodeState } from '../balancer.js';
import { checkAvailable, checkFunction, checkNode, isEmpty, MAX_WEIGHT } from '../checks.js';
import { withView, type PickView } from '../pick-view.js';
import { DOWN, DRAINED, EJECTED, isUp, pendingReasons, setReasons, useDerivedWeights } from '../reasons.js';
import type { Reasons, ServerState } from '../reasons.js';
import { effectiveState } from './effective-state.js';
import { isRescaling, LayerOrderError, walkLayers, type Layer } from './layer.js';
import { shareQueue } from './server-queue.js';

/**
 * The maximum number of groups that a layer chooses by weight or load for one request, since each choice is O(groups).
 * If none of them has a free server, the remaining groups are simply tried in order.
 */
export const MAX_CHOICES = 8;

/** Options of all layers that divide servers into groups. */
export interface GroupedOptions<Context> {
  /**
   * Returns a new, empty balancer for a group. Called when the group gets its first server, and once in the constructor
   * as a test. The balancer must not need to be closed.
   */
  readonly make: () => Balancer<Context>;
}

/** A strategy that picks by a key. */
interface HasAffinity<Context> {
  affinityKeyOf(context: Context): HashKey;
}

/**
 * Finds the outermost strategy that routes by a request's key, such as consistent hashing. It also searches the
 * balancer with which a `TwoLevels` chooses its groups.
 */
function keyedStrategyOf<Context>(balancer: Balancer<Context>): HasAffinity<Context> | undefined {
  for (const layer of walkLayers(balancer)) {
    if ('affinityKeyOf' in layer) return layer as HasAffinity<Context>;
    const { keyedGroupBalancer } = layer as Balancer<Context> & { keyedGroupBalancer?: Balancer<Context> };
    const found = keyedGroupBalancer && keyedStrategyOf(keyedGroupBalancer);
    if (found !== undefined) return found;
  }
  return undefined;
}

/**
 * The base class of layers that divide servers into groups, each with its own balancer. It tracks each server's group
 * and state, and how many servers of each group can be picked. From outside it is an ordinary balancer.
 */
export abstract class Grouped<Key, Context> implements Balancer<Context> {
  readonly #balancerFactory: () => Balancer<Context>;
  /** A sample balancer from `make`, used to validate the layer order before any group exists. */
  readonly #sampleBalancer: Balancer<Context>;
  readonly #groups = new Map<Key, Group<Key, Context>>();
  /** The group of each server, in the order in which the servers were added. */
  readonly #groupOf = new Map<string, Group<Key, Context>>();
  /**
   * Returns the fraction of its full weight that a server has during slow start; otherwise 1. Set by an enclosing
   * `SlowStart`.
   *
   * @internal
   */
  slowStartFractionOf: (node: string) => number = () => 1;
  /** Incremented whenever a server is added or removed. @internal */
  revision = 0;
  /** The restrictions on the pick in progress, such as servers to exclude. @internal */
  pickView: PickView | undefined;
  #hasDerivedWeights = false;
  /** The outermost strategy in `#sampleBalancer` that routes by a request's key, if any. */
  readonly #keyedStrategy: HasAffinity<Context> | undefined;
  /** The seed for the hash of a request's key. It differs between nested layers, so that they choose independently. */
  readonly #seed: number;

  constructor(make: () => Balancer<Context>) {
    this.#balancerFactory = make;
    this.#sampleBalancer = this.#createBalancer();
    const layers = [...walkLayers(this.#sampleBalancer)];
    this.#keyedStrategy = keyedStrategyOf(this.#sampleBalancer);
    this.#seed = layers.length;
    for (const layer of layers) {
      const { judgesHealth, remembersNodes } = layer as Partial<Layer>;
      if (!judgesHealth && !remembersNodes) continue;
      const [outer, inner] = [new.target.name, layer.constructor.name];
      const problem = judgesHealth
        ? `${outer} would not know which servers are down`
        : 'each group would have its own sessions';
      throw new LayerOrderError(outer, inner, `${problem}; use ${inner} around ${outer}`);
    }
  }

  /** Chooses a group, and a server in it. @throws NoNodeError, or an error that servers are full */
  abstract pick(context: Context): Lease;
  /** Returns the group key of a server. @throws InvalidOptionError if the key is invalid @internal */
  protected abstract keyOf(node: string): Key;
  /**
   * Called after a group's servers, weights or availability change. An empty group has already been deleted.
   *
   * @internal
   */
  protected abstract changed(group: Group<Key, Context>): void;

  /** The groups, in order of creation. @internal */
  protected get groups(): Iterable<Group<Key, Context>> {
    return this.#groups.values();
  }

  /** @internal */
  protected group(key: Key): Group<Key, Context> | undefined {
    return this.#groups.get(key);
  }

  /** @internal */
  protected groupOfNode(node: string): Group<Key, Context> | undefined {
    return this.#groupOf.get(node);
  }

  /** Whether the groups' strategy picks by a key. @internal */
  protected get hasKeyedStrategy(): boolean {
    return this.#keyedStrategy !== undefined;
  }

  /**
   * Returns the random source for one request's choice of a group. If the strategy picks by a key, the numbers come
   * from the key's hash, so that a key keeps its group, as in Envoy.
   *
   * @internal
   */
  protected randomFor(context: Context, random: () => number): () => number {
    const key = this.#keyedStrategy?.affinityKeyOf(context) ?? '';
    if (key.length === 0) return random;
    const hash = hashKey32(key, this.#seed);
    let draws = 0;
    return () => (derive32(hash, ++draws) >>> 0) / 2 ** 32;
  }

  /**
   * Tries to pick a server from one group. Returns the lease, the `overloaded` error if the group's servers are full,
   * or undefined if none is available.
   *
   * @internal
   */
  protected attempt(group: Group<Key, Context> | undefined, context: Context): Lease | QuorateError | undefined {
    // Skip a group without free servers. Its `pick` would throw, and creating an error is slow.
    if (group === undefined || (group.free === 0 && !group.panics)) return undefined;
    try {
      return this.pickView === undefined ? group.balancer.pick(context) : this.#pickWithView(group.balancer, context);
    } catch (error) {
      if (isQuorateError(error, 'no-node')) return undefined;
      if (isQuorateError(error, 'overloaded')) return error;
      throw error;
    }
  }

  /**
   * Picks from the first group that has a free server.
   *
   * @throws OverloadedError if a group is full, or else NoNodeError
   * @internal
   */
  protected pickFromFirst(groups: Iterable<Group<Key, Context> | undefined>, context: Context): Lease {
    let overloadError: QuorateError | undefined;
    for (const group of groups) {
      const found = this.attempt(group, context);
      if (isLease(found)) return found;
      overloadError ??= found;
    }
    throw overloadError ?? new NoNodeError(this.#groupOf.size);
  }

  get nodes(): readonly string[] {
    return [...this.#groupOf.keys()];
  }

  stateOf(node: string): NodeState | undefined {
    const server = this.#groupOf.get(node)?.stateOf(node);
    return server && { weight: server.weight, available: server.available };
  }

  /** The balancers that this layer wraps directly, for `walkLayers`. @internal */
  get inside(): readonly Balancer<Context>[] {
    return [this.#sampleBalancer, ...Array.from(this.#groups.values(), ({ balancer }) => balancer)];
  }

  /** A server's state after all inner layers have been applied. @internal */
  innerStateOf(node: string): ServerState | undefined {
    return this.#groupOf.get(node)?.innerStateOf(node);
  }

  /** Tells each group's strategy that a layer, such as slow start, computes the weights. @internal */
  useDerivedWeights(): void {
    this.#hasDerivedWeights = true;
    for (const { balancer } of this.groups) useDerivedWeights(balancer);
  }

  /**
   * Adds a server, or changes its weight. Its group is looked up again, and the server moves if that has changed.
   *
   * @param weight - its share relative to others, from 0. Default: 1
   * @throws InvalidOptionError
   */
  add(node: string, weight = 1): void {
    checkNode(node, weight);
    const before = this.#groupOf.get(node);
    // Keep the group if an outer layer is only rescaling the weight. Discovery may have just dropped the server, and
    // then the user's callback could not find its group.
    const key = before && isRescaling(node) ? before.key : this.keyOf(node);
    const group = this.#groups.get(key) ?? new Group(key, this.#createBalancer());
    const reasons = before?.stateOf(node)?.reasons ?? 0;
    group.add(node, weight, reasons === 0, this.slowStartFractionOf(node), reasons);
    this.#groups.set(key, group);
    this.#groupOf.set(node, group);
    if (before === undefined) this.revision++;
    else if (before !== group) this.#removeFromGroup(before, node);
    this.changed(group);
  }

  remove(node: string): boolean {
    const group = this.#groupOf.get(node);
    if (group === undefined) return false;
    this.#groupOf.delete(node);
    this.revision++;
    this.#removeFromGroup(group, node);
    return true;
  }

  setAvailable(node: string, available: boolean): void {
    available = checkAvailable(available);
    const group = this.#groupOf.get(node);
    if (group?.setAvailable(node, available, pendingReasons(node))) this.changed(group);
  }

  /** Picks this server if it is available, in any group, even with weight 0. */
  pickNode(node: string): Lease | undefined {
    const group = this.#groupOf.get(node);
    if (group === undefined || !(group.stateOf(node)!.available || node === this.pickView?.lastResort))
      return undefined;
    return withView(group.balancer, this.pickView, () => group.balancer.pickNode(node));
  }

  #pickWithView(balancer: Balancer<Context>, context: Context): Lease {
    return withView(balancer, this.pickView, () => balancer.pick(context));
  }

  #removeFromGroup(group: Group<Key, Context>, node: string): void {
    group.remove(node);
    if (group.empty) this.#groups.delete(group.key);
    this.changed(group);
  }

  #createBalancer(): Balancer<Context> {
    const balancer = checkFunction('make', this.#balancerFactory)();
    const allowed = 'a function that returns a new balancer without servers';
    if (!isEmpty(balancer)) throw new InvalidOptionError('make', this.#balancerFactory, allowed);
    shareQueue(this, balancer);
    if (this.#hasDerivedWeights) useDerivedWeights(balancer);
    for (const layer of walkLayers(balancer))
      if (layer instanceof Grouped) layer.slowStartFractionOf = (node) => this.slowStartFractionOf(node);
    return balancer;
  }
}

/** Whether the result of `attempt` is a lease. */
export function isLease(found: Lease | Error | undefined): found is Lease {
  return found !== undefined && 'done' in found;
}

/** A server's weight and availability as set by the user or by an enclosing layer. */
interface GroupServer {
  weight: number;
  available: boolean;
  reasons: Reasons;
  /**
   * The fraction of its full weight that the server has during slow start. Rounded up to a multiple of 1/128, so that
   * the group's running total has no floating-point error.
   */
  slowStartFraction: number;
  /** Whether the server has ever been down. In slow start, this tells a recovering server from a new server. */
  wasDown: boolean;
}

/** A group of servers, with the balancer that picks among them and counts of how many can be picked. */
export class Group<Key, Context> {
  readonly key: Key;
  readonly balancer: Balancer<Context>;
  /** The number of servers in service: they have a weight above 0, and are not drained. */
  hosts = 0;
  /** How many of the hosts are healthy, including full ones. */
  available = 0;
  /** How many of the hosts are healthy and not full. */
  free = 0;
  /** The sum of `slowStartFraction` over the healthy hosts. */
  #slowStartFractionSum = 0;
  /** How many of the hosts are new servers in slow start. */
  #newServerCount = 0;
  #panics = false;
  readonly #servers = new Map<string, GroupServer>();

  constructor(key: Key, balancer: Balancer<Context>) {
    this.key = key;
    this.balancer = balancer;
  }

  /**
   * The group's effective number of healthy servers, in which a server in slow start counts as a fraction.
   *
   * Callers use `ready / hosts` as the group's health. Adding a new server must not lower that ratio, so the result is
   * scaled as if new servers were not counted in `hosts`.
   */
  get ready(): number {
    // If all healthy servers are new, do not scale the result, so that load moves to the group gradually.
    if (this.#newServerCount === this.available) return this.#slowStartFractionSum;
    return Math.min(this.available, this.#slowStartFractionSum * (this.hosts / (this.hosts - this.#newServerCount)));
  }

  /** Whether the group is in panic mode, in which unhealthy servers may be picked too. */
  get panics(): boolean {
    return this.#panics;
  }

  set panics(panics: boolean) {
    if (this.#panics === panics) return;
    this.#panics = panics;
    for (const [node, { reasons }] of this.#servers) setReasons(this.balancer, node, this.#innerReasons(reasons));
  }

  /** Whether the group has no servers, not even with weight 0. */
  get empty(): boolean {
    return this.#servers.size === 0;
  }

  /** The available servers with a weight above 0, in the order in which they were added. */
  *pickable(): Generator<string> {
    for (const [node, { weight, available }] of this.#servers) if (available && weight > 0) yield node;
  }

  /** Whether the group is draining: its only available servers have weight 0. O(servers). */
  get isDraining(): boolean {
    return this.available === 0 && [...this.#servers.values()].some(({ reasons }) => isUp(reasons));
  }

  /** The total weight of the healthy servers. O(servers), because a running sum would drift. */
  get availableWeight(): number {
    return this.#weightOf(isUp);
  }

  /** The total weight of all servers, whatever their state. */
  get totalWeight(): number {
    return this.#weightOf(() => true);
  }

  #weightOf(isIncluded: (reasons: Reasons) => boolean): number {
    let sum = 0;
    for (const { weight, reasons } of this.#servers.values()) if (isIncluded(reasons)) sum += weight;
    return Math.min(sum, MAX_WEIGHT);
  }

  /** A server's state after panic mode and all inner layers have been applied. */
  innerStateOf(node: string): ServerState {
    const { weight, reasons } = this.#servers.get(node)!;
    const state = effectiveState(this.balancer, node) ?? { weight, reasons: this.#innerReasons(reasons) };
    // A group without healthy servers is skipped, even if a layer inside it panics.
    return this.available > 0 || this.#panics ? state : { weight: state.weight, reasons: state.reasons | reasons };
  }

  /** The reasons to pass to the group's balancer. In panic mode, being down or ejected does not block a server. */
  #innerReasons(reasons: Reasons): Reasons {
    return this.#panics ? reasons & ~(DOWN | EJECTED) : reasons;
  }

  stateOf(node: string): (NodeState & ServerState) | undefined {
    return this.#servers.get(node);
  }

  /** Adds a server, or changes its weight. If this throws, nothing has changed. @throws InvalidOptionError */
  add(node: string, weight: number, available: boolean, slowStartFraction = 1, reasons = available ? 0 : DOWN): void {
    this.balancer.add(node, weight);
    const before = this.#servers.get(node);
    if (before !== undefined) this.#adjustCounts(before, -1);
    const wasDown = before?.wasDown ?? !isUp(reasons);
    const state = { weight, available, reasons, wasDown, slowStartFraction: Math.ceil(128 * slowStartFraction) / 128 };
    this.#servers.set(node, state);
    this.#adjustCounts(state, 1);
    setReasons(this.balancer, node, this.#innerReasons(reasons));
  }

  remove(node: string): void {
    const state = this.#servers.get(node);
    if (state === undefined) return;
    this.#adjustCounts(state, -1);
    this.#servers.delete(node);
    this.balancer.remove(node);
  }

  /**
   * Marks a server as available or down. Returns whether its state changed, ignoring whether it is full or excluded
   * from one request.
   */
  setAvailable(node: string, available: boolean, cause = DOWN): boolean {
    const state = this.#servers.get(node);
    const reasons = available ? 0 : cause;
    if (state === undefined || state.reasons === reasons) return false;
    const changedReasons = state.reasons ^ reasons;
    this.#adjustCounts(state, -1);
    state.available = available;
    state.reasons = reasons;
    state.wasDown ||= !isUp(reasons);
    this.#adjustCounts(state, 1);
    setReasons(this.balancer, node, this.#innerReasons(reasons));
    return !isUp(changedReasons);
  }

  #adjustCounts({ weight, reasons, wasDown, slowStartFraction }: GroupServer, delta: 1 | -1): void {
    if (weight === 0 || (reasons & DRAINED) !== 0) return;
    this.hosts += delta;
    if (!isUp(reasons)) return;
    this.available += delta;
    if (reasons === 0) this.free += delta;
    this.#slowStartFractionSum += delta * slowStartFraction;
    if (slowStartFraction < 1 && !wasDown) this.#newServerCount += delta;
  }
}
