/**
 * Sends requests to etcd over HTTP. It handles login, failover between endpoints and streaming responses, and reports
 * data loss if etcd's revision goes backwards.
 */
import { isQuorateError } from '../../../core/errors.ts';
import { linkAbort, onAbort } from '../../../core/waiting/index.ts';
import { EngineCalls } from '../../../engines/client/engine-calls.ts';
import { hasServerErrorTag, unavailableError } from '../../../engines/client/errors.ts';
import type { EngineCredentials } from '../checks.ts';
import { Endpoints } from '../requests/endpoints.ts';
import { isInBrowser, networkError, readAnswerText, readLines } from '../requests/fetch.ts';
import type { HttpSettings } from '../requests/settings.ts';
import { RollbackDetector } from '../rollback-detector.ts';
import { readAnswer, type Header } from './responses.ts';

/** The settings of a store on etcd. */
export interface EtcdSettings extends HttpSettings {
  /** The login credentials, or `null` for a cluster without authentication. */
  readonly user: EngineCredentials | null;
}

/** An HTTP request and the decoder for its response. */
export interface EtcdRequest<Answer, Result> {
  /** The path relative to `/v3/`. */
  readonly path: string;
  readonly body: object;
  readonly signal?: AbortSignal | undefined;
  readonly decode: (answer: Answer) => Result;
}

/** A streaming response whose first message has arrived. */
export interface EtcdStream<Result> {
  readonly first: Result;
  /** The messages after the first. */
  readonly others: AsyncIterable<Result>;
}

/** A request that is ready to send. */
interface PreparedRequest {
  readonly path: string;
  readonly body: object;
  /** Aborts when the call is cancelled or times out. */
  readonly signal: AbortSignal;
  /** Whether the request may be resent even if an earlier attempt took effect. */
  readonly isRepeatable: boolean;
}

/**
 * A request header that makes the server end a stream when it has no leader. etcd's CORS policy does not allow browsers
 * to send it.
 */
const NEEDS_LEADER = { 'grpc-metadata-hasleader': 'true' };

type ResponseReader<Result> = (response: Response, url: string, endpoint: string) => Promise<Result>;

/** A client for etcd's JSON gateway. */
export class EtcdClient {
  /** The cluster id in the latest `kv/` response. */
  cluster: string | undefined;
  readonly #rollbackDetector: RollbackDetector;
  readonly #options: EtcdSettings;
  readonly #endpoints: Endpoints;
  readonly #calls: EngineCalls;
  /** The user's auth token, or `''` without authentication. */
  #token: Promise<string> | null = null;

  constructor(options: EtcdSettings) {
    const { endpoints, callTimeoutMs: timeoutMs, clock } = options;
    this.#options = options;
    this.#rollbackDetector = new RollbackDetector('etcd', options.report);
    this.#endpoints = new Endpoints(endpoints, options);
    this.#calls = new EngineCalls({ engine: 'etcd', clock, timeoutMs });
  }

  /** Sends an idempotent request, and retries it if there is no response. */
  read<Answer, Result>(request: EtcdRequest<Answer, Result>): Promise<Result> {
    return this.#call(request, { isRepeatable: true });
  }

  /** Sends a request that must take effect at most once. */
  write<Answer, Result>(request: EtcdRequest<Answer, Result>): Promise<Result> {
    return this.#call(request, { isRepeatable: false });
  }

