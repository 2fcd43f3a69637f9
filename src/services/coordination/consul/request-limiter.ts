import { isQuorateError, OverloadedError } from '../../../base/core/errors.ts';
import { unlessAborted } from '../../../base/waiting/index.ts';
import { unavailableError } from '../../../io/client/errors.ts';

/** The maximum number of queued requests per limiter. */
export const MAX_QUEUED = 10_000;

/**
 * Limits concurrent requests and queues the rest: each request needs a connection, and an agent allows 200 per address.
 * When a request times out, all queued requests are failed too. Their own timeouts have not started yet, so they could
 * otherwise wait far longer than the timeout.
 */
export class RequestLimiter {
  readonly #queue = new Set<PromiseWithResolvers<void>>();
  #freeSlots: number;

  constructor(concurrency: number) {
    this.#freeSlots = concurrency;
  }

  /** Runs the request as soon as a slot is free. @throws OverloadedError; the reason of the signal */
  async run<Result>(signal: AbortSignal | undefined, request: () => Promise<Result>): Promise<Result> {
    if (this.#freeSlots > 0) this.#freeSlots--;
    else await this.#waitForSlot(signal);
    try {
      return await request();
    } catch (cause) {
      if (signal?.aborted !== true && isQuorateError(cause, 'timeout')) {
        const error = unavailableError('Consul', 'an earlier request has timed out', { cause, outcome: 'failed' });
        for (const { reject } of this.#queue) reject(error);
        this.#queue.clear();
      }
      throw cause;
    } finally {
      this.#releaseSlot();
    }
  }

  async #waitForSlot(signal: AbortSignal | undefined): Promise<void> {
    signal?.throwIfAborted();
    if (this.#queue.size >= MAX_QUEUED) throw new OverloadedError('the queue of calls to Consul', MAX_QUEUED);
    const waiter = Promise.withResolvers<void>();
    this.#queue.add(waiter);
    try {
      await unlessAborted(waiter.promise, signal);
    } catch (error) {
      // The request may have been granted a slot just as it was aborted. If so, release the slot.
      if (!this.#queue.delete(waiter)) waiter.promise.then(() => this.#releaseSlot()).catch(() => {});
      throw error;
    }
  }

  #releaseSlot(): void {
    const [next] = this.#queue;
    if (next === undefined) return void this.#freeSlots++;
    this.#queue.delete(next);
    next.resolve();
  }
}
