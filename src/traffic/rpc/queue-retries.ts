/** Paces the retries of RPC calls that could not be sent because the transport's local send queue was full. */
import type { Clock } from '../../core/clock.ts';
import { isErrorClass, isQuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { KeyedMutex, sleep, waitAtMost } from '../../core/waiting/index.ts';
import type { Attempt } from './attempts.ts';

/** The pause after a retry finds the send queue still full, which gives the queue time to drain. */
const PAUSE_MS = 10;
/** The maximum time that a retry waits behind other retries. It then fails, so that the call can try another server. */
const MAX_WAIT_MS = 1000;

/**
 * Whether an error means that the local send queue is full. Two other errors share the code `overloaded`, and are
 * excluded: a rejection by the server (`RequestError`), and too many pending requests (`OverloadedError`).
 */
export function isQueueFull(error: unknown): boolean {
  return (
    isQuorateError(error, 'overloaded') &&
    !isErrorClass(error, 'RequestError') &&
    !isErrorClass(error, 'OverloadedError')
  );
}

/**
 * Sends the attempts of calls. Once a call has hit a full send queue, its retries are serialised with the other retries
 * to the same server. Each retry encodes its input again, so many concurrent retries would leave no CPU time to drain
 * the queue.
 */
export class QueueRetries {
  readonly #clock: Clock;
  readonly #send: (attempt: Attempt) => Promise<unknown>;
  readonly #queueFullErrorByCall = new WeakMap<object, unknown>();
  readonly #retryMutex = new KeyedMutex<NodeId>('calls that wait for the transport');

  constructor(clock: Clock, send: (attempt: Attempt) => Promise<unknown>) {
    this.#clock = clock;
    this.#send = send;
  }

  request(attempt: Attempt): Promise<unknown> {
    if (this.#queueFullErrorByCall.has(attempt.call)) return this.#sendInTurn(attempt);
    const response = this.#send(attempt);
    response.catch((error: unknown) => isQueueFull(error) && this.#queueFullErrorByCall.set(attempt.call, error));
    return response;
  }

  #sendInTurn(attempt: Attempt): Promise<unknown> {
    const [clock, { to, call, signal, leftMs }] = [this.#clock, attempt];
    const deadline = clock.now() + leftMs;
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    const limit = { clock, signal, what: 'the send queue', timeoutMs: Math.min(leftMs / 2, MAX_WAIT_MS) };
    const sendAndPause = async (): Promise<void> => {
      resolve(this.#send({ ...attempt, leftMs: Math.max(1, deadline - clock.now()) }));
      const wasRefused = promise.then(() => false, isQueueFull);
      // A full queue rejects at once, so wait only 1 ms for that result. If it is still full, hold the lock for a
      // pause.
      if (await waitAtMost({ clock, timeoutMs: 1 }, wasRefused)) await sleep(clock, PAUSE_MS);
    };
    this.#retryMutex
      .startWithin(to, limit, sendAndPause)
      .catch((error: unknown) =>
        reject(isQuorateError(error, 'timeout') && !signal?.aborted ? this.#queueFullErrorByCall.get(call) : error),
      );
    return promise;
  }
}
