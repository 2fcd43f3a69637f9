/**
 * The queue in which requests wait while every server is at its connection limit. `ConnectionLimits` creates it, and
 * all layers that wrap the `ConnectionLimits` share it.
 */
import type { Cancel, Clock } from '../../../base/core/clock.js';
import { isQuorateError } from '../../../base/core/errors.js';
import { checkOptionKeys } from '../../../base/core/options.js';
import { checkSignal } from '../../../base/waiting/index.js';
import type { WaitOptions } from '../../resilience/policy.js';
import { WaitingQueue } from '../../resilience/waiting-queue.js';
import type { Balancer } from '../balancer.js';

/**
 * How often queued requests retry their pick. Polling is needed because outlier ejections expire lazily during a pick,
 * so no event announces that a server is back.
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
    // If this request times out or is aborted, serve the queue again: it may have been a retry that was avoiding a free
    // server, which the next request can use.
    waiting.catch(() => this.serveSoon());
    this.#poll();
    return await waiting;
  }

  /**
   * Hands the freed capacity to queued requests after a request ends. If other layers wrap this one, that is deferred
   * until they have seen the result, because they may eject the server.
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

  /** Checks that the queue has not been closed. @throws ClosedError */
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

/**
 * Calls `pick` for a waiting request, and converts `overloaded` errors to values: undefined if all servers are full,
 * and null if only this request cannot be placed, so that later ones may still be served.
 */
function pickIfFree<T>(pick: () => T): T | undefined | null {
  try {
    return pick();
  } catch (error) {
    if (!isQuorateError(error, 'overloaded')) throw error;
    return isQuorateError(error.cause, 'no-node') ? undefined : null;
  }
}
