import { isQuorateError, OverloadedError } from '../../../core/errors.ts';
import { Slots } from '../../../core/waiting/index.ts';
import { unavailableError } from '../../../engines/client/errors.ts';

/** The maximum number of queued requests per limiter. */
export const MAX_QUEUED = 10_000;

/**
 * Limits concurrent requests and queues the rest: each request needs a connection, and an agent allows 200 per address.
 * When a request times out, all queued requests are failed too. Their own timeouts have not started yet, so they could
 * otherwise wait far longer than the timeout.
 */
export class RequestLimiter {
  readonly #slots: Slots;

  constructor(concurrency: number) {
    this.#slots = new Slots(concurrency);
  }

  /** Runs the request as soon as a slot is free. @throws OverloadedError; the reason of the signal */
  async run<Result>(signal: AbortSignal | undefined, request: () => Promise<Result>): Promise<Result> {
    if (!this.#slots.tryAcquire()) {
      signal?.throwIfAborted();
      if (this.#slots.waiting >= MAX_QUEUED) throw new OverloadedError('the queue of calls to Consul', MAX_QUEUED);
      await this.#slots.acquire(signal);
    }
    try {
      return await request();
    } catch (cause) {
      if (signal?.aborted !== true && isQuorateError(cause, 'timeout')) {
        const error = unavailableError('Consul', 'an earlier request has timed out', { cause, outcome: 'failed' });
        this.#slots.rejectWaiting(error);
      }
      throw cause;
    } finally {
      this.#slots.release();
    }
  }
}
