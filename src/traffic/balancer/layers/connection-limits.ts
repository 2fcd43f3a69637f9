/**
 * A balancer layer that caps the concurrent requests of each server, and queues requests while all servers are full. It
 * counts requests in `given`, the hook through which `Layer` passes each lease. When a server becomes full or free,
 * `Layer.tell` updates the inner balancer. Inner layers report their own updates through `onTold`, which wakes the
 * queue.
 */
import type { Clock } from '../../../base/core/clock.js';
import { InvalidOptionError, isQuorateError, OverloadedError } from '../../../base/core/errors.js';
import { checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { checkClock } from '../../../base/core/system.js';
import type { WaitOptions } from '../../resilience/policy.js';
import { observeLease, type Balancer, type Lease } from '../balancer.js';
import { Layer, forbidInside, walkLayers } from './layer.js';
import { pickExcept } from './pick-except.js';
import { mayPanic } from './priority-levels.js';
import { queues, ServerQueue } from './server-queue.js';
import { SlowStart } from './slow-start.js';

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
 * Limits each server to `maxPerNode` concurrent requests. Every strategy skips full servers, including hashing. When
 * all servers are full, `acquire` waits, and `pick` throws.
 *
 * The layers around it have `acquire` too. To limit all servers together, or by priority, use `RequestScheduler`.
 *
 * O(1) per request; when a server becomes full or free, O(servers) for most strategies. So choose a limit that is
 * seldom reached.
 */
export class ConnectionLimits<Context = void> extends Layer<Context> implements AsyncDisposable {
  /** The class name as a literal, because minifiers rename classes. @internal */
  static override get name(): string {
    return 'ConnectionLimits';
  }

  readonly #maxPerNode: number;
  /**
   * Whether an inner `PriorityLevels` may enter panic mode, in which it picks even unavailable servers. Full servers
   * must then be excluded from each pick explicitly.
   */
  readonly #mayPanic: boolean;
  /**
   * An inner `SlowStart` layer, if any. Full servers are then blocked with its `setFull`. With `setAvailable`, a server
   * that stops being full would look as if it had recovered, and would restart its slow start.
   */
  readonly #slowStart: SlowStart<Context> | undefined;
  readonly #queue: ServerQueue;
  /** The open requests of each server. A removed server stays until it has none. */
  readonly #inFlight = new Map<string, { count: number }>();
  readonly #full = new Set<string>();

  /** @throws InvalidOptionError, LayerOrderError */
  constructor(inner: Balancer<Context>, options: ConnectionLimitsOptions) {
    super(inner);
    checkOptionKeys('ConnectionLimits', options, 'maxPerNode maxQueued queueTimeoutMs clock');
    checkOptions('options', options, 'an object with maxPerNode');
    const { maxPerNode, maxQueued = 1000, queueTimeoutMs = 5000 } = options;
    const clock = checkClock(options.clock);
    forbidInside(ConnectionLimits, inner, ConnectionLimits, 'only the lower limit would apply; remove one of them');
    this.#slowStart = findSlowStart(inner);
    this.#mayPanic = mayPanic(inner);
    for (const layer of walkLayers(inner)) if (layer instanceof Layer) layer.onTold = () => this.#queue.serveSoon();
    this.#maxPerNode = checkNumber('maxPerNode', maxPerNode, { min: 1 });
    checkNumber('maxQueued', maxQueued, { min: 0 });
    checkNumber('queueTimeoutMs', queueTimeoutMs, { min: 0 });
    this.#queue = new ServerQueue(maxQueued, queueTimeoutMs, clock);
    queues.set(this, this.#queue);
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
  override pick(context: Context): Lease {
    try {
      if (!this.#mayPanic || this.#full.size === 0) return super.pick(context);
      return this.given(pickExcept(this.inner, context, this.#full));
    } catch (error) {
      if (isQuorateError(error, 'no-node') && this.#isAnyFull())
        throw new OverloadedError('every server', this.#maxPerNode, { cause: error });
      throw error;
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
    return this.#queue.acquire(() => this.pick(context), options);
  }

  override add(node: string, weight?: number): void {
    super.add(node, weight);
    this.#queue.serveSoon();
  }

  override remove(node: string): boolean {
    const removed = super.remove(node);
    this.#queue.serveSoon();
    return removed;
  }

  override setAvailable(node: string, available: boolean): void {
    super.setAvailable(node, available);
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
    if (!this.#inFlight.has(node)) this.#inFlight.set(node, { count: 0 });
  }

  protected override removed(node: string): void {
    if (this.inFlight(node) === 0) this.#inFlight.delete(node);
  }

  protected override allows(node: string): boolean {
    return this.#slowStart !== undefined || !this.#full.has(node);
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
    if (isFull) this.#full.add(node);
    else this.#full.delete(node);
    if (this.#slowStart === undefined) this.tell(node);
    else this.#slowStart.setFull(node, isFull);
  }

  /** Whether any available server is full, so that waiting can help. */
  #isAnyFull(): boolean {
    for (const node of this.#full) if (this.wasToldAvailable(node)) return true;
    return false;
  }
}

/** Throws for a server that was added directly to an inner balancer, since this layer cannot limit it. */
function throwUnknownServer({ node }: Lease): never {
  throw new InvalidOptionError('the picked server', node, 'added to the outermost layer, not to an inner balancer');
}

/** Finds the inner `SlowStart` layer. @throws LayerOrderError if it is inside a grouping layer */
function findSlowStart<Context>(balancer: Balancer<Context>): SlowStart<Context> | undefined {
  if (balancer instanceof SlowStart) return balancer as SlowStart<Context>;
  if (balancer instanceof Layer) return findSlowStart((balancer as Layer<Context>).inside[0]!);
  const problem = 'in a group, a server that was full for a moment would start slowly';
  forbidInside(ConnectionLimits, balancer, SlowStart, `${problem}; use SlowStart around ${balancer.constructor.name}`);
  return undefined;
}
