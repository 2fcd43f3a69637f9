/**
 * Client-side load balancing for `fetch`: picks a server for each request, enforces timeouts, and retries on another
 * server when that is safe.
 */
import { ABORTED, FAILED, resultOf } from '../../balancer/layers/attempts.ts';
import { QueueTime } from '../../balancer/layers/queue-time.ts';
import { wasNotSent } from '../../core/error-meaning.ts';
import { TimeoutError } from '../../core/errors.ts';
import { checkOptionKeys } from '../../core/options.ts';
import { causesOf, isResourceExhausted } from '../../core/reason.ts';
import { Reporter } from '../../core/report.ts';
import { Deadlines, holdProcess, unlessAborted } from '../../core/waiting/index.ts';
import { resolveFetch } from '../../engines/client/platform-fetch.ts';
import type { ReadyOptions } from '../../host/requests/ready-options.ts';
import type { HealthCheck } from '../health/health-checks.ts';
import { HttpAttempts, isRepeatable } from './attempts.ts';
import { callTimeoutOf, ERROR_FIELD, isFailure } from './failed-calls.ts';
import { fetchTrackingRedirect, mayHideEffect, tracksRedirect } from './redirects.ts';
import {
  checkRequest,
  hasBrokenBody,
  inputFor,
  withReplayableBody,
  readRequest,
  type BalancedRequest,
} from './request.ts';
import { isRefusal, REFUSAL } from './response-times.ts';
import { ResponseWatcher, discard, FetchAttempt } from './response-watcher.ts';
import { parseOrigin, SERVERS_KEYS, type FixedServers, type ServersOptions } from './server-options.ts';
import { pathChecks, ServerPool } from './server-pool.ts';
import type { ServerStatus, ServerLease } from './server.ts';
import { parseSticky, type StickyBy, type StickyOptions } from './sticky.ts';

/** A function that sends requests: the global `fetch`, or one with the same signature. */
export type Fetch = (input: string | URL | Request, init?: RequestInit) => Promise<Response>;

/** Options of {@link balancedFetch}. */
export interface BalancedFetchOptions extends ServersOptions {
  /**
   * Sends requests with the same value of a header or cookie to the same server, as long as that server is up. Unless
   * you pass a `balancer`, a new session is placed by a hash of the value, so all processes with the same servers
   * agree. Each process then remembers the server until the session has been idle for 30 minutes. If the servers
   * issue the values, set `learn`.
   *
   * @defaultValue none
   */
  readonly sticky?: StickyBy & StickyOptions;
  /**
   * A placeholder origin for all servers, such as `http://api`. Set it if your code calls `fetch` with full URLs
   * instead of paths.
   *
   * @defaultValue none: you pass paths to `fetch`
   */
  readonly origin?: string;
  /**
   * The function that sends each attempt. A custom function chooses its own HTTP version.
   *
   * @defaultValue the global `fetch`, over HTTP/1.1 in Node.js
   */
  readonly fetch?: Fetch;
}

/** A `fetch` that spreads requests over interchangeable servers. Create one with {@link balancedFetch}. */
export class BalancedFetch implements AsyncDisposable {
  readonly #pool: ServerPool;
  /** Call it without `this`, or the `fetch` of a browser throws. */
  readonly #fetch: Fetch;
  readonly #origin: string | undefined;
  readonly #needsHeaders: boolean;
  readonly #hasDefaultTimeout: boolean;
  readonly #responses: ResponseWatcher;
  /** Attempts that wait for an answer, each with its timeout in milliseconds. */
  readonly #pending = new Map<FetchAttempt, number>();
  readonly #deadlines: Deadlines<FetchAttempt>;

