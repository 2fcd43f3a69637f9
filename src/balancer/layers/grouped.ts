/**
 * The shared base of the layers that split servers into groups, such as zones, priority levels or backups. Such a layer
 * first chooses a group, and then lets that group's own balancer pick the server. A layer only orders the groups;
 * `checkMayLeave` decides whether a request may fall back from one to the next.
 */
import { INTERNALS } from '../../core/copies.ts';
import { InvalidOptionError, isQuorateError, OverloadedError, type QuorateError } from '../../core/errors.ts';
import { hashKey32, type Key as HashKey } from '../../hashing/key.ts';
import { derive32 } from '../../hashing/mix.ts';
import { NoNodeError, type Balancer, type Lease, type NodeState, type PickView } from '../balancer.ts';
import { checkNode, isEmpty } from '../checks.ts';
import { pickNodeWithView, pickWithView } from '../pick-view.ts';
import { nextReasons, type ServerState } from '../reasons.ts';
import { Group } from './group.ts';
import { LayerOrderError, walkLayers, type Layer } from './layer.ts';
import { shareQueue, type WrapperInternals } from './server-queue.ts';
import { tagWithWaitKey, waitsForOwnServers } from './wait-keys.ts';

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
  /**
   * Whether a request waits for its group while the group's healthy servers are full, as in HAProxy. `acquire` then
   * queues the request, and `pick` throws an `OverloadedError`. A hedge stays in the group too. A retry moves on to the
   * next group once it has tried all healthy servers of its own.
   *
   * @defaultValue true for `Backups` and `PriorityLevels`, so that a standby gets nothing while the primary is healthy.
   * False for `PreferLocal` and `TwoLevels`: a full group overflows into another one, as in nginx. A request with a
   * hashed key waits there too, unless `epsilon` or `maxInFlight` of `ConsistentHashing` lets keys overflow
   */
  readonly waitWhenFull?: boolean;
}

/** A lease, the `overloaded` error of a group's balancer, or undefined if no server of the group is available. */
export type GroupResult = Lease | QuorateError | undefined;

/** A strategy that picks by a key. */
export interface HasAffinity<Context> {
  /** Whether keys may leave a busy server. */
  readonly overflows?: boolean;
  affinityKeyOf(context: Context): HashKey;
}

/**
 * Finds the outermost strategy that routes by a request's key, such as consistent hashing. It also searches the
 * balancer with which a `TwoLevels` chooses its groups.
 */
