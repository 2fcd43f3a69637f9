import { QuorateError } from '../../../base/core/errors.ts';
import type { Report } from '../../../base/core/report.ts';
import { withAnySignal } from '../../../base/waiting/index.ts';
import { EngineCalls } from '../../../io/client/engine-calls.ts';
import { Endpoints } from '../requests/endpoints.ts';
import { networkError, readAnswerText } from '../requests/fetch.ts';
import type { HttpSettings } from '../requests/settings.ts';
import { errorFromMessage, errorFromStatus, wrongServerError } from './errors.ts';
import { RequestLimiter } from './request-limiter.ts';

/** The settings of a store on Consul. */
export interface ConsulSettings extends HttpSettings {
  /** The ACL token, or `''` for none. */
  readonly token: string;
  readonly minTtlMs: number;
  /**
   * Whether special characters in the prefix are escaped, as they are in keys. If `undefined`, `chooseKeys` picks the
   * form on which the ACL token has more permissions.
   */
  readonly encodePrefix: boolean | undefined;
  /**
   * Receives warnings about missing token permissions. Unlike the inherited `report` callback, it filters nothing out.
   */
  readonly warn: Report;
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
  #hasWarnedOfHiddenKeys = false;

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
    const decode = (answer: unknown): ConsulTxnResult => {
      const { Results, Errors } = answer as TxnResponse;
      return { pairs: (Results ?? []).flatMap(({ KV }) => KV ?? []), failure: Errors?.[0] };
    };
    const path = kind === 'read' ? 'txn?consistent' : 'txn';
    const result = await this.request({ path, body: operations, kind, signal, accept: 409, decode });
    // Strip the key from the message first: its name could match an error pattern.
    const error = errorFromMessage(result.failure?.What.replace(/key "[^"]*"/, 'the key') ?? '');
    if (error !== null) throw error;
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
        if (/^(kv|txn)/.test(path)) this.#warnOfHiddenKeys(response);
        return decodeResponse(request, await readAnswerText(response), response, url);
      } catch (error) {
        throw networkError('Consul', url, error, signal);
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

  /** Warns once if ACLs filtered keys out of a response. Newer Consul versions send this header, but 1.7 does not. */
  #warnOfHiddenKeys({ headers }: Response): void {
    if (this.#hasWarnedOfHiddenKeys || headers.get('x-consul-results-filtered-by-acls') !== 'true') return;
    this.#hasWarnedOfHiddenKeys = true;
    const problem = 'Consul leaves out keys that the token may not read, so listings, watches and locks miss them';
    this.#options.warn(new QuorateError('unauthorized', `${problem}; deny nothing below the prefix`));
  }

  /** Rejects in-flight and future calls. */
  close(): void {
    this.#calls.close();
    this.#blockingCalls.close();
    this.#options.closeConnections();
  }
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
