import { unlessAborted } from '../../core/waiting/index.ts';

/**
 * A shared request. `signal` aborts when all callers have given up, and `partitions` is the union of the callers'
 * partitions.
 */
type Request<Answer> = (signal: AbortSignal, partitions: readonly number[]) => Promise<Answer>;

/** One request and its waiting callers. */
interface SharedRequest {
  readonly answer: Promise<unknown>;
  readonly abandoned: AbortController;
  readonly partitions: Set<number>;
  callers: number;
  isSent: boolean;
}

/**
 * Coalesces identical requests (single flight). A caller never joins a request that was already sent, since its
 * response could predate the call. Such callers share the next request.
 */
export class SharedRequests {
  /** The newest request for each key. */
  readonly #requests = new Map<string, SharedRequest>();

  /**
   * Runs `request`, or joins an unsent request with the same key.
   *
   * @throws the request's error; the signal's abort reason
   */
  async ask<Answer>(
    key: string,
    signal: AbortSignal,
    request: Request<Answer>,
    partitions: Iterable<number> = [],
  ): Promise<Answer> {
    signal.throwIfAborted();
    const newest = this.#requests.get(key);
    const shared = newest?.isSent === false ? newest : queueRequest(newest, request);
    this.#requests.set(key, shared);
    shared.callers++;
    for (const partition of partitions) shared.partitions.add(partition);
    try {
      return (await unlessAborted(shared.answer, signal)) as Answer;
    } finally {
      if (--shared.callers === 0) {
        if (this.#requests.get(key) === shared) this.#requests.delete(key);
        if (signal.aborted) shared.abandoned.abort(signal.reason);
      }
    }
  }
}

/** Creates a shared request that is sent once `previous` has settled. */
function queueRequest(previous: SharedRequest | undefined, request: Request<unknown>): SharedRequest {
  const abandoned = new AbortController();
  const send = (): Promise<unknown> => {
    shared.isSent = true;
    abandoned.signal.throwIfAborted();
    return unlessAborted(request(abandoned.signal, [...shared.partitions]), abandoned.signal);
  };
  const answer = Promise.resolve(previous?.answer).then(send, send);
  const shared: SharedRequest = { answer, abandoned, partitions: new Set(), callers: 0, isSent: false };
  return shared;
}
