import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { withAnySignal } from '../../../core/waiting/index.ts';
import { EngineCalls } from '../../../engines/client/engine-calls.ts';
import { Endpoints } from '../requests/endpoints.ts';
import { networkError, readAnswerText } from '../requests/fetch.ts';
import type { HttpSettings } from '../requests/settings.ts';
import { errorFromMessage, errorFromStatus, wrongServerError } from './errors.ts';
import { KeyCodec } from './keys.ts';
import { RequestLimiter } from './request-limiter.ts';

/** The settings of a store on Consul. */
export interface ConsulSettings extends HttpSettings {
  /** The ACL token, or `''` for none. */
  readonly token: string;
  readonly minTtlMs: number;
  /** Whether special characters in the prefix are escaped, as they are in keys. */
  readonly encodePrefix: boolean;
}

/** An HTTP request and the decoder for its response. */
export interface ConsulRequest<Result> {
  /** The path relative to `/v1/`. */
  readonly path: string;
  /** The JSON body. A request with a body uses PUT. */
  readonly body?: object;
  /**
   * Determines how the request is queued and retried. A `wait` is a blocking query. Session `maintenance` is
   * never queued, and a `deletion` queues only behind other deletions, so that load cannot expire a lock or delay its
   * release. Every kind except `write` and `deletion` may be retried.
   *
   * @defaultValue `write` with a body, otherwise `read`
   */
  readonly kind?: 'read' | 'write' | 'deletion' | 'wait' | 'maintenance';
  readonly signal?: AbortSignal | undefined;
  /** An HTTP status to accept in addition to 200. */
  readonly accept?: number;
  readonly decode: (answer: unknown, response: Response) => Result;
}

/** A key-value pair in Consul's format. */
export interface ConsulPair {
  readonly Key: string;
  readonly Value: string | null;
  readonly ModifyIndex: number;
}

interface TxnResponse {
  readonly Results: readonly { readonly KV?: ConsulPair }[] | null;
  readonly Errors: readonly { readonly OpIndex: number; readonly What: string }[] | null;
}

/** The pairs that a transaction read and wrote, or its first failed operation. */
export interface ConsulTxnResult {
  readonly pairs: readonly ConsulPair[];
  readonly failure: { readonly OpIndex: number; readonly What: string } | undefined;
}

/** How long a blocking query waits for a change, in milliseconds. Runtimes time out requests after 300,000. */
export const WAIT_MS = 60_000;

/** The longest duration of a blocking query: Consul adds up to a sixteenth of `WAIT_MS` as jitter. */
export const MAX_WAIT_MS = 64_000;

/** A client for Consul's HTTP API. */
export class ConsulClient {
  readonly #options: ConsulSettings;
  readonly #endpoints: Endpoints;
  readonly #calls: EngineCalls;
  readonly #blockingCalls: EngineCalls;
  readonly #requestLimiter = new RequestLimiter(16);
  readonly #deletionLimiter = new RequestLimiter(8);

  constructor(options: ConsulSettings) {
    const { endpoints, callTimeoutMs, clock } = options;
    this.#options = options;
    this.#endpoints = new Endpoints(endpoints, { clock, callTimeoutMs });
    this.#calls = new EngineCalls({ engine: 'Consul', clock, timeoutMs: callTimeoutMs });
    this.#blockingCalls = new EngineCalls({ engine: 'Consul', clock, timeoutMs: callTimeoutMs + MAX_WAIT_MS });
  }

