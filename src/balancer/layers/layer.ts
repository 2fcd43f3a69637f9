/**
 * The base class of balancer layers. A layer wraps another balancer to add one feature, such as health checks or slow
 * start, by blocking servers or scaling their weights. Layers can be nested.
 */
import { INTERNALS } from '../../core/copies.ts';
import { InvalidOptionError, QuorateError } from '../../core/errors.ts';
import type { Balancer, Lease, NodeState, PickView } from '../balancer.ts';
import { checkEmpty, checkNode } from '../checks.ts';
import { pickNodeWithView, pickWithView, takesViews } from '../pick-view.ts';
import { isUp, MAINTENANCE, nextReasons, setReasons, type Reasons, type ServerState } from '../reasons.ts';
import { effectiveState } from './effective-state.ts';
import { shareQueue, type WrapperInternals } from './server-queue.ts';

/** A server's weight and availability as set by the user or by an enclosing layer. */
interface LayerServer {
  weight: number;
  available: boolean;
  reasons: Reasons;
  /** The state that was passed to the inner balancer. */
  readonly inner: { weight: number; reasons: Reasons };
  /** The weight that the inner balancer reported then. It differs if a custom balancer's `add` scales weights. */
  storedWeight: number | undefined;
}

/**
 * A balancer that wraps another one, and can override the availability and weight of servers. A server can be picked
 * only if every layer allows it, and its weight is multiplied by each layer's factor. Add servers to the outermost
 * layer. If a `ConnectionLimits` is inside, the layer has the optional method `acquire` of `Balancer`.
 *
 * To write your own layer, override the `protected` methods, and call `tell` when their results change. If
 * you override a public method, pass all its arguments on to `super`.
 *
 * @typeParam Context - the context of the inner balancer
 */
export abstract class Layer<Context = void> implements Balancer<Context> {
  /** The balancer that this layer wraps. */
  protected readonly inner: Balancer<Context>;
  /** Whether this layer blocks servers because they are unhealthy, rather than full or unwanted. @internal */
  readonly judgesHealth: boolean = false;
  /** Whether this layer remembers the server of each session. @internal */
  readonly remembersNodes: boolean = false;
  /** Called after this layer has updated a server in the inner balancer. @internal */
  onInnerUpdated: (() => void) | undefined;
  /** Incremented whenever a server is added or removed. @internal */
  revision = 0;
  /** @internal */
  declare readonly [INTERNALS]: WrapperInternals;
  readonly #servers = new Map<string, LayerServer>();
  /** The inner balancer's revision when its servers were last found to be this layer's; -1 if a check is due. */
  #checkedRevision: number | undefined = -1;

  /**
   * @param inner - the balancer to wrap. It must be empty: add servers to the outermost layer
   * @throws InvalidOptionError
   */
  constructor(inner: Balancer<Context>) {
    const allowed = 'an empty balancer: create it without servers, and add them to the outermost layer';
    this.inner = checkEmpty('inner', inner, allowed);
    this[INTERNALS] = { queue: undefined };
    shareQueue(this, inner);
  }

  /** Whether this layer lets the server be picked. Not even panic mode overrides it. @defaultValue `true` */
  protected allows(_node: string): boolean {
    return true;
  }

  /** The factor by which this layer multiplies the weight of the server, from 0. @defaultValue 1 */
  protected factor(_node: string): number {
    return 1;
  }

  /** Called when a server was added, before `allows` and `factor` are applied to it. */
  protected added(_node: string): void {}

  /** Called when a server was removed. */
  protected removed(_node: string): void {}

  /** Called when a server's availability changes, before the inner balancer is updated. */
  protected availabilityChanged(_node: string, _available: boolean): void {}

  /**
   * Called when a server goes down or comes up. Unlike in `availabilityChanged`, a full server counts as up. @internal
   */
  protected upChanged(_node: string, _isUp: boolean): void {}

  /** The reason that this layer gives for a server that it does not allow. @internal */
  protected ownReasonBit(_node: string): Reasons {
    return MAINTENANCE;
  }

  /** Applies time-based changes that are due. Called before each pick. @internal */
  update(): void {}

  /**
   * Called with each lease before the caller gets it. Override it to wrap the lease, for example to learn how the
   * request ends.
   */
  protected given(lease: Lease): Lease {
    return lease;
  }

  /** Whether this layer has the server. */
  protected has(node: string): boolean {
    return this.#servers.has(node);
  }

  /** Whether a server is available and has a weight above 0, before this layer's own rules apply. */
  protected wasToldAvailable(node: string): boolean {
    const state = this.#servers.get(node);
    return state !== undefined && state.available && state.weight > 0;
  }

  /** Updates a server's weight and availability in the inner balancer. Ignored for unknown servers. */
  protected tell(node: string): void {
    const state = this.#servers.get(node);
    if (state === undefined) return;
    const current = this.#weightOf(node, state);
    if (current > 0) state.weight = current;
    const weight = state.weight * this.factor(node);
    if (weight !== state.inner.weight && current > 0) this.#setInnerWeight(node, state, weight, true);
    state.inner.reasons = state.reasons | (this.allows(node) ? 0 : this.ownReasonBit(node));
    setReasons(this.inner, node, state.inner.reasons);
    this.onInnerUpdated?.();
  }

