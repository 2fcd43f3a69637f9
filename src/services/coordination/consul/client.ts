import { QuorateError } from '../../../base/core/errors.js';
import { withAnySignal } from '../../../base/waiting/index.js';
import { EngineCalls } from '../engine-calls.js';
import { SessionLostError, unavailableError } from '../errors.js';
import { Endpoints } from '../requests/endpoints.js';
import { networkError, readAnswerText } from '../requests/fetch.js';
import type { HttpSettings } from '../requests/settings.js';

/** The settings of a store on Consul. */
export interface ConsulSettings extends HttpSettings {
  /** `''` for none. */
  readonly token: string;
  readonly minTtlMs: number;
}

/** A request, and what is made of its answer. */
export interface ConsulRequest<Result> {
  /** Below `/v1/`. */
  readonly path: string;
  /** What is written; absent for reads, which may be repeated. */
  readonly body?: object;
  /** How long Consul may hold back the answer, in milliseconds. @defaultValue 0 */
  readonly waitMs?: number;
  readonly signal?: AbortSignal | undefined;
  /** Statuses besides 200 that are answers, too. */
  readonly accept?: number;
  readonly decode: (answer: unknown, response: Response) => Result;
}

/** Requests to the HTTP API of Consul. */
export class ConsulClient {
  readonly #options: ConsulSettings;
  readonly #endpoints: Endpoints;
  readonly #calls: EngineCalls;
  readonly #waits: EngineCalls;

  constructor(options: ConsulSettings) {
    const { endpoints, callTimeoutMs, clock } = options;
    this.#options = options;
    this.#endpoints = new Endpoints(endpoints);
    this.#calls = new EngineCalls({ engine: 'Consul', clock, timeoutMs: callTimeoutMs });
    this.#waits = new EngineCalls({ engine: 'Consul', clock, timeoutMs: callTimeoutMs + MAX_WAIT_MS });
  }

  /** @throws QuorateError; the reason of the signal */
  ask<Result>(request: ConsulRequest<Result>): Promise<Result> {
    const { path, body, waitMs = 0 } = request;
    const calls = waitMs === 0 ? this.#calls : this.#waits;
    const { token, fetch } = this.#options;
    const method = body === undefined ? 'GET' : 'PUT';
    const headers = token === '' ? {} : { 'x-consul-token': token };
    const send = async (endpoint: string, signal: AbortSignal): Promise<Result> => {
      const url = `${endpoint}/v1/${path}`;
      try {
        const response = await fetch(url, { method, headers, signal, ...(body && { body: JSON.stringify(body) }) });
        return readAnswer(request, await readAnswerText(response), response, url);
      } catch (error) {
        throw networkError('Consul', url, error, signal);
      }
    };
    return calls.run(request.signal, (signal) =>
      this.#endpoints.ask(method === 'GET', signal, (endpoint) => {
        const silence = waitMs === 0 ? undefined : this.#endpoints.untilSilent(endpoint);
        return withAnySignal([signal, silence], (either) => send(endpoint, either));
      }),
    );
  }

  /** Rejects calls under way, and later ones. */
  close(): void {
    this.#calls.close();
    this.#waits.close();
    this.#options.closeConnections();
  }
}

/** The longest time that Consul holds back an answer: 60 s and a sixteenth. */
const MAX_WAIT_MS = 64_000;

function readAnswer<Result>(
  { decode, accept }: ConsulRequest<Result>,
  text: string,
  response: Response,
  url: string,
): Result {
  const { status } = response;
  if (status !== 200 && status !== accept) throw refusal(status, text.trim(), url);
  try {
    return decode(text === '' ? null : JSON.parse(text), response);
  } catch (error) {
    if (error instanceof QuorateError) throw error;
    throw wrongServerError(status, url);
  }
}

function refusal(status: number, message: string, url: string): QuorateError {
  const why = `Consul refuses the request: ${message.slice(0, 200)}`;
  if (status === 403 || status === 401) {
    return new QuorateError('unauthorized', `${why}; check the token, and what its policies allow`);
  }
  if (status === 413) return new QuorateError('too-large', `${why}; store less in one key`);
  if (/invalid session/i.test(message)) return new SessionLostError('Consul has ended it');
  if (status >= 500) return unavailableError('Consul', `${url}: ${message.slice(0, 200)}`);
  return status === 400 ? new QuorateError('not-supported', why) : wrongServerError(status, url);
}

function wrongServerError(status: number, url: string): QuorateError {
  const remedy = 'check the endpoints: the HTTP API of an agent, by default at port 8500';
  return new QuorateError('wrong-server', `${url} does not answer like Consul (status ${status}); ${remedy}`);
}
