import { isQuorateError, OverloadedError } from '../../../base/core/errors.js';
import { deferred, unlessAborted, type Deferred } from '../../../base/waiting/index.js';
import { unavailableError } from '../../../io/client/errors.js';

/** How many requests may wait in a lane. */
export const MOST_QUEUED = 10_000;

/**
 * Lets a few requests run at once, and the others in turn: each takes a connection, and an agent allows 200 from one address. The time
 * of a request begins with its turn, so the others fail with one that has no answer.
 */
export class Lane {
  readonly #queue = new Set<Deferred<void>>();
  #free: number;

  constructor(width: number) {
    this.#free = width;
  }

  /** @throws OverloadedError; the reason of the signal */
  async run<Result>(signal: AbortSignal | undefined, request: () => Promise<Result>): Promise<Result> {
    if (this.#free > 0) this.#free--;
    else await this.#untilTurn(signal);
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
      this.#passOn();
    }
  }

  async #untilTurn(signal: AbortSignal | undefined): Promise<void> {
    signal?.throwIfAborted();
    if (this.#queue.size >= MOST_QUEUED) throw new OverloadedError('the queue of calls to Consul', MOST_QUEUED);
    const turn = deferred();
    this.#queue.add(turn);
    try {
      await unlessAborted(turn.promise, signal);
    } catch (error) {
      // It may have got its turn in the same moment.
      if (!this.#queue.delete(turn)) turn.promise.then(() => this.#passOn()).catch(() => {});
      throw error;
    }
  }

  #passOn(): void {
    const [next] = this.#queue;
    if (next === undefined) return void this.#free++;
    this.#queue.delete(next);
    next.resolve();
  }
}
