/**
 * The base class of balancer layers. A layer wraps another balancer to add one feature, such as health checks or slow
 * start, by blocking servers or scaling their weights. Layers can be nested.
 */
import { InvalidOptionError, QuorateError } from '../../../base/core/errors.ts';
import { checkBoolean } from '../../../base/core/options.ts';
import type { Balancer, Lease, NodeState } from '../balancer.ts';
import { checkEmpty, checkNode } from '../checks.ts';
import { withView, type PickView } from '../pick-view.ts';
import { isUp, MAINTENANCE, pendingReasons, setReasons, type Reasons, type ServerState } from '../reasons.ts';
import { effectiveState } from './effective-state.ts';
import { shareQueue } from './server-queue.ts';

/** A server's weight and availability as set by the user or by an enclosing layer. */
interface LayerServer {
  weight: number;
  available: boolean;
  reasons: Reasons;
  /** The state that was passed to the inner balancer. */
  readonly inner: { weight: number; reasons: Reasons };
}

/** The server whose weight a layer is currently rescaling through the inner balancer's `add`, if any. */
let rescaledNode: string | undefined;

/** Whether the `add` call in progress only applies a layer's `factor` to this server. */
export function isRescaling(node: string): boolean {
  return node === rescaledNode;
}

/**
 * A balancer that wraps another one, and can override the availability and weight of servers. A server can be picked
 * only if every layer allows it, and its weight is multiplied by each layer's factor. Add servers to the outermost
 * layer. If a `ConnectionLimits` is inside, the layer has the optional method `acquire` of `Balancer`.
 *
 * To write your own layer, override the `protected` methods, and call `tell` when their results change.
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
  /** The restrictions on the pick in progress, such as servers to exclude. @internal */
  pickView: PickView | undefined;
  /** Called after this layer has updated a server in the inner balancer. @internal */
  onInnerUpdated: (() => void) | undefined;
  /** Incremented whenever a server is added or removed. @internal */
  revision = 0;
  readonly #servers = new Map<string, LayerServer>();
  /** The inner balancer's revision when its servers were last compared with this layer's. */
  #checkedRevision: number | undefined;

  /**
   * @param inner - the balancer to wrap. It must be empty: add servers to the outermost layer
   * @throws InvalidOptionError
   */
  constructor(inner: Balancer<Context>) {
    const allowed = 'an empty balancer: create it without servers, and add them to the outermost layer';
    this.inner = checkEmpty('inner', inner, allowed);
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
    const weight = state.weight * this.factor(node);
    if (weight !== state.inner.weight) {
      const outerNode = rescaledNode;
      rescaledNode = node;
      try {
        this.#setInnerWeight(node, state, weight);
      } finally {
        rescaledNode = outerNode;
      }
    }
    state.inner.reasons = state.reasons | (this.allows(node) ? 0 : this.ownReasonBit(node));
    setReasons(this.inner, node, state.inner.reasons);
    this.onInnerUpdated?.();
  }

  #setInnerWeight(node: string, state: LayerServer, weight: number): void {
    this.inner.add(node, weight);
    state.inner.weight = weight;
  }

  get nodes(): readonly string[] {
    return [...this.#servers.keys()];
  }

  stateOf(node: string): NodeState | undefined {
    const server = this.#servers.get(node);
    return server && { weight: server.weight, available: server.available };
  }

  /** The balancers that this layer wraps directly, for `walkLayers`. @internal */
  get inside(): readonly Balancer<Context>[] {
    return [this.inner];
  }

  /** A server's state before this layer is applied. @internal */
  memberOf(node: string): ServerState | undefined {
    return this.#servers.get(node);
  }

  /** A server's state after this layer and all inner layers have been applied. @internal */
  innerStateOf(node: string): ServerState | undefined {
    return effectiveState(this.inner, node) ?? this.#servers.get(node)?.inner;
  }

  /** Runs `pick` with the restrictions of `pickView` applied to the inner balancer. @internal */
  withInnerView<T>(pick: () => T): T {
    // A custom strategy is restricted by temporarily marking servers as unavailable. Update first, so that the update
    // cannot overwrite those marks.
    this.update();
    const { excluded = [], lastResort = '' } = this.pickView ?? {};
    const reasonsOf = (node: string): Reasons | undefined => this.#servers.get(node)?.inner.reasons;
    const before = [...excluded, lastResort].map((node) => [node, reasonsOf(node)] as const);
    try {
      return withView(this.inner, this.pickView, pick);
    } finally {
      // For a custom strategy, `withView` resets these servers to their state before the pick. Reapply any change that
      // this layer made during the pick.
      for (const [node, reasons] of before) if (reasonsOf(node) !== reasons) this.tell(node);
    }
  }

  add(node: string, weight = 1): void {
    checkNode(node, weight);
    const state = this.#servers.get(node);
    if (state !== undefined) {
      this.#setInnerWeight(node, state, weight * this.factor(node));
      state.weight = weight;
      return;
    }
    this.inner.add(node, weight);
    this.#servers.set(node, { weight, available: true, reasons: 0, inner: { weight, reasons: 0 } });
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

  setAvailable(node: string, available: boolean): void {
    const reasons = checkBoolean('available', available) ? 0 : pendingReasons(node);
    const state = this.#servers.get(node);
    if (state === undefined || state.reasons === reasons) return;
    const before = state.reasons;
    state.reasons = reasons;
    state.available = available;
    if (isUp(before) !== isUp(reasons)) this.upChanged(node, isUp(reasons));
    if (before === 0 || available) this.availabilityChanged(node, available);
    this.tell(node);
  }

  pick(context: Context): Lease {
    this.update();
    const { revision } = this.inner as Partial<Layer>;
    if (revision !== this.#checkedRevision || this.#servers.size === 0) this.#checkInnerServers(revision);
    return this.given(this.#pickLastResort() ?? this.inner.pick(context));
  }

  /** Refuses servers that were added to the inner balancer, since this layer would have no effect on them. */
  #checkInnerServers(revision: number | undefined): void {
    const unknown = this.inner.nodes.find((node) => !this.#servers.has(node));
    if (unknown !== undefined)
      throw new InvalidOptionError('each server', unknown, 'added to the outermost layer, not to an inner balancer');
    this.#checkedRevision = revision;
  }

  /**
   * Picks the ejected server that the request may use as a last resort, if any. Strategies never choose an ejected
   * server, so the innermost layer requests it by name.
   */
  #pickLastResort(): Lease | undefined {
    const node = this.pickView?.lastResort;
    if (node === undefined || this.inner instanceof Layer || !('pickView' in this.inner)) return undefined;
    return this.inner.pickNode(node);
  }

  pickNode(node: string): Lease | undefined {
    this.update();
    const lease = this.inner.pickNode(node);
    return lease && this.given(lease);
  }
}

/** Yields a balancer and all balancers nested in it, outermost first. */
export function* walkLayers<Context>(balancer: Balancer<Context>): Generator<Balancer<Context>> {
  yield balancer;
  const inside = (balancer as Partial<Layer<Context>>).inside ?? [];
  for (const inner of inside) yield* walkLayers(inner);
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
