import { QuorateError } from '../../../base/core/errors.js';
import type { Report } from '../../../base/core/report.js';
import { withAnySignal } from '../../../base/waiting/index.js';
import { EngineCalls } from '../../../io/client/engine-calls.js';
import { Endpoints } from '../requests/endpoints.js';
import { networkError, readAnswerText } from '../requests/fetch.js';
import type { HttpSettings } from '../requests/settings.js';
import { errorInWords, refusalOf, wrongServerError } from './errors.js';
import { Lane } from './lane.js';

/** The settings of a store on Consul. */
export interface ConsulSettings extends HttpSettings {
  /** `''` for none. */
  readonly token: string;
  readonly minTtlMs: number;
  /** Not given: as the rights of the token suggest. */
  readonly encodePrefix: boolean | undefined;
  /** Gets what is unsafe about the rights of the token. Unlike `report`, it leaves nothing out. */
  readonly warn: Report;
}

/** A request, and what is made of its answer. */
export interface ConsulRequest<Result> {
  /** Below `/v1/`. */
  readonly path: string;
  /** What is sent by PUT. */
  readonly body?: object;
  /**
   * A `wait` is a blocking query. `upkeep` of a session never queues, and a `deletion` only behind others: load must not cost a lock, or
   * keep it from being released. All but a `write` and a `deletion` may be repeated.
   *
   * @defaultValue `write` with a body, otherwise `read`
   */
  readonly kind?: 'read' | 'write' | 'deletion' | 'wait' | 'upkeep';
  readonly signal?: AbortSignal | undefined;
  /** Statuses besides 200 that are answers, too. */
  readonly accept?: number;
  readonly decode: (answer: unknown, response: Response) => Result;
}

/** An entry as Consul has it. */
export interface Pair {
  readonly Key: string;
  readonly Value: string | null;
  readonly ModifyIndex: number;
}

/** The answer to a transaction. */
interface Committed {
  readonly Results: readonly { readonly KV?: Pair }[] | null;
  readonly Errors: readonly { readonly OpIndex: number; readonly What: string }[] | null;
}

/** What a transaction has read and written, or the first of its operations that failed. */
export interface Transacted {
  readonly pairs: readonly Pair[];
  readonly failure: { readonly OpIndex: number; readonly What: string } | undefined;
}

/** How long Consul holds back an answer while nothing changes, in milliseconds. Platforms give up after 300,000. */
export const WAIT_MS = 60_000;

/** The same at the most: Consul adds up to a sixteenth. */
export const MAX_WAIT_MS = 64_000;

/** Requests to the HTTP API of Consul. */
export class ConsulClient {
  readonly #options: ConsulSettings;
  readonly #endpoints: Endpoints;
  readonly #calls: EngineCalls;
  readonly #waits: EngineCalls;
  readonly #common = new Lane(16);
  readonly #deletions = new Lane(8);
  #hidesKeys = false;

  constructor(options: ConsulSettings) {
    const { endpoints, callTimeoutMs, clock } = options;
    this.#options = options;
    this.#endpoints = new Endpoints(endpoints);
    this.#calls = new EngineCalls({ engine: 'Consul', clock, timeoutMs: callTimeoutMs });
    this.#waits = new EngineCalls({ engine: 'Consul', clock, timeoutMs: callTimeoutMs + MAX_WAIT_MS });
  }

  /** @throws QuorateError; the reason of the signal */
  ask<Result>(request: ConsulRequest<Result>): Promise<Result> {
    const { kind = request.body === undefined ? 'read' : 'write' } = request;
    if (kind === 'wait' || kind === 'upkeep') return this.#send(request, true);
    const lane = kind === 'deletion' ? this.#deletions : this.#common;
    return lane.run(request.signal, () => this.#send(request, kind === 'read'));
  }

  /** All operations happen, or none does. @throws QuorateError for a failure that is not about the data, such as a missing right */
  async transact(
    operations: readonly object[],
    { signal, kind = 'write' }: Pick<ConsulRequest<never>, 'signal' | 'kind'> = {},
  ): Promise<Transacted> {
    const decode = (answer: unknown): Transacted => {
      const { Results, Errors } = answer as Committed;
      return { pairs: (Results ?? []).flatMap(({ KV }) => KV ?? []), failure: Errors?.[0] };
    };
    const path = kind === 'read' ? 'txn?consistent' : 'txn';
    const transacted = await this.ask({ path, body: operations, kind, signal, accept: 409, decode });
    // Without the key, which may have any words in it.
    const error = errorInWords(transacted.failure?.What.replace(/key "[^"]*"/, 'the key') ?? '');
    if (error !== null) throw error;
    return transacted;
  }

  #send<Result>(request: ConsulRequest<Result>, isRepeatable: boolean): Promise<Result> {
    const { path, body } = request;
    const isWait = request.kind === 'wait';
    const calls = isWait ? this.#waits : this.#calls;
    const { token, fetch } = this.#options;
    const method = body === undefined ? 'GET' : 'PUT';
    const headers = token === '' ? {} : { 'x-consul-token': token };
    const send = async (endpoint: string, signal: AbortSignal): Promise<Result> => {
      const url = `${endpoint}/v1/${path}`;
      try {
        const response = await fetch(url, { method, headers, signal, ...(body && { body: JSON.stringify(body) }) });
        if (/^(kv|txn)/.test(path)) this.#noteHiddenKeys(response);
        return readAnswer(request, await readAnswerText(response), response, url);
      } catch (error) {
        throw networkError('Consul', url, error, signal);
      }
    };
    return calls.run(request.signal, (signal) =>
      this.#endpoints.ask(isRepeatable, signal, (endpoint) => {
        const silence = isWait ? this.#endpoints.untilSilent(endpoint) : undefined;
        return withAnySignal([signal, silence], (either) => send(endpoint, either));
      }),
    );
  }

  /** Newer versions of Consul say so; 1.7 does not. */
  #noteHiddenKeys({ headers }: Response): void {
    if (this.#hidesKeys || headers.get('x-consul-results-filtered-by-acls') !== 'true') return;
    this.#hidesKeys = true;
    const found = 'Consul leaves out keys that the token may not read, so listings, watches and locks miss them';
    this.#options.warn(new QuorateError('unauthorized', `${found}; deny nothing below the prefix`));
  }

  /** Rejects calls under way, and later ones. */
  close(): void {
    this.#calls.close();
    this.#waits.close();
    this.#options.closeConnections();
  }
}

function readAnswer<Result>(
  { decode, accept }: ConsulRequest<Result>,
  text: string,
  response: Response,
  url: string,
): Result {
  const { status } = response;
  if (status !== 200 && status !== accept) throw refusalOf(status, text, url);
  try {
    const hasNoJson = text === '' || (status === 404 && /^Session id .* not found/.test(text));
    return decode(hasNoJson ? null : JSON.parse(text), response);
  } catch (error) {
    if (error instanceof QuorateError) throw error;
    throw wrongServerError(status, text, url);
  }
}