  #call<Answer, Result>(
    request: EtcdRequest<Answer, Result>,
    { isRepeatable }: { readonly isRepeatable: boolean },
  ): Promise<Result> {
    const { path, body } = request;
    const checkRevision = this.#rollbackDetector.beginCheck();
    const decode = (answer: Answer): Result => {
      if (path.startsWith('kv/')) {
        const { header } = answer as { readonly header: Header }; // headers from other paths may be stale
        if ((header.revision ?? header.cluster_id) === undefined) throw new TypeError('not a header of etcd');
        checkRevision(BigInt(header.revision ?? 0));
        this.cluster = header.cluster_id;
      }
      return request.decode(answer);
    };
    return this.#calls.run(request.signal, (signal) =>
      this.#sendAuthorized({ path, body, signal, isRepeatable }, wholeBodyReader(decode)),
    );
  }

  /**
   * Opens a response stream, and resolves once its first message arrives. The stream lasts until the signal aborts or
   * the server stops responding.
   */
  open<Answer, Result>(request: EtcdRequest<Answer, Result>, streamSignal: AbortSignal): Promise<EtcdStream<Result>> {
    const { path, body, decode } = request;
    const connection = new AbortController();
    return this.#calls.run(streamSignal, (callSignal) => {
      linkAbort(connection, [streamSignal, callSignal]); // no need to unlink: neither signal outlives the stream
      return this.#sendAuthorized(
        { path, body, signal: connection.signal, isRepeatable: true },
        async (response, url, endpoint) => {
          const laterMessages = readMessages(response, url, decode);
          const { value, done } = await laterMessages.next();
          if (done === true) throw unavailableError('etcd', `${url} closed the stream without sending anything`);
          if (!streamSignal.aborted)
            onAbort(streamSignal, linkAbort(connection, [this.#endpoints.unresponsiveSignal(endpoint)]));
          return { first: value, others: laterMessages };
        },
      );
    });
  }

  /** Rejects in-flight and future calls. */
  close(): void {
    this.#calls.close();
    this.#options.closeConnections();
  }

  /**
   * Sends a request with the cached token, and retries once with a new token if it is rejected. etcd's tokens expire
   * within minutes.
   */
  async #sendAuthorized<Result>(request: PreparedRequest, read: ResponseReader<Result>): Promise<Result> {
    const token = this.#token ?? this.#renewToken();
    try {
      return await this.#send(request, await token, read);
    } catch (error) {
      // Discard the token after a timeout, in case the cluster was rebuilt. A token contains a log index, and a rebuilt
      // cluster blocks the request until its log reaches that index instead of rejecting the token.
      if (isQuorateError(request.signal.reason, 'timeout') && this.#token === token) this.#token = null;
      if (this.#options.user === null || !isQuorateError(error, 'unauthorized')) throw error;
    }
    if (this.#token === token) this.#token = null;
    return this.#send(request, await (this.#token ?? this.#renewToken()), read);
  }

  #renewToken(): Promise<string> {
    const token = this.#authenticate();
    token.catch(() => (this.#token = null));
    return (this.#token = token);
  }

  async #authenticate(): Promise<string> {
    const { user } = this.#options;
    if (user === null) return '';
    const decode = ({ token }: { readonly token: string }): string => token;
    try {
      return await this.#calls.run(undefined, (signal) =>
        this.#send({ path: 'auth/authenticate', body: user, signal, isRepeatable: true }, '', wholeBodyReader(decode)),
      );
    } catch (error) {
      if (hasServerErrorTag(error, 'auth-disabled')) return '';
      throw error;
    }
  }

  #send<Result>(
    { path, body, signal, isRepeatable }: PreparedRequest,
    token: string,
    read: ResponseReader<Result>,
  ): Promise<Result> {
    return this.#endpoints.send(isRepeatable, signal, async (endpoint) => {
      const url = `${endpoint}/v3/${path}`;
      const headers = {
        'content-type': 'application/json',
        ...(token !== '' && { authorization: token }),
        ...(path === 'watch' && !isInBrowser() && NEEDS_LEADER),
      };
      const init = { method: 'POST', headers, body: JSON.stringify(body), signal };
      try {
        return await read(await this.#options.fetch(url, init), url, endpoint);
      } catch (error) {
        throw networkError('etcd', url, error, signal);
      }
    });
  }
}

function wholeBodyReader<Answer, Result>(decode: (answer: Answer) => Result): ResponseReader<Result> {
  return async (response, url) => readAnswer(await readAnswerText(response), response.status, url, decode);
}

async function* readMessages<Answer, Result>(
  response: Response,
  url: string,
  decode: (answer: Answer) => Result,
): AsyncGenerator<Result, void, undefined> {
  for await (const line of readLines(response)) yield readAnswer(line, response.status, url, decode);
}
