/** A minimal client of the Kubernetes API server: single requests and watches, with timeouts and token renewal. */
import type { Clock } from '../../core/clock.ts';
import { wasNotSent } from '../../core/error-meaning.ts';
import { ClosedError, isQuorateError, TimeoutError, QuorateError } from '../../core/errors.ts';
import { tryParseJson } from '../../core/json.ts';
import { reasonOf } from '../../core/reason.ts';
import { parseRetryAfter } from '../../core/system.ts';
import {
  checkSignal,
  markAsBackground,
  onDeadline,
  withAnySignal,
  withTimeout,
  Lifetime,
} from '../../core/waiting/index.ts';
import { describeCall, METHODS, pathOf, type ApiCall } from './calls.ts';
import { errorOfResponse } from './errors.ts';
import { parseObject, readLines, readWhole, type JsonFields } from './responses.ts';

/** The client's bearer token, and the certificate authority that verifies the server. */
export interface Credentials {
  readonly token: string;
  /** The CA certificate as PEM; `undefined` uses the default trust store of Node.js. */
  readonly ca: string | undefined;
}

/** An HTTP request to the API server. */
export interface ApiRequest extends Credentials {
  readonly method: string;
  /** The path, including the query string. */
  readonly path: string;
  /** The request body, as JSON. */
  readonly body: string | undefined;
  /** Aborts the request and its response body. */
  readonly signal: AbortSignal;
}

/** An HTTP response whose body has not been read yet. */
export interface ApiResponse {
  readonly status: number;
  /** The header `Retry-After`. */
  readonly retryAfter?: string | undefined;
  /** Ending the iteration ends the request. */
  readonly body: AsyncIterable<Uint8Array>;
}

/** All I/O of a client, behind an interface so that tests can fake the server. */
export interface ApiConnection {
  /**
   * Returns the current token and CA certificate.
   *
   * @param forceRefresh - bypass any cache, because the server has just rejected the previous credentials
   */
  credentials(forceRefresh: boolean): Promise<Credentials>;
  send(request: ApiRequest): Promise<ApiResponse>;
  close(): void;
}

/** The validated settings of a Kubernetes client. */
export interface ClientSettings {
  readonly url: string;
  readonly namespace: string;
  readonly connection: ApiConnection;
  readonly timeoutMs: number;
  readonly maxAnswerBytes: number;
  readonly clock: Clock;
}

/** The cancellation and timeout options of a call. */
export interface CallLimit {
  readonly signal?: AbortSignal | undefined;
  /** @defaultValue the client's timeout */
  readonly timeoutMs?: number | undefined;
  /** For work in the background: neither the wait nor its socket keeps the process alive. @defaultValue false */
  readonly letsProcessExit?: boolean | undefined;
}

/** Receives a watch's events. An error thrown by the listener ends the watch. */
export interface WatchListener {
  /** The server has accepted the watch. */
  opened(): void;
  event(event: JsonFields): void;
}

/** A client of the API server, made by `connectKubernetes`. Elections, locks and server lists share it. */
export class KubernetesClient implements AsyncDisposable {
  /** The URL of the API server. */
  readonly url: string;
  /** The default namespace for Leases and Services. */
  readonly namespace: string;
  /** @internal */
  readonly clock: Clock;
  /** The request timeout. @internal */
  readonly timeoutMs: number;
  readonly #settings: ClientSettings;
  readonly #lifetime = new Lifetime('the Kubernetes client');

  /** @internal */
  constructor(settings: ClientSettings) {
    ({ url: this.url, namespace: this.namespace, clock: this.clock, timeoutMs: this.timeoutMs } = settings);
    this.#settings = settings;
  }

  /** Aborts when the client is closed. @internal */
  get closed(): AbortSignal {
    return this.#lifetime.signal;
  }

  /**
   * Makes one API call, and resolves with the parsed JSON response. The call is retried only after a 401, with a new
   * token.
   *
   * @throws KubernetesError; QuorateError with code `unreachable` (outcome `failed`), `connection-lost`, `timeout`,
   *   `too-large`, `malformed` (all `unknown`), `unauthorized` or `closed`; the reason of the signal
   * @internal
   */
  request(call: ApiCall, limit: CallLimit = {}): Promise<Record<string, unknown>> {
    return this.#withTimeout(call, limit, async (signal) => {
      const { body } = await this.#open(call, signal);
      return parseObject(call, await readWhole(call, body, this.#settings.maxAnswerBytes));
    });
  }