  /** @throws InvalidOptionError */
  constructor(options: BalancedFetchOptions) {
    checkOptionKeys('balancedFetch', options, `${SERVERS_KEYS} sticky origin fetch`);
    const { sticky, origin } = options;
    this.#fetch = resolveFetch(options.fetch);
    this.#origin = origin === undefined ? undefined : parseOrigin('origin', origin);
    this.#needsHeaders = sticky !== undefined || options.balancer !== undefined;
    this.#hasDefaultTimeout = options.timeoutMs === undefined;
    const reporter = new Reporter(options);
    this.#pool = new ServerPool(options, {
      name: 'this balancedFetch',
      checks: pathChecks(options.checks, (path) => httpHealthCheck(this.#fetch, path)),
      sticky: sticky && parseSticky(sticky, reporter),
      reporter,
    });
    const { clock } = this.#pool;
    this.#responses = new ResponseWatcher(clock);
    this.#deadlines = new Deadlines({
      clock,
      count: () => this.#pending.size,
      isOpen: (attempt) => this.#pending.has(attempt),
      expire: (attempt) =>
        attempt.controller.abort(new TimeoutError(attempt.lease.server.url, Math.round(this.#pending.get(attempt)!))),
    });
  }

  /**
   * Works like `fetch`, but takes a path instead of a URL. You can pass it on as a standalone function.
   *
   * Resolves with the response, whatever its status. Rejects with {@link NoAnswerError} if no server answered, with
   * {@link NoServerError} if no server is available, with the signal's reason on abort, and with the error of `fetch`
   * for invalid arguments.
   */
  readonly fetch = async (input: string | URL | Request, init?: RequestInit): Promise<Response> => {
    const request = withReplayableBody(readRequest(input, init, this.#origin, this.#needsHeaders));
    const { signal } = request;
    const pool = this.#pool;
    if (pool.firstList !== undefined) await unlessAborted(pool.firstList, signal);
    const rpcTimeoutMs = this.#hasDefaultTimeout && signal ? callTimeoutOf(signal) : undefined;
    const timeoutMs = Math.max(pool.timeoutMs, rpcTimeoutMs ?? 0);
    const deadline = pool.clock.now() + timeoutMs;
    pool.budget.deposit();
    let attempts: HttpAttempts | undefined;
    const queueTime = pool.queue && new QueueTime(pool.clock);
    let lease: ServerLease | undefined =
      queueTime === undefined ? pool.pick(request) : await queueTime.measure(pool.acquire(request, timeoutMs, signal));
    while (lease !== undefined) {
      const attempt: FetchAttempt = new FetchAttempt(lease, signal, queueTime);
      try {
        const remainingMs = attempts?.remainingMs ?? pool.initialTimeLeft(deadline, timeoutMs);
        const response = await this.#send(attempt, request, remainingMs);
        if (response.redirected || isRefusal(response.status)) attempt.refusal = REFUSAL;
        if (response.status < 400) return this.#deliver(request, response, attempt);
        const errorField = response.headers.get(ERROR_FIELD);
        // Release the server now, because callers often leave error bodies unread.
        if (isFailure(response.status, errorField)) attempt.lease.done(FAILED);
        attempts ??= new HttpAttempts(pool, request, deadline, attempt.lease);
        const mayHaveRun = response.redirected && !attempt.isSimpleRedirect && !isRepeatable(request);
        lease = mayHaveRun ? undefined : attempts.afterAnswer(attempt.lease, response.status, errorField);
        if (lease === undefined) return this.#deliver(request, withCombinedOutcome(response, attempts), attempt);
        discard(response);
        attempt.end();
      } catch (error) {
        endFailedAttempt(attempt, error, request, attempts === undefined);
        attempts ??= new HttpAttempts(pool, request, deadline, attempt.lease);
        const next = attempts.afterError(attempt.lease, error, wasAttemptNotSent(attempt, request, error), signal);
        lease = next instanceof Promise ? await queueTime!.measure(next) : next;
      }
    }
    signal?.throwIfAborted();
    throw attempts!.error();
  };

  /** Prepares the response that the caller gets. */
  #deliver(request: BalancedRequest, response: Response, attempt: FetchAttempt): Response {
    const { headers } = response;
    const { lease } = attempt;
    if (!headers.has('content-length')) lease.markAsStream();
    this.#pool.learnSession?.(request, responderOf(response, lease), (name) => valuesOf(headers, name));
    return this.#responses.watch(response, attempt);
  }

  #startTimeout(attempt: FetchAttempt, request: BalancedRequest, remainingMs: number): void {
    const pool = this.#pool;
    const startedAt = pool.clock.now();
    const expireAfter = (ms: number): void => {
      attempt.hasOwnTimeout = ms < remainingMs;
      this.#pending.set(attempt, ms);
      this.#deadlines.add(attempt, startedAt + ms);
    };
    if (request.bufferedBody === undefined) return expireAfter(pool.attemptMs(request, remainingMs));
    // The body is buffered for retries, and may turn out too large to resend. So apply the shorter `attemptTimeoutMs`
    // only once the whole body is buffered and a retry is possible.
    expireAfter(remainingMs);
    request.bufferedBody.whenComplete(() => {
      const ms = pool.clock.now() - startedAt + pool.attemptMs(request, remainingMs);
      if (ms < remainingMs && this.#pending.has(attempt)) expireAfter(ms);
    });
  }

  /** Sends one attempt. Rejects on timeout, even if `fetch` ignores its signal. */
  async #send(attempt: FetchAttempt, request: BalancedRequest, remainingMs: number): Promise<Response> {
    const { url: path, init } = request;
    const { clock } = this.#pool;
    const { signal } = attempt.controller;
    const url = attempt.lease.server.url + path;
    const release = holdProcess(clock);
    this.#startTimeout(attempt, request, remainingMs);
    let pendingResponse: Promise<Response> | undefined;
    try {
      if (request.bufferedBody !== undefined) await unlessAborted(request.bufferedBody.prepare(), signal);
      pendingResponse = tracksRedirect(request)
        ? fetchTrackingRedirect(this.#fetch, url, request, attempt)
        : this.#fetch.call(undefined, inputFor(url, request), { ...init, signal });
      return await unlessAborted(pendingResponse, signal);
    } catch (error) {
      if (signal.aborted) pendingResponse?.then(discard, () => {}); // discard a late response
      throw error;
    } finally {
      this.#pending.delete(attempt);
      this.#deadlines.delete(attempt);
      release();
    }
  }

  /**
   * Resolves when a request would find a server: the list is known, and one server is up. With `checks`, that server has
   * passed a check. Without them, no server is contacted.
   *
   * @throws QuorateError with code `not-ready` after `timeoutMs`, whose message says why; ClosedError; the signal's reason
   */
  ready(options?: ReadyOptions): Promise<void> {
    return this.#pool.ready(options);
  }

  /** Returns the status of each server, in the order of the list. */
  status(): ServerStatus[] {
    return this.#pool.status();
  }

  /**
   * Replaces the list of servers. Servers in both lists keep their state, and open requests to removed servers finish.
   * If the option `servers` is an async iterable, the next list that it yields replaces this list.
   *
   * @throws InvalidOptionError if an entry is invalid; the list then stays unchanged
   */
  setServers(servers: FixedServers): void {
    this.#pool.setServers(servers);
  }

  /**
   * Stops sending requests to a server, including those of sticky sessions. Resolves when the server has no requests in
   * flight and can be stopped. To let the server keep its sticky sessions, give it weight 0 instead.
   *
   * After `options.timeoutMs` (by default, never), the remaining requests are aborted, and retried if that is safe. You
   * can also drain a server that was removed from the list.
   *
   * @throws InvalidOptionError when there is no such server
   */
  drain(server: string, options?: { readonly timeoutMs?: number }): Promise<void>;
  /** Drains a server without a timeout. */
  drain(server: string): Promise<void>;
  async drain(server: string, options?: { readonly timeoutMs?: number }): Promise<void> {
    await this.#pool.drain(server, options);
  }

  /** Sends requests to a drained server again. @throws InvalidOptionError when there is no such server */
  resume(server: string): void {
    this.#pool.resume(server);
  }

  /**
   * Rejects new requests with the code `closed`, stops the health checks, and stops following changes to the list of
   * servers. Resolves when all open responses have ended, or after `timeoutMs`. Safe to call twice.
   */
  async close(): Promise<void> {
    const closed = this.#pool.close();
    this.#responses.close();
    await closed;
    if (this.#pending.size === 0) this.#deadlines.close();
  }

  /** Calls `close`, for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

/**
 * Creates a `fetch` that spreads requests over interchangeable servers. It picks a server for each request, skips
 * failing servers, retries on another server when that is safe, and enforces timeouts. The HTTP guide has an example.
 *
 * Any request that reached no server is retried. GET, HEAD, OPTIONS, TRACE, PUT and DELETE are also retried after
 * reaching a server, including after status 502, 503 or 504. A stream in `init.body` is never sent twice. The body of a
 * `Request` is kept for retries: up to 64 MiB, or 1 MiB if it was created from a stream.
 *
 * A request is in flight until you have read the response body. For a single request to one server, use plain `fetch`.
 *
 * - A server that timed out does not get the retry. Errors from an RPC server are retried according to their code.
 * - Aborting a call does not count against the server, unless the reason is a `TimeoutError`. In Node.js, neither does
 *   a body stream that fails, unless it is a generator.
 * - A call that runs out of time does not count against the server if it spent most of that time in the queue.
 * - An invalid call rejects with the `TypeError` of `fetch` and is not retried. In Node.js, that includes the headers
 *   `Expect` and `Transfer-Encoding`.
 * - `balancedFetch` cannot see the connections of `fetch`. It retries a POST to a machine that is gone when `fetch`
 *   gives up connecting, after 10 s in Node.js. For a shorter `timeoutMs`, pass `undici`'s `fetch` with a shorter
 *   `connectTimeout`.
 * - In Node.js, requests use HTTP/1.1, because over HTTP/2 `fetch` fails POSTs whenever a server retires a connection.
 *   If you pass a custom `fetch` or a `dispatcher`, give it an undici `Agent` with `allowH2: false`.
 * - Redirects are followed as in `fetch`, even to hosts outside your list. A request that may have an effect reaches a
 *   custom `fetch` with `redirect: 'manual'`, which it must pass on. If a server redirects it to another origin, the
 *   global `fetch` follows.
 *
 * - A server loses its turns to servers that are ten times as fast and less busy, if those have a third of the pool's
 *   weight. So a smaller canary keeps its share. An open WebSocket does not count as load. A response of unknown
 *   length, such as an event stream, counts for a minute, or until the available servers change.
 * - Ejections stop once half of the servers are ejected, which is 2 of 3 or 2 of 4; with a standby, all but one can be
 *   ejected.
 * - The callbacks of a custom `balancer`, and a custom `isHealthy` in `checks`, receive the server's URL, such as
 *   `http://10.0.0.1:8080`.
 * - With `sticky.learn`, an id is forgotten after `idleMs` without an open request (30 minutes), or beyond
 *   `maxSessions` (100,000).
 * - A learned session returns with its server, unless the other server has issued a new id.
 *
 * @throws InvalidOptionError
 */
export function balancedFetch(options: BalancedFetchOptions): BalancedFetch {
  return new BalancedFetch(options);
}

/**
 * Ends an attempt that got no response.
 *
 * @throws if the whole call must fail: the caller aborted, or the request is invalid
 */
function endFailedAttempt(attempt: FetchAttempt, error: unknown, request: BalancedRequest, isFirst: boolean): void {
  const { signal } = request;
  const { lease } = attempt;
  attempt.unlinkSignal();
  try {
    if (signal?.aborted !== true) checkRequest(lease.server.url + request.url, request, error);
  } catch (invalidRequest) {
    lease.done(ABORTED);
    throw invalidRequest;
  }
  lease.done(attempt.isCutShortByQueue || hasBrokenBody(request, error) ? ABORTED : resultOf(error, signal, isFirst));
  signal?.throwIfAborted();
}

/** Returns the last response, with its error header corrected to reflect the outcome of all attempts. */
function withCombinedOutcome(response: Response, attempts: HttpAttempts): Response {
  const field = response.headers.get(ERROR_FIELD);
  if (field === null || attempts.errorField(field) === field) return response;
  const corrected = new Response(response.body, response);
  corrected.headers.set(ERROR_FIELD, attempts.errorField(field));
  return corrected;
}

/** Whether an attempt certainly had no effect. A failure to connect may come from the target of a redirect. */
function wasAttemptNotSent(attempt: FetchAttempt, request: BalancedRequest, error: unknown): boolean {
  if (attempt.isRedirected || (mayHideEffect(request) && !tracksRedirect(request))) return false;
  if (wasNotSent(error, attempt.lease.server.url)) return true;
  return isResourceExhausted(error) && !causesOf(error).some((cause) => 'syscall' in cause);
}

/** The server that sent a response. After a redirect, it may be another server, or none of the pool's. */
function responderOf({ redirected, url }: Response, lease: ServerLease): string {
  return redirected && URL.canParse(url) ? new URL(url).origin : lease.server.url;
}

/** The values of a header. It splits `Set-Cookie` itself, since a custom `fetch` may lack `getSetCookie`. */
function valuesOf(headers: Headers, name: string): string[] {
  const value = headers.get(name) ?? '';
  return name === 'set-cookie' ? value.split(/, (?=[^\s;,=]+=)/) : [value];
}

/** Creates a health check that passes if the server responds with a 2xx status. */
function httpHealthCheck(fetch: Fetch, path: string): HealthCheck {
  return async (server, { signal }) => {
    const response = await fetch(server + path, { signal, redirect: 'manual' });
    discard(response);
    if (!response.ok) throw new Error(`answered GET ${path} with ${response.status}`);
  };
}
