/**
 * The queue in which requests wait while every server is at its connection limit. `ConnectionLimits` creates it, and
 * all layers that wrap the `ConnectionLimits` share it.
 */
import type { WaitOptions } from '../../core/calls/policy.ts';
import { WaitingQueue } from '../../core/calls/waiting-queue.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import { INTERNALS } from '../../core/copies.ts';
import { isQuorateError } from '../../core/errors.ts';
import { inMicrotask } from '../../core/microtask.ts';
import { checkOptionKeys } from '../../core/options.ts';
import { checkSignal, timerBackup } from '../../core/waiting/index.ts';
import type { Balancer, PickView } from '../balancer.ts';
import { ANY_SERVER, waitOf } from './wait-keys.ts';

/**
 * How often queued requests retry their pick. Polling is needed because outlier ejections expire lazily during a pick,
 * so no event announces that a server is back.
 */
const POLL_INTERVAL_MS = 100;

/** The internals of a balancer that wraps others. */
export interface WrapperInternals {
  /** The queue of this `ConnectionLimits`, or of one inside this balancer. */
  queue: ServerQueue | undefined;
}

interface Wrapper {
  readonly [INTERNALS]: WrapperInternals;
}

/** The queue of a `ConnectionLimits`, or of a layer around one. */
export function queueOf(balancer: object): ServerQueue | undefined {
  return (balancer as Partial<Wrapper>)[INTERNALS]?.queue;
}

/**
 * Shares an inner balancer's queue with a layer, and adds `acquire` to the layer. If several inner balancers have
 * queues, as groups may, requests wait in the first queue, and the other queues wake it.
 */
export function shareQueue<Context>(layer: Balancer<Context> & Wrapper, inner: Balancer<Context>): void {
  const queue = queueOf(inner);
  if (queue === undefined) return;
  queue.outer = layer[INTERNALS].queue ??= queue;
  if (layer.acquire) return;
  layer.acquire = (context, options) => queue.acquire((view) => layer.pick(context, view), options);
}

interface QueuedPick {
  readonly pick: (view?: PickView) => object;
  /** The wait key from this request's last failed pick. */
  waitKey?: string | undefined;
  /** A server of the group for which that pick had to wait. */
  groupOf?: string | undefined;
}

/**
 * Queues requests while all servers are full. Each request carries the outermost layer's `pick`, so it passes through
 * all layers like any other request. A request that waits for particular servers, such as a retry, does not hold up
 * the others.
 */
export class ServerQueue {
  readonly timeoutMs: number;
  /** The queue that the enclosing layers use, which may be this one; undefined if there are no enclosing layers. */
  outer: ServerQueue | undefined;
  readonly #limit: number;
  readonly #clock: Clock;
  readonly #waiting: WaitingQueue<QueuedPick, object>;
  #isServeScheduled = false;
  /** Whether a queued request would take any server, so that new requests must wait behind it. */
  #isSaturated = false;
  #pollAt = -Infinity;
  #cancelPoll: Cancel | undefined;

  constructor(limit: number, timeoutMs: number, clock: Clock) {
    this.timeoutMs = timeoutMs;
    this.#limit = limit;
    this.#clock = clock;
    this.#waiting = new WaitingQueue('the queue of the balancer', limit, timeoutMs, clock);
  }

  get length(): number {
    return this.#waiting.length;
  }

  /** Resolves with the result of `pick`, as soon as that finds a free server and no other request is ahead. */
  async acquire<T extends object>(pick: (view?: PickView) => T, options: WaitOptions = {}): Promise<T> {
    checkSignal(checkOptionKeys('acquire', options, 'signal timeoutMs priority').signal);
    // Do not refuse the request before it is known whether a server is free for it.
    if (this.#isServeScheduled && this.length >= this.#limit) await Promise.resolve();
    this.checkOpen();
    if (this.length === 0) this.#isSaturated = false;
    const request = { pick };
    const maySkipQueue = this.length === 0 || !(this.#isSaturated || this.#isServeScheduled);
    const lease = maySkipQueue ? this.#pickIfFree(request) : undefined;
    if (lease) return lease as T;
    const waiting = this.#waiting.wait(request, options) as Promise<T>;
    if (this.length === 1) this.#poll();
    else this.#restartLostPoll();
    return await waiting;
  }

  /**
   * Hands the freed capacity to queued requests after a request ends. If other layers wrap this one, that is deferred
   * until they have seen the result, because they may eject the server.
   */
  onRelease(): void {
    if (this.outer === undefined) this.#serve();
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
    inMicrotask(() => {
      this.#serve();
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

  readonly #restartLostPoll = timerBackup(() => this.#poll());

  /** Starts or restarts the poll timer. */
  #poll(): void {
    const now = this.#clock.now();
    // Leave a due timer running, or a stream of new requests could postpone the poll forever.
    if (now < this.#pollAt) this.#cancelPoll?.();
    else this.#pollAt = now + POLL_INTERVAL_MS;
    this.#cancelPoll = this.#clock.after(this.#pollAt - now, () => {
      this.#serve();
      if (this.length > 0) this.#poll();
    });
  }

  /**
   * Retries the pick of each queued request. Once a pick fails, other requests with the same wait key are skipped,
   * since their picks would fail too.
   */
  #serve(): void {
    if (this.length === 0) return;
    const failedWaitKeys = new Set<string | undefined>();
    this.#isSaturated = false;
    // The callback returns a lease to serve a request, `null` to skip it, or `undefined` to stop serving.
    this.#waiting.serve((request) => {
      if (request.waitKey !== undefined && failedWaitKeys.has(request.waitKey)) return null;
      const lease = this.#pickIfFree(request);
      if (lease !== undefined || this.#isSaturated) return lease;
      failedWaitKeys.add(request.waitKey);
      return null;
    });
  }

  /** Picks for a request. Returns undefined if the servers that it would take are full. */
  #pickIfFree(request: QueuedPick): object | undefined {
    const { groupOf } = request;
    try {
      return request.pick(groupOf === undefined ? undefined : { excluded: new Set(), awaitedGroupOf: groupOf });
    } catch (error) {
      if (!isQuorateError(error, 'overloaded')) throw error;
      const wait = waitOf(error);
      request.waitKey = wait?.key;
      request.groupOf = wait?.groupOf;
      this.#isSaturated = request.waitKey === ANY_SERVER;
      return undefined;
    }
  }
}