  /**
   * Runs one watch in the background, and resolves when the server ends it. To detect dead connections, the client's
   * timeout applies both to opening the watch and to its end after `seconds`.
   *
   * @throws the same errors as {@link KubernetesClient.request}
   * @internal
   */
  async watch(call: ApiCall, seconds: number, signal: AbortSignal, listener: WatchListener): Promise<void> {
    const { timeoutMs, maxAnswerBytes } = this.#settings;
    const openTimeout = new AbortController();
    const cancel = onDeadline(this.clock, timeoutMs, () =>
      openTimeout.abort(new TimeoutError(this.#describe(call), timeoutMs)),
    );
    const receive = async (callSignal: AbortSignal): Promise<void> => {
      const { body } = await this.#open(
        { ...call, query: { ...call.query, timeoutSeconds: String(seconds) } },
        callSignal,
      );
      cancel();
      listener.opened();
      for await (const line of readLines(call, body, maxAnswerBytes)) {
        callSignal.throwIfAborted();
        listener.event(parseObject(call, line));
      }
    };
    const limit = { timeoutMs: seconds * 1000 + timeoutMs, letsProcessExit: true };
    await withAnySignal([signal, openTimeout.signal], (combined) =>
      this.#withTimeout(call, { ...limit, signal: combined }, receive),
    ).finally(cancel);
  }

  /** Ends all calls and connections. First close everything that uses this client. Closing twice is harmless. */
  async close(): Promise<void> {
    await this.#lifetime.close(() => this.#settings.connection.close());
  }

  /** The same as {@link KubernetesClient.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #withTimeout<Result>(
    call: ApiCall,
    limit: CallLimit,
    action: (signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    const { timeoutMs = this.#settings.timeoutMs, letsProcessExit = false } = limit;
    const callerSignal = checkSignal(limit.signal);
    if (this.closed.aborted) throw new ClosedError('the Kubernetes client');
    const description = this.#describe(call);
    return withAnySignal([callerSignal, this.closed], (signal) =>
      withTimeout({ clock: this.clock, timeoutMs, signal, letsProcessExit, what: description }, (callSignal) =>
        action(letsProcessExit ? markAsBackground(callSignal) : callSignal).catch((error: unknown) => {
          throw isQuorateError(error) ? error : this.#networkError(call, error);
        }),
      ),
    );
  }

  /** Sends a call and returns its 2xx response. Retries once after a 401 if the token has changed. */
  async #open(call: ApiCall, signal: AbortSignal): Promise<ApiResponse> {
    const { connection, maxAnswerBytes } = this.#settings;
    const request = {
      method: METHODS[call.verb],
      path: pathOf(call),
      body: call.body && JSON.stringify(call.body),
      signal,
    };
    let credentials = await connection.credentials(false);
    for (let isFirst = true; ; isFirst = false) {
      signal.throwIfAborted();
      const { token } = credentials;
      const response = await connection.send({ ...request, ...credentials });
      if (response.status >= 200 && response.status < 300) return response;
      // Ignore errors while reading the body: the status determines the error.
      const text = redactToken(await readWhole(call, response.body, maxAnswerBytes).catch(() => ''), token);
      if (response.status === 401 && isFirst) credentials = await connection.credentials(true);
      if (credentials.token !== token) continue;
      const retryAfterMs = parseRetryAfter(response.retryAfter ?? '', this.clock);
      throw errorOfResponse(call, response.status, tryParseJson(text) ?? text, retryAfterMs);
    }
  }

  #networkError(call: ApiCall, cause: unknown): QuorateError {
    const [description, reason] = [this.#describe(call), reasonOf(cause)];
    return wasNotSent(cause)
      ? new QuorateError('unreachable', `${description} was not sent: ${reason}`, { cause })
      : new QuorateError('connection-lost', `${description} lost its connection: ${reason}`, {
          cause,
          outcome: 'unknown',
        });
  }

  #describe(call: ApiCall): string {
    return `the call to ${describeCall(call)} at ${this.url}`;
  }
}

/**
 * Removes the token from an error response, because a proxy may echo the request. A very short token, as in tests, is
 * matched only after `Bearer `, so that ordinary words are not redacted.
 */
function redactToken(text: string, token: string): string {
  return text.replaceAll(token.length < 8 ? `Bearer ${token}` : token, '[token]');
}
