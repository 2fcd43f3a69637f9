import type { Cancel, Clock } from '../../../base/core/clock.js';
import { isQuorateError, OverloadedError } from '../../../base/core/errors.js';
import { checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { checkClock } from '../../../base/core/system.js';
import { checkSignal } from '../../../base/waiting/index.js';
import type { WaitOptions } from '../../resilience/policy.js';
import { WaitingQueue } from '../../resilience/waiting-queue.js';
import { heardLease, type Balancer, type Lease } from '../balancer.js';
import { Layer, refuseInside, withAllInside } from './layer.js';
import { pickExcept } from './pick-except.js';
import { PriorityLevels } from './priority-levels.js';
import { SlowStart } from './slow-start.js';

/**
 * How often servers are tried while requests wait, in milliseconds: that an ejection is over, for instance, only a pick notices.
 */
const TRY_EVERY_MS = 100;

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
 * Make it the outermost layer, or put it directly inside `CookieSessions`: other layers do not pass on `acquire`. To
 * limit all servers together, or by priority, use `RequestScheduler`.
 *
 * O(1) per request; when a server becomes full or free, O(servers) for most strategies. So choose a limit that is
 * seldom reached.
 */
export class ConnectionLimits<Context = void> extends Layer<Context> implements AsyncDisposable {
  /** Literal, since builds that minify rename classes. @internal */
  static override get name(): string {
    return 'ConnectionLimits';
  }

  readonly #maxPerNode: number;
  readonly #clock: Clock;
  /** Whether what is inside may panic, and then gives requests to nodes of which it was told that they are not available. */
  readonly #mayPanic: boolean;
  readonly #queue: WaitingQueue<Context, Lease>;
  /** Requests of nodes, 0 or more; of those that were removed while they have any. */
  readonly #inFlight = new Map<string, { count: number }>();
  /** Nodes that have as many as they may. */
  readonly #full = new Set<string>();
  #willServe = false;
  #stopTrying: Cancel | undefined;

  /** @throws InvalidOptionError, LayerOrderError */
  constructor(inner: Balancer<Context>, options: ConnectionLimitsOptions) {
    super(inner);
    checkOptionKeys('ConnectionLimits', options, 'maxPerNode maxQueued queueTimeoutMs clock');
    checkOptions('options', options, 'an object with maxPerNode');
    const { maxPerNode, maxQueued = 1000, queueTimeoutMs = 5000 } = options;
    const clock = checkClock(options.clock);
    refuseInside(ConnectionLimits, inner, ConnectionLimits, 'only the lower limit would apply; remove one of them');
    const harm = 'a server that was full for a moment would start slowly';
    refuseInside(ConnectionLimits, inner, SlowStart, `${harm}; use SlowStart around ConnectionLimits`);
    const within = [...withAllInside(inner)];
    this.#mayPanic = within.some((inside) => inside instanceof PriorityLevels);
    for (const inside of within) if (inside instanceof Layer) inside.onTold = () => this.#serveSoon();
    this.#maxPerNode = checkNumber('maxPerNode', maxPerNode, { min: 1 });
    checkNumber('maxQueued', maxQueued, { min: 0 });
    checkNumber('queueTimeoutMs', queueTimeoutMs, { min: 0 });
    this.#clock = clock;
    this.#queue = new WaitingQueue('the queue of the balancer', maxQueued, queueTimeoutMs, clock);
  }

  /** How many requests wait. */
  get queued(): number {
    return this.#queue.length;
  }

  /** The number of open requests on a server. */
  inFlight(node: string): number {
    return this.#inFlight.get(node)?.count ?? 0;
  }

  /**
   * Picks a server that is not full, without waiting. @throws NoNodeError; OverloadedError when all available servers
   * are full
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
  async acquire(context: Context, options: WaitOptions = {}): Promise<Lease> {
    checkSignal(checkOptionKeys('acquire', options, 'signal timeoutMs priority').signal);
    const free = this.#queue.length === 0 ? this.#pickIfFree(context) : undefined;
    if (free) return free;
    const waiting = this.#queue.wait(context, options);
    this.#keepTrying();
    return await waiting;
  }

  override add(node: string, weight?: number): void {
    super.add(node, weight);
    this.#serveSoon();
  }

  override remove(node: string): boolean {
    const removed = super.remove(node);
    this.#serveSoon();
    return removed;
  }

  override setAvailable(node: string, available: boolean): void {
    super.setAvailable(node, available);
    this.#serveSoon();
  }

  /** Rejects all queued requests. Open requests continue. Safe to call twice. */
  close(): Promise<void> {
    this.#queue.close();
    this.#stopTrying?.();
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
    return !this.#full.has(node);
  }

  protected override given(lease: Lease): Lease {
    const { node } = lease;
    const requests = this.#inFlight.get(node)!;
    if (++requests.count === this.#maxPerNode) {
      this.#full.add(node);
      this.tell(node);
    }
    return heardLease(lease, () => {
      if (requests.count-- === this.#maxPerNode) {
        this.#full.delete(node);
        this.tell(node);
      }
      if (requests.count === 0 && !this.has(node)) this.#inFlight.delete(node);
      this.#serve();
    });
  }

  /** When all has been said: a list of nodes comes as many changes, and is taken back if one of them is refused. */
  #serveSoon(): void {
    if (this.#willServe || this.#queue.length === 0) return;
    this.#willServe = true;
    queueMicrotask(() => {
      this.#willServe = false;
      this.#serve();
    });
  }

  #keepTrying(): void {
    this.#stopTrying ??= this.#clock.after(TRY_EVERY_MS, () => {
      this.#stopTrying = undefined;
      this.#serve();
      if (this.#queue.length > 0) this.#keepTrying();
    });
  }

  #serve(): void {
    this.#queue.serve((context) => this.#pickIfFree(context));
  }

  /** Undefined when there is no node for anybody, null when what is inside refuses this request only. */
  #pickIfFree(context: Context): Lease | undefined | null {
    try {
      return this.pick(context);
    } catch (error) {
      if (!isQuorateError(error, 'overloaded')) throw error;
      return isQuorateError(error.cause, 'no-node') ? undefined : null;
    }
  }

  /** Whether there is a node for which to wait. */
  #isAnyFull(): boolean {
    for (const node of this.#full) if (this.wasToldAvailable(node)) return true;
    return false;
  }
}
