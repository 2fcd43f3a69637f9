import type { Clock } from '../../base/core/clock.js';
import { hasBrand, isQuorateError } from '../../base/core/errors.js';
import type { NodeId } from '../../base/core/node-id.js';
import { deferred, KeyedMutex, sleep, waitAtMost } from '../../base/waiting/index.js';
import type { Attempt } from './attempts.js';

/** How long a send queue can drain before the next retry. */
const PAUSE_MS = 10;
/** How long a retry waits for its turn, before the call may pick another server. */
const MAX_WAIT_MS = 1000;

/** A server's refusal is a `RequestError`, and the limit on pending requests is an `OverloadedError`. */
export function isQueueFull(error: unknown): boolean {
  return isQuorateError(error, 'overloaded') && !hasBrand(error, 'RequestError') && !hasBrand(error, 'OverloadedError');
}

/**
 * Lets the calls that a full send queue has refused retry one at a time. Each retry encodes its input again, so
 * independent retries of a large burst would leave no CPU time to empty the queue.
 */
export class QueueRetries {
  readonly #clock: Clock;
  readonly #send: (attempt: Attempt) => Promise<unknown>;
  readonly #refusalByCall = new WeakMap<object, unknown>();
  readonly #turns = new KeyedMutex<NodeId>('calls that wait for the transport');

  constructor(clock: Clock, send: (attempt: Attempt) => Promise<unknown>) {
    this.#clock = clock;
    this.#send = send;
  }

  request(attempt: Attempt): Promise<unknown> {
    if (this.#refusalByCall.has(attempt.call)) return this.#sendInTurn(attempt);
    const response = this.#send(attempt);
    response.catch((error: unknown) => isQueueFull(error) && this.#refusalByCall.set(attempt.call, error));
    return response;
  }

  #sendInTurn(attempt: Attempt): Promise<unknown> {
    const [clock, { to, call, signal, leftMs }] = [this.#clock, attempt];
    const deadline = clock.now() + leftMs;
    const { promise, resolve, reject } = deferred<unknown>();
    const limit = { clock, signal, what: 'the send queue', timeoutMs: Math.min(leftMs / 2, MAX_WAIT_MS) };
    const sendAndPause = async (): Promise<void> => {
      resolve(this.#send({ ...attempt, leftMs: Math.max(1, deadline - clock.now()) }));
      const wasRefused = promise.then(() => false, isQueueFull);
      if (await waitAtMost({ clock, timeoutMs: 1 }, wasRefused)) await sleep(clock, PAUSE_MS);
    };
    this.#turns
      .startWithin(to, limit, sendAndPause)
      .catch((error: unknown) =>
        reject(isQuorateError(error, 'timeout') && !signal?.aborted ? this.#refusalByCall.get(call) : error),
      );
    return promise;
  }
}