export function keyedStrategyOf<Context>(balancer: Balancer<Context>): HasAffinity<Context> | undefined {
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
  /** @internal */
  declare readonly [INTERNALS]: WrapperInternals;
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
  readonly #waitsWhenFull: boolean;
  /** The outermost strategy in `#sampleBalancer` that routes by a request's key, if any. */
  readonly #keyedStrategy: HasAffinity<Context> | undefined;
  /** Whether the user lets a hashed key leave its full group. @internal */
  protected readonly movesKeys: boolean;
  /** Whether a full group's balancer must be asked: a key may have to wait there, or a level in panic may have a server. */
  readonly #asksFullGroups: boolean;
  /** The seed for the hash of a request's key. It differs between nested layers, so that they choose independently. */
  readonly #seed: number;

  constructor(make: () => Balancer<Context>, waitWhenFull: boolean | undefined) {
    this[INTERNALS] = { queue: undefined };
    this.#waitsWhenFull = waitWhenFull ?? false;
    this.#balancerFactory = make;
    this.#sampleBalancer = this.#createBalancer();
    const layers = [...walkLayers(this.#sampleBalancer)];
    this.#keyedStrategy = keyedStrategyOf(this.#sampleBalancer);
    this.movesKeys = waitWhenFull === false || this.#keyedStrategy?.overflows === true;
    this.#asksFullGroups =
      (this.hasKeyedStrategy && !this.movesKeys) || layers.some((layer) => 'hasOnlyUnhealthy' in layer);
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
  abstract pick(context: Context, view?: PickView): Lease;
  /** Returns the group key of a server. @throws InvalidOptionError if the key is invalid @internal */
  protected abstract keyOf(node: string): Key;
  /**
   * Called after a group's servers, weights or availability change. An empty group has already been deleted.
   *
   * @internal
   */
  protected abstract changed(group: Group<Key, Context>): void;

  /** The groups, in order of creation. @internal */
  protected get groups(): IteratorObject<Group<Key, Context>> {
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

  /**
   * With `waitWhenFull`, the group in which the current request is queued, or in which its hedge must stay. A layer that
   * draws its groups must not draw again, or the request would overflow after all.
   *
   * @internal
   */
  protected keptGroup(view: PickView | undefined): Group<Key, Context> | undefined {
    if (view === undefined || !this.#waitsWhenFull) return undefined;
    const [node = ''] = view.allowsLastResort === false ? view.excluded : [view.awaitedGroupOf];
    const group = this.#groupOf.get(node);
    return group?.available ? group : undefined;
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
   * Tries to pick a server from one group. If the result is not a lease, the caller may try another group.
   *
   * @throws if the request must not leave the group; see {@link Grouped.checkMayLeave}
   * @internal
   */
  protected attempt(group: Group<Key, Context> | undefined, context: Context, view: PickView | undefined): GroupResult {
    if (group === undefined) return undefined;
    // Skip a group without free servers. Its `pick` would throw, and creating an error is slow.
    const isSkipped = group.free === 0 && !group.panics && !(this.#asksFullGroups && group.available > 0);
    const found = isSkipped ? undefined : this.#tryPick(group.balancer, context, view);
    if (!isLease(found)) this.checkMayLeave(group, group.healthy(), view, found);
    return found;
  }

  /**
   * The rule for falling back, when none of these healthy servers of a group could be picked. With `waitWhenFull`, a
   * request may go elsewhere only if there are none, or if it is a retry that has tried them all.
   *
   * @param overload - the error of a balancer that has a limit of its own
   * @throws OverloadedError if a server is only full; NoNodeError for a hedge
   * @internal
   */
  protected checkMayLeave(
    group: Group<Key, Context>,
    nodes: Iterable<string>,
    view: PickView | undefined,
    overload?: QuorateError,
  ): void {
    if (!this.#waitsWhenFull) return;
    const { excluded, allowsLastResort } = view ?? {};
    for (const node of nodes) {
      if (allowsLastResort === false) throw new NoNodeError(this.#groupOf.size);
      if (excluded?.has(node) || !(overload ?? group.isFull(node))) continue;
      const error = new OverloadedError(`the group of ${node}`, 'concurrent requests', { cause: overload });
      throw tagWithWaitKey(error, { groupOf: node, except: excluded });
    }
  }

  /**
   * Picks from the first group that has a free server, as far as `checkMayLeave` allows.
   *
   * @throws OverloadedError if a group is full, or else NoNodeError
   * @internal
   */
  protected pickFromFirst(
    groups: Iterable<Group<Key, Context> | undefined>,
    context: Context,
    view: PickView | undefined,
  ): Lease {
    return this.firstLease(this.#attemptEach(groups, context, view));
  }

  *#attemptEach(
    groups: Iterable<Group<Key, Context> | undefined>,
    context: Context,
    view: PickView | undefined,
  ): Generator<GroupResult> {
    for (const group of groups) yield this.attempt(group, context, view);
  }

  /** Returns the first lease of lazily made attempts. @throws OverloadedError if a group is full, or else NoNodeError @internal */
  protected firstLease(results: Iterable<GroupResult>): Lease {
    let overloadError: QuorateError | undefined;
    for (const found of results) {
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

  /**
   * Adds a server, or changes its weight. Its group is looked up again, and the server moves if that has changed.
   *
   * @param weight - its share relative to others, from 0. Default: 1
   * @param isRescaling - set by an enclosing layer whose `factor` has changed. The server then keeps its group
   * @throws InvalidOptionError
   */
  add(node: string, weight = 1, isRescaling = false): void {
    checkNode(node, weight);
    const before = this.#groupOf.get(node);
    // Discovery may have just dropped a server that is rescaled, and then the user's callback could not find its group.
    const key = before && isRescaling ? before.key : this.keyOf(node);
    const group = this.#groups.get(key) ?? new Group(key, this.#createBalancer());
    const reasons = before?.stateOf(node)?.reasons ?? 0;
    group.add(node, weight, reasons, this.slowStartFractionOf(node), isRescaling);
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

  setAvailable(node: string, available: boolean, reasons?: number): void {
    const group = this.#groupOf.get(node);
    if (group?.setReasons(node, nextReasons(group.stateOf(node)!.reasons, available, reasons))) this.changed(group);
  }

  /** Picks this server if it is available, in any group, even with weight 0. */
  pickNode(node: string, view?: PickView): Lease | undefined {
    const group = this.#groupOf.get(node);
    if (group === undefined || !(group.stateOf(node)!.available || node === view?.lastResort)) return undefined;
    return pickNodeWithView(group.balancer, node, view);
  }

  #tryPick(balancer: Balancer<Context>, context: Context, view: PickView | undefined): GroupResult {
    try {
      return pickWithView(balancer, context, view);
    } catch (error) {
      if (isQuorateError(error, 'no-node')) return undefined;
      // A request whose key belongs to a full server or group waits for it, and tries no other group.
      if (isQuorateError(error, 'overloaded') && !waitsForOwnServers(error)) return error;
      throw error;
    }
  }

  #removeFromGroup(group: Group<Key, Context>, node: string): void {
    group.remove(node);
    if (group.empty) this.#groups.delete(group.key);
    this.changed(group);
  }

  #createBalancer(): Balancer<Context> {
    const balancer = this.#balancerFactory();
    const allowed = 'a function that returns a new balancer without servers';
    if (!isEmpty(balancer)) throw new InvalidOptionError('make', this.#balancerFactory, allowed);
    shareQueue(this, balancer);
    for (const layer of walkLayers(balancer))
      if (layer instanceof Grouped) layer.slowStartFractionOf = (node) => this.slowStartFractionOf(node);
    return balancer;
  }
}

/** Whether the result of `attempt` is a lease. */
export function isLease(found: Lease | Error | undefined): found is Lease {
  return found !== undefined && 'done' in found;
}