  #setInnerWeight(node: string, state: LayerServer, weight: number, isRescaling: boolean): void {
    (this.inner as Layer<Context>).add(node, weight, isRescaling);
    state.inner.weight = weight;
    state.storedWeight = this.inner.stateOf?.(node)?.weight;
  }

  /**
   * A server's weight. A weight that was set directly on an inner balancer replaces this layer's. While this layer
   * scales the weight, only 0 does, since any other may have been computed from the scaled weight.
   */
  #weightOf(node: string, { weight, inner, storedWeight }: LayerServer): number {
    const current = this.inner.stateOf?.(node)?.weight;
    if (current === undefined || current === storedWeight) return weight;
    return current === 0 || inner.weight === weight ? current : weight;
  }

  get nodes(): readonly string[] {
    return [...this.#servers.keys()];
  }

  stateOf(node: string): NodeState | undefined {
    const server = this.#servers.get(node);
    return server && { weight: this.#weightOf(node, server), available: server.available };
  }

  /** The balancers that this layer wraps directly, for `walkLayers`. @internal */
  get inside(): readonly Balancer<Context>[] {
    return [this.inner];
  }

  /** A server's state after this layer and all inner layers have been applied. @internal */
  innerStateOf(node: string): ServerState | undefined {
    return effectiveState(this.inner, node) ?? this.#servers.get(node)?.inner;
  }

  /**
   * Adds a server, or changes its weight.
   *
   * @param isRescaling - set by an enclosing layer whose `factor` has changed. A subclass must pass it on unchanged
   * @throws InvalidOptionError
   */
  add(node: string, weight = 1, isRescaling = false): void {
    checkNode(node, weight);
    const state = this.#servers.get(node);
    if (state !== undefined) {
      this.#setInnerWeight(node, state, weight * this.factor(node), isRescaling);
      state.weight = weight;
      return;
    }
    this.inner.add(node, weight);
    const storedWeight = this.inner.stateOf?.(node)?.weight;
    this.#servers.set(node, { weight, available: true, reasons: 0, inner: { weight, reasons: 0 }, storedWeight });
    this.revision++;
    this.added(node);
    this.tell(node);
  }

  remove(node: string): boolean {
    if (!this.#servers.delete(node)) return false;
    this.inner.remove(node);
    this.revision++;
    this.removed(node);
    return true;
  }

  setAvailable(node: string, available: boolean, reasons?: number): void {
    const state = this.#servers.get(node);
    if (state === undefined) return;
    const before = state.reasons;
    reasons = nextReasons(before, available, reasons);
    if (reasons === before) return;
    state.reasons = reasons;
    state.available = reasons === 0;
    if (isUp(before) !== isUp(reasons)) this.upChanged(node, isUp(reasons));
    if (before === 0 || reasons === 0) this.availabilityChanged(node, reasons === 0);
    this.tell(node);
  }

  pick(context: Context, view?: PickView): Lease {
    this.update();
    if ((this.inner as Partial<Layer>).revision !== this.#checkedRevision) this.#checkInnerServers();
    return this.given(view === undefined ? this.inner.pick(context) : this.#pickInView(context, view));
  }

  /** Refuses servers that were added to the inner balancer, since this layer would have no effect on them. */
  #checkInnerServers(): void {
    const unknown = this.inner.nodes.find((node) => !this.#servers.has(node));
    if (unknown !== undefined)
      throw new InvalidOptionError('each server', unknown, 'added to the outermost layer, not to an inner balancer');
    // A custom balancer has no revision, so it is checked only until this layer has servers.
    if (this.#servers.size > 0) this.#checkedRevision = (this.inner as Partial<Layer>).revision;
  }

  #pickInView(context: Context, view: PickView): Lease {
    const { inner } = this;
    // Strategies never choose an ejected server, so the innermost layer requests the last resort by name.
    const node = takesViews(inner) && !(inner instanceof Layer) ? view.lastResort : undefined;
    return (node === undefined ? undefined : pickNodeWithView(inner, node, view)) ?? pickWithView(inner, context, view);
  }

  pickNode(node: string, view?: PickView): Lease | undefined {
    this.update();
    const lease = pickNodeWithView(this.inner, node, view);
    return lease && this.given(lease);
  }
}

/** Yields a balancer and all balancers nested in it, outermost first. */
export function* walkLayers<Context>(balancer: Balancer<Context>): Generator<Balancer<Context>> {
  yield balancer;
  const inside = (balancer as Partial<Layer<Context>>).inside ?? [];
  for (const inner of inside) yield* walkLayers(inner);
}

/**
 * The outermost layer of a balancer that prefers some servers to others, such as `Backups`. While its `ranksGroups` is
 * true, a standby gets requests only when the preferred servers are out, so all but one server may be ejected.
 */
export function rankingLayerOf(balancer: object): { readonly ranksGroups: boolean } | undefined {
  for (const layer of walkLayers(balancer as Balancer<never>))
    if ('ranksGroups' in layer) return layer as { readonly ranksGroups: boolean };
  return undefined;
}

/** Layers are nested in the wrong order. Code `layer-order`: the message says what to do. */
export class LayerOrderError extends QuorateError {
  static override get name(): string {
    return 'LayerOrderError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  constructor(outer: string, inner: string, reason: string) {
    super('layer-order', `${inner} cannot be inside ${outer}: ${reason}`);
  }
}

/** A balancer class, which may be abstract. */
type BalancerClass = abstract new (...values: never[]) => Balancer<never>;

/**
 * Throws if `balancer` is or contains an instance of `forbidden`.
 *
 * @throws LayerOrderError
 */
export function forbidInside(
  outer: BalancerClass,
  balancer: Balancer<never>,
  forbidden: BalancerClass,
  reason: string,
): void {
  for (const inside of walkLayers(balancer))
    if (inside instanceof forbidden) throw new LayerOrderError(outer.name, inside.constructor.name, reason);
}
