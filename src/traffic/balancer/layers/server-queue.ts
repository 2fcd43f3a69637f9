import type { Cancel, Clock } from '../../../base/core/clock.js';
import { isQuorateError } from '../../../base/core/errors.js';
import { checkOptionKeys } from '../../../base/core/options.js';
import { checkSignal } from '../../../base/waiting/index.js';
import type { WaitOptions } from '../../resilience/policy.js';
import { WaitingQueue } from '../../resilience/waiting-queue.js';
import type { Balancer } from '../balancer.js';

/**
 * How often queued requests retry their pick. Polling is needed because only a pick notices that an ejection has
 * expired.
 */
const POLL_INTERVAL_MS = 100;

/** The queue of each `ConnectionLimits`, and of each layer around one. */
export const queues = /* @__PURE__ */ new WeakMap<object, ServerQueue>();

/**
 * Shares an inner balancer's queue with a layer, and adds `acquire` to the layer. If several inner balancers have
 * queues, as groups may, requests wait in the first queue, and the other queues wake it.
 */
export function shareQueue<Context>(layer: Balancer<Context>, inner: Balancer<Context>): void {
  const queue = queues.get(inner);
  if (queue === undefined) return;
  queue.outer = queues.get(layer) ?? queue;
  if (queues.has(layer)) return;
  queues.set(layer, queue);
  if (layer.acquire) return;
  layer.acquire = (context, options) => queue.acquire(() => layer.pick(context), options);
}

/**
 * Queues requests while all servers are full. Each request carries the outermost layer's `pick`, so it passes through
 * all layers like any other request.
 */
export class ServerQueue {
  readonly timeoutMs: number;
  /** The queue that the enclosing layers use, which may be this one; undefined if there are no enclosing layers. */
  outer: ServerQueue | undefined;
  readonly #clock: Clock;
  readonly #waiting: WaitingQueue<() => object, object>;
  #isServeScheduled = false;
  #cancelPoll: Cancel | undefined;

  constructor(limit: number, timeoutMs: number, clock: Clock) {
    this.timeoutMs = timeoutMs;
    this.#clock = clock;
    this.#waiting = new WaitingQueue('the queue of the balancer', limit, timeoutMs, clock);
  }

  get length(): number {
    return this.#waiting.length;
  }

  /** Resolves with the result of `pick`, as soon as that finds a free server and no other request is ahead. */
  async acquire<T extends object>(pick: () => T, options: WaitOptions = {}): Promise<T> {
    checkSignal(checkOptionKeys('acquire', options, 'signal timeoutMs priority').signal);
    this.checkOpen();
    const free = this.length === 0 ? pickIfFree(pick) : undefined;
    if (free) return free;
    const waiting = this.#waiting.wait(pick, options) as Promise<T>;
    waiting.catch(() => this.serveSoon()); // a retry that avoided a free server may have blocked the requests behind it
    this.#poll();
    return await waiting;
  }

  /**
   * Serves the queue after a request ends. This is deferred if there are enclosing layers, which may eject the server
   * once they see the result.
   */
  onRelease(): void {
    if (this.outer === undefined) this.#waiting.serve(pickIfFree);
    else this.serveSoon();
  }

  /**
   * Serves the queue in a microtask, so that no request sees a half-applied server list, which may still be rolled
   * back.
   */
  serveSoon(): void {
    if (this.outer !== this) this.outer?.serveSoon();
    if (this.#isServeScheduled || this.length === 0) return;
    this.#isServeScheduled = true;
    queueMicrotask(() => {
      this.#waiting.serve(pickIfFree);
      this.#isServeScheduled = false; // reset last, or a pick that changes availability would loop forever
    });
  }

  /** @throws ClosedError after `close` */
  checkOpen(): void {
    this.#waiting.checkOpen();
  }

  close(): void {
    this.#waiting.close();
    this.#cancelPoll?.();
  }

  #poll(): void {
    this.#cancelPoll ??= this.#clock.after(POLL_INTERVAL_MS, () => {
      this.#cancelPoll = undefined;
      this.#waiting.serve(pickIfFree);
      if (this.length > 0) this.#poll();
    });
  }
}

/** Returns undefined if all servers are full, and null if the strategy refuses only this request. */
function pickIfFree<T>(pick: () => T): T | undefined | null {
  try {
    return pick();
  } catch (error) {
    if (!isQuorateError(error, 'overloaded')) throw error;
    return isQuorateError(error.cause, 'no-node') ? undefined : null;
  }
}
