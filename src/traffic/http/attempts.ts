/** The retry rules for HTTP requests, shared by `balancedFetch` and the reverse proxy. */
import type { Lease, PickView } from '../../balancer/balancer.ts';
import type { HttpRequest } from '../../balancer/keys/http-request.ts';
import { AttemptTracker } from '../../balancer/layers/attempts.ts';
import { isQuorateError } from '../../core/errors.ts';
import { NoAnswerError, type FailedAttempt } from './errors.ts';
import { mayRepeatCall, parseErrorField } from './failed-calls.ts';
import type { ServerPool } from './server-pool.ts';
import type { ServerLease } from './server.ts';

/** The idempotent methods (RFC 9110, section 9.2.2). */
const IDEMPOTENT: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS', 'TRACE', 'PUT', 'DELETE']);

/** The request fields that decide whether a retry is safe. */
export interface RetryableRequest extends HttpRequest {
  readonly url: string;
  /** The HTTP method, in upper case. */
  readonly method: string;
  /** Whether the whole request, including its body, can be sent again. */
  readonly canRepeat: boolean;
}

/** Whether a request is safe to retry even if a server may already have processed it. */
export function isRepeatable({ canRepeat, method }: RetryableRequest): boolean {
  return canRepeat && IDEMPOTENT.has(method);
}

/** The retry state of a request whose first attempt failed. Decides whether to retry, and builds the final error. */
export class HttpAttempts {
  readonly #pool: ServerPool;
  readonly #request: RetryableRequest;
  readonly #tracker: AttemptTracker<HttpRequest>;
  readonly #failedAttempts: FailedAttempt[] = [];
  /** Servers that got the request, and did not answer in time. */
  readonly #timedOutServers = new Set<string>();
  #mayHaveTakenEffect = false;

  /** @param deadline - when the request times out, by the pool's clock */
  constructor(
    pool: ServerPool,
    request: RetryableRequest,
    deadline: number,
    first: ServerLease,
    balancer = pool.balancer,
  ) {
    const { budget, maxAttempts, defaults, clock } = pool;
    this.#pool = pool;
    this.#request = request;
    this.#tracker = new AttemptTracker<HttpRequest>(balancer, request, {
      budget,
      maxAttempts,
      defaults,
      clock,
      deadline,
    });
    this.#tracker.recordAttempt(first.server.url);
  }

  /** How much time is left for further attempts. */
  get remainingMs(): number {
    return this.#tracker.remainingMs;
  }

  /** Whether a server is up, and this request has not failed to reach it. */
  seemsUp(url: string): boolean {
    return this.#pool.isUp(url) && !this.#tracker.unreachable.has(url);
  }

  /**
   * Records an attempt that got no response, and returns the next server if a retry is safe. Prefers untried servers,
   * and never picks a server that timed out on this request.
   *
   * @param notSent - whether the request certainly never reached the server
   * @param signal - cancels the wait for a free server, if the pool has a queue
   */
  afterError(
    lease: ServerLease,
    error: unknown,
    notSent: boolean,
    signal?: AbortSignal,
  ): ServerLease | undefined | Promise<ServerLease | undefined> {
    if (notSent) this.#tracker.unreachable.add(lease.server.url);
    this.#mayHaveTakenEffect ||= !notSent;
    if (!notSent && isQuorateError(error, 'timeout')) this.#timedOutServers.add(lease.server.url);
    this.#recordFailure(lease, error);
    if (!(notSent ? this.#request.canRepeat : isRepeatable(this.#request))) return undefined;
    if (this.#pool.queue !== undefined && this.#timedOutServers.size === 0)
      return this.#nextServer(() => this.#tracker.tryOther()) ?? this.#waitForServer(signal);
    return this.#nextServer(() => this.#tracker.tryOther() ?? this.#tracker.tryOther(this.#timedOutServers));
  }

  /**
   * Returns another server if the response signals a temporary failure and a retry is safe. An RPC server signals this
   * with its error code, other servers with 502, 503 or 504.
   *
   * @param errorField - the response's `quorate-error` header, in which an RPC server gives its error code
   */
  afterAnswer(lease: ServerLease, status: number, errorField?: string | null): ServerLease | undefined {
    const error = parseErrorField(errorField);
    const mayRepeat =
      error === undefined
        ? status >= 502 && status <= 504 && isRepeatable(this.#request)
        : this.#request.canRepeat && mayRepeatCall(error, isRepeatable(this.#request));
    if (!mayRepeat) return undefined;
    this.#mayHaveTakenEffect ||= error?.outcome !== 'failed';
    this.#recordFailure(lease, error ?? new Error(`answered ${status}`));
    return this.#nextServer(() => this.#tracker.tryOther());
  }

  /**
   * Adjusts the last response's `quorate-error` header: its outcome becomes `unknown` if an earlier attempt may have
   * taken effect.
   */
  errorField(lastValue: string): string {
    return this.#mayHaveTakenEffect ? lastValue.replace(/; failed$/, '; unknown') : lastValue;
  }

  /** The error to throw if no server responded. It omits the query string, which may contain secrets. */
  error(): NoAnswerError {
    const request = `${this.#request.method} ${this.#request.url.split('?', 1)[0]}`;
    return new NoAnswerError(request, this.#failedAttempts, this.#mayHaveTakenEffect ? 'unknown' : 'failed');
  }

  #recordFailure({ server }: ServerLease, error: unknown): void {
    server.lastError = error;
    this.#failedAttempts.push({ server: server.url, error });
  }

  /**
   * Waits in the pool's queue for a server to retry on. Resolves with `undefined` if none becomes free, so that the
   * request fails with the errors of its earlier attempts.
   */
  async #waitForServer(signal: AbortSignal | undefined): Promise<ServerLease | undefined> {
    if (!this.#tracker.reserveQueuedRetry()) return undefined;
    const picker = { pick: (_: unknown, view?: PickView) => this.#tracker.pickReachable(view) };
    return this.#pool.acquire(this.#request, this.remainingMs, signal, picker).catch(() => undefined);
  }

  #nextServer(pick: () => Lease | undefined): ServerLease | undefined {
    const lease = this.#pool.isClosed ? undefined : this.#tracker.tryExtraAttempt(pick);
    return lease && this.#pool.wrapLease(lease);
  }
}
