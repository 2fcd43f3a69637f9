/**
 * A balancer layer that caps the concurrent requests of each server, and queues requests while all servers are full. It
 * counts requests in `given`, the hook through which `Layer` passes each lease. When a server becomes full or free,
 * `Layer.tell` updates the inner balancer. Inner layers report their own updates through `onInnerUpdated`, which wakes
 * the queue.
 */
import type { WaitOptions } from '../../core/calls/policy.ts';
import type { Clock } from '../../core/clock.ts';
import { INTERNALS } from '../../core/copies.ts';
import { InvalidOptionError, isQuorateError, OverloadedError } from '../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { systemClock } from '../../core/system.ts';
import { observeLease, type Balancer, type Lease, type PickView } from '../balancer.ts';
import { EJECTED, FULL, MAINTENANCE, type Reasons } from '../reasons.ts';
import { Layer, forbidInside, walkLayers } from './layer.ts';
import { ServerQueue } from './server-queue.ts';
import { tagWithWaitKey } from './wait-keys.ts';

/** Options of {@link ConnectionLimits}. */
export interface ConnectionLimitsOptions {
  /** The maximum number of concurrent requests per server. */
  readonly maxPerNode: number;
  /** How many requests may wait. @defaultValue 1000 */
  readonly maxQueued?: number;
  /**
   * The longest time that a request waits in the queue, in milliseconds.
   *
   * @defaultValue 5000: users seldom wait longer
   */
  readonly queueTimeoutMs?: number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/**
 * Limits each server to `maxPerNode` concurrent requests. Strategies skip full servers. When all servers are full,
 * `acquire` waits, and `pick` throws. The same happens if the server of a request's session or hashed key is full.
 *
 * The layers around it have `acquire` too. To limit all servers together, or by priority, use `RequestScheduler`.
 *
 * O(1) per request. A pick takes O(servers) if the strategy's first choice is full.
 *
 * - After `close()`, `acquire` rejects with the code `closed`.
 * - In TypeScript, `acquire` is an optional method of `Balancer`. If each group has its own limits, the groups share
 *   one queue.
 * - After a failed connection, a retry waits in the queue for another server. While an attempt is running, a hedged
 *   request is sent only if a server is free.
 */
export class ConnectionLimits<Context = void> extends Layer<Context> implements AsyncDisposable {
  /** The class name as a literal, because minifiers rename classes. @internal */
  static override get name(): string {
    return 'ConnectionLimits';
  }

  readonly #maxPerNode: number;
  readonly #queue: ServerQueue;
  /** The open requests of each server. A removed server stays until it has none. */
  readonly #inFlight = new Map<string, { count: number }>();
  readonly #fullNodes = new Set<string>();

  /** @throws InvalidOptionError, LayerOrderError */
  constructor(inner: Balancer<Context>, options: ConnectionLimitsOptions) {
    super(inner);
    checkOptionKeys('ConnectionLimits', options, 'maxPerNode maxQueued queueTimeoutMs clock');
    const { maxPerNode, maxQueued = 1000, queueTimeoutMs = 5000 } = options;
    const clock = options.clock ?? systemClock;
    forbidInside(ConnectionLimits, inner, ConnectionLimits, 'only the lower limit would apply; remove one of them');
    for (const layer of walkLayers(inner))
      if (layer instanceof Layer) layer.onInnerUpdated = () => this.#queue.serveSoon();
    this.#maxPerNode = checkNumber('maxPerNode', maxPerNode, { min: 1 });
    checkNumber('maxQueued', maxQueued, { min: 0 });
    checkNumber('queueTimeoutMs', queueTimeoutMs, { min: 0 });
    this.#queue = this[INTERNALS].queue = new ServerQueue(maxQueued, queueTimeoutMs, clock);
  }

  /** The number of queued requests. */
  get queued(): number {
    return this.#queue.length;
  }

  /** The number of open requests on a server. */
  inFlight(node: string): number {
    return this.#inFlight.get(node)?.count ?? 0;
  }

  /**
   * Picks a server that is not full, without waiting.
   *
   * @throws NoNodeError; OverloadedError when all available servers are full
   */
  override pick(context: Context, view?: PickView): Lease {
    try {
      return super.pick(context, view);
    } catch (error) {
      if (!isQuorateError(error, 'no-node') || !this.#isAnyFull(view)) throw error;
      const overload = new OverloadedError('every server', this.#maxPerNode, { cause: error });
      throw tagWithWaitKey(overload, { except: view?.excluded });
    }
  }

  /**
   * Waits in the queue until a server is free, and picks it.
   *
   * @throws NoNodeError if all servers are down; OverloadedError if the queue is full, or a request of higher priority
   * displaces this one; TimeoutError with outcome `failed` if the wait takes too long; ClosedError after `close`; the
   * signal's reason if it aborts
   */
  acquire(context: Context, options: WaitOptions = {}): Promise<Lease> {
    return this.#queue.acquire((view) => this.pick(context, view), options);
  }

  override add(node: string, weight?: number, isRescaling?: boolean): void {
    super.add(node, weight, isRescaling);
    this.#queue.serveSoon();
  }

  override remove(node: string): boolean {
    const removed = super.remove(node);
    this.#queue.serveSoon();
    return removed;
  }

  override setAvailable(node: string, available: boolean, reasons?: number): void {
    super.setAvailable(node, available, reasons);
    this.#queue.serveSoon();
  }

  /** Rejects all queued requests, and later calls of `acquire`. Open requests continue. Safe to call twice. */
  close(): Promise<void> {
    this.#queue.close();
    return Promise.resolve();
  }

  /** The same as {@link ConnectionLimits.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  protected override added(node: string): void {
    this.#inFlight.getOrInsert(node, { count: 0 });
  }

  protected override removed(node: string): void {
    if (this.inFlight(node) === 0) this.#inFlight.delete(node);
  }

  protected override allows(node: string): boolean {
    return !this.#fullNodes.has(node);
  }

  /** Why this layer blocks a server. If the server is not full, a subclass's `allows` has blocked it. @internal */
  protected override ownReasonBit(node: string): Reasons {
    return this.#fullNodes.has(node) ? FULL : MAINTENANCE;
  }

  protected override given(lease: Lease): Lease {
    const { node } = lease;
    const requests = this.#inFlight.get(node) ?? throwUnknownServer(lease);
    if (++requests.count === this.#maxPerNode) this.#setFull(node, true);
    return observeLease(lease, () => {
      if (requests.count-- === this.#maxPerNode) this.#setFull(node, false);
      if (requests.count === 0 && !this.has(node)) this.#inFlight.delete(node);
      this.#queue.onRelease();
    });
  }

  #setFull(node: string, isFull: boolean): void {
    if (isFull) this.#fullNodes.add(node);
    else this.#fullNodes.delete(node);
    this.tell(node);
  }

  /** Whether any server that the request could use is merely full. If so, the request can wait for that server. */
  #isAnyFull(view: PickView | undefined): boolean {
    for (const node of this.#fullNodes) {
      const { weight = 0, reasons = 0 } = this.innerStateOf(node) ?? {};
      // Ignore ejection: once an ejected server has capacity, it can be picked as a last resort.
      if (weight > 0 && (reasons & ~EJECTED) === FULL && !view?.excluded.has(node)) return true;
    }
    return false;
  }
}

/** Throws for a server that was added directly to an inner balancer, since this layer cannot limit it. */
function throwUnknownServer({ node }: Lease): never {
  throw new InvalidOptionError('the picked server', node, 'added to the outermost layer, not to an inner balancer');
}
