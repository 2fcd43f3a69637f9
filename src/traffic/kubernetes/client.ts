import { Gathered } from '../../base/core/body.js';
import type { Clock } from '../../base/core/clock.js';
import { wasNotSent } from '../../base/core/error-meaning.js';
import {
  ClosedError,
  InvalidOptionError,
  isQuorateError,
  MalformedError,
  QuorateError,
} from '../../base/core/errors.js';
import { reasonOf } from '../../base/core/reason.js';
import { parseRetryAfter } from '../../base/core/system.js';
import { checkSignal, forBackground, withAnySignal, withLimit } from '../../base/waiting/index.js';
import { describeCall, METHODS, pathOf, type ApiCall } from './calls.js';
import { errorOfAnswer } from './errors.js';

/** What each side proves itself with. */
export interface Credentials {
  readonly token: string;
  /** As PEM; `undefined` for the authorities that Node.js trusts. */
  readonly ca: string | undefined;
}

/** An HTTP request to the API server. */
export interface ApiRequest extends Credentials {
  readonly method: string;
  /** With its query. */
  readonly path: string;
  /** JSON. */
  readonly body: string | undefined;
  /** Ends the request, and the body of its answer. */
  readonly signal: AbortSignal;
}

/** The beginning of an HTTP answer. */
export interface ApiAnswer {
  readonly status: number;
  /** The header `Retry-After`. */
  readonly retryAfter?: string | undefined;
  /** Ending the iteration ends the request. */
  readonly body: AsyncIterable<Uint8Array>;
}

/** All I/O of a client, so that tests can play the server. */
export interface ApiConnection {
  /** @param wereRefused - the server has just refused the last ones, so no copy will do */
  credentials(wereRefused: boolean): Promise<Credentials>;
  send(request: ApiRequest): Promise<ApiAnswer>;
  close(): void;
}

/** What a client is made of, all checked. */
export interface ClientSettings {
  readonly url: string;
  readonly namespace: string;
  readonly connection: ApiConnection;
  readonly timeoutMs: number;
  readonly maxAnswerBytes: number;
  readonly clock: Clock;
}

/** What ends a call. */
export interface CallLimit {
  readonly signal?: AbortSignal | undefined;
  /** @defaultValue that of the client */
  readonly timeoutMs?: number | undefined;
  /** For work in the background: neither the wait nor its socket keeps the process alive. @defaultValue false */
  readonly letsProcessEnd?: boolean | undefined;
}

/** The way to an API server, which the other parts of `quorate/kubernetes` share. `connectKubernetes` makes one. */
export class KubernetesClient implements AsyncDisposable {
  /** Of the API server. */
  readonly url: string;
  /** The namespace of the parts that name none. */
  readonly namespace: string;
  /** @internal */
  readonly clock: Clock;
  readonly #settings: ClientSettings;
  readonly #closing = new AbortController();

  /** @internal */
  constructor(settings: ClientSettings) {
    ({ url: this.url, namespace: this.namespace, clock: this.clock } = this.#settings = settings);
  }

  /** Aborts when the client is closed. @internal */
  get closed(): AbortSignal {
    return this.#closing.signal;
  }

  /**
   * Makes one call, and resolves with the object that the server answers. It is sent again only after a 401, with a new token.
   *
   * @throws KubernetesError; QuorateError with code `unreachable` (outcome `failed`), `connection-lost`, `timeout`, `too-large`,
   * `malformed` (all `unknown`), `unauthorized` or `closed`; the reason of the signal
   * @internal
   */
  request(call: ApiCall, limit: CallLimit = {}): Promise<Record<string, unknown>> {
    return this.#within(call, limit, async (signal) => {
      const { body } = await this.#open(call, signal);
      return parseObject(call, await this.#read(call, body));
    });
  }

  /** Ends all calls and connections. Close the parts that use it first. May be called twice. */
  async close(): Promise<void> {
    this.#closing.abort(new ClosedError('the Kubernetes client', { outcome: 'unknown' }));
    this.#settings.connection.close();
  }

  /** The same as {@link KubernetesClient.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #within<Result>(
    call: ApiCall,
    limit: CallLimit,
    action: (signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    const { timeoutMs = this.#settings.timeoutMs, letsProcessEnd = false } = limit;
    const given = checkSignal(limit.signal);
    if (this.closed.aborted) throw new ClosedError('the Kubernetes client');
    const what = `the call to ${describeCall(call)} at ${this.url}`;
    return withAnySignal([given, this.closed], (signal) =>
      withLimit({ clock: this.clock, timeoutMs, signal, letsProcessEnd, what }, (ending) =>
        action(letsProcessEnd ? forBackground(ending) : ending).catch((error: unknown) => {
          throw isQuorateError(error) ? error : this.#errorOfNetwork(call, error);
        }),
      ),
    );
  }

  /** An answer with a status of success. */
  async #open(call: ApiCall, signal: AbortSignal): Promise<ApiAnswer> {
    const { connection } = this.#settings;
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
      const answer = await connection.send({ ...request, ...credentials });
      if (answer.status >= 200 && answer.status < 300) return answer;
      // The status counts, whatever becomes of the body. A proxy may quote the request in it.
      const text = (await this.#read(call, answer.body).catch(() => '')).replaceAll(token, '[token]');
      if (answer.status === 401 && isFirst) credentials = await connection.credentials(true);
      if (credentials.token !== token) continue;
      const retryAfterMs = parseRetryAfter(answer.retryAfter ?? '', this.clock);
      throw errorOfAnswer(call, answer.status, parseJson(text) ?? text, retryAfterMs);
    }
  }

  async #read(call: ApiCall, body: AsyncIterable<Uint8Array>): Promise<string> {
    const gathered = new Gathered();
    for await (const piece of body) this.#gather(call, gathered, piece);
    return new TextDecoder().decode(gathered.take());
  }

  #gather(call: ApiCall, gathered: Gathered, piece: Uint8Array): void {
    const { maxAnswerBytes } = this.#settings;
    if (gathered.length + piece.length <= maxAnswerBytes) return gathered.add(piece);
    const message = `the answer to ${describeCall(call)} has more than ${maxAnswerBytes} bytes; raise maxAnswerBytes`;
    throw new QuorateError('too-large', message, { outcome: 'unknown' });
  }

  #errorOfNetwork(call: ApiCall, cause: unknown): QuorateError {
    const what = `the Kubernetes API server at ${this.url} to ${describeCall(call)}: ${reasonOf(cause)}`;
    return wasNotSent(cause)
      ? new QuorateError('unreachable', `cannot reach ${what}`, { cause })
      : new QuorateError('connection-lost', `lost the call of ${what}`, { cause, outcome: 'unknown' });
  }
}

/**
 * Returns an argument that is a client.
 *
 * @throws InvalidOptionError
 */
export function checkClient(client: KubernetesClient): KubernetesClient {
  if (typeof (Object(client) as Partial<KubernetesClient>).request === 'function') return client;
  throw new InvalidOptionError('client', client, 'the result of await connectKubernetes()');
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function parseObject(call: ApiCall, text: string): Record<string, unknown> {
  const value = parseJson(text);
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Record<string, unknown>;
  const message = `the answer to ${describeCall(call)} is not a JSON object; check that url names an API server`;
  throw new MalformedError(message, { outcome: 'unknown' });
}