  /**
   * Sends a request, after queueing it if its `kind` requires that, and decodes the response.
   *
   * @throws QuorateError; the reason of the signal
   */
  request<Result>(request: ConsulRequest<Result>): Promise<Result> {
    const { kind = request.body === undefined ? 'read' : 'write' } = request;
    if (kind === 'wait' || kind === 'maintenance') return this.#send(request, { isRepeatable: true });
    const limiter = kind === 'deletion' ? this.#deletionLimiter : this.#requestLimiter;
    return limiter.run(request.signal, () => this.#send(request, { isRepeatable: kind === 'read' }));
  }

  /**
   * Runs the operations atomically.
   *
   * @throws QuorateError for a failure unrelated to the data, such as a missing permission
   */
  async transact(
    operations: readonly object[],
    { signal, kind = 'write' }: Pick<ConsulRequest<never>, 'signal' | 'kind'> = {},
  ): Promise<ConsulTxnResult> {
    const decode = (answer: unknown, { status }: Response): ConsulTxnResult => {
      const { Results, Errors } = answer as TxnResponse;
      const result = { pairs: (Results ?? []).flatMap(({ KV }) => KV ?? []), failure: Errors?.[0] };
      // Each write has a result, but a read may find nothing.
      const isSuccess = status === 200 && (kind === 'read' ? Results !== undefined : Results!.length > 0);
      if (!isSuccess && typeof result.failure?.What !== 'string') throw new TypeError('not a transaction result');
      return result;
    };
    const path = kind === 'read' ? 'txn?consistent' : 'txn';
    const result = await this.request({ path, body: operations, kind, signal, accept: 409, decode });
    // Strip the key from the message first: its name could match an error pattern.
    const error = errorFromMessage(result.failure?.What.replace(/key "[^"]*"/, 'the key') ?? '');
    if (error !== null) throw this.#explainPrefix(error);
    return result;
  }

  #send<Result>(request: ConsulRequest<Result>, { isRepeatable }: { readonly isRepeatable: boolean }): Promise<Result> {
    const { path, body } = request;
    const isWait = request.kind === 'wait';
    const calls = isWait ? this.#blockingCalls : this.#calls;
    const { token, fetch } = this.#options;
    const method = body === undefined ? 'GET' : 'PUT';
    const headers = token === '' ? {} : { 'x-consul-token': token };
    const send = async (endpoint: string, signal: AbortSignal): Promise<Result> => {
      const url = `${endpoint}/v1/${path}`;
      try {
        const response = await fetch(url, { method, headers, signal, ...(body && { body: JSON.stringify(body) }) });
        const text = await readAnswerText(response);
        if (isRepeatable && /^(kv|txn)/.test(path)) refuseHiddenKeys(response, url);
        return decodeResponse(request, text, response, url);
      } catch (error) {
        throw networkError('Consul', url, path.startsWith('kv') ? this.#explainPrefix(error) : error, signal);
      }
    };
    return calls.run(request.signal, (signal) => {
      const attempt = (endpoint: string): Promise<Result> => {
        const unresponsive = isWait ? this.#endpoints.unresponsiveSignal(endpoint) : undefined;
        return withAnySignal([signal, unresponsive], (combined) => send(endpoint, combined));
      };
      return this.#endpoints.send(isRepeatable, signal, attempt, isWait ? MAX_WAIT_MS : 0);
    });
  }

  /** Adds the stored prefix to a permission error, if a policy for the given prefix would not match it. */
  #explainPrefix(error: unknown): unknown {
    const { prefix, encodePrefix } = this.#options;
    const { storedPrefix } = new KeyCodec(prefix, encodePrefix);
    if (storedPrefix === prefix || !isQuorateError(error, 'unauthorized')) return error;
    const remedy = `if the policy is for ${prefix}, pass encodePrefix: false in all processes`;
    return new QuorateError('unauthorized', `${error.message}. The keys are under ${storedPrefix}; ${remedy}`);
  }

  /** Rejects in-flight and future calls. */
  close(): void {
    this.#calls.close();
    this.#blockingCalls.close();
    this.#options.closeConnections();
  }
}

/** Throws if ACLs filtered keys out of a read. Newer Consul versions send this header, but 1.7 does not. */
function refuseHiddenKeys({ headers }: Response, url: string): void {
  if (headers.get('x-consul-results-filtered-by-acls') !== 'true') return;
  const problem = `${url} leaves out keys that the token may not read, so listings, watches and locks would miss them`;
  throw new QuorateError('unauthorized', `${problem}; deny nothing below the prefix`);
}

function decodeResponse<Result>(
  { decode, accept }: ConsulRequest<Result>,
  text: string,
  response: Response,
  url: string,
): Result {
  const { status } = response;
  if (status !== 200 && status !== accept) throw errorFromStatus(status, text, url);
  try {
    const hasNoJson = text === '' || (status === 404 && /^Session id .* not found/.test(text));
    return decode(hasNoJson ? null : JSON.parse(text), response);
  } catch (error) {
    if (error instanceof QuorateError) throw error;
    throw wrongServerError(status, text, url);
  }
}
