/** A minimal HTTP(S) client with a connection pool, built on `node:https` or `node:http`. */
import type { Agent, IncomingMessage } from 'node:http';
import type * as Https from 'node:https';
import { isBackgroundSignal, onAbort } from '../../core/waiting/index.ts';

/**
 * How long an idle connection stays open. It is shorter than the servers' idle timeouts, so the client closes first. If
 * a server closed the connection just as a write was sent, the outcome of that write would be unknown.
 */
const IDLE_TIMEOUT_MS = 4000;

/** The idle time before TCP keep-alive probes start. A watch may receive nothing for hours. */
const KEEP_ALIVE_DELAY_MS = 30_000;

type HttpRequestOptions = Omit<Https.RequestOptions, 'signal'> & {
  readonly body: unknown;
  readonly signal: AbortSignal | undefined;
};

/** What `node:https` and `node:http` have in common. */
interface HttpModule {
  readonly request: typeof Https.request;
  readonly Agent: new (options: Https.AgentOptions) => Agent;
}

/** Sends HTTP/1.1 requests, so aborting a request also closes its connection. Does not follow redirects. */
export class HttpsClient {
  readonly #https: HttpModule;
  readonly #agent: Agent;

  /** @param https - the module `node:https`, which is not imported here so that browsers can load this file */
  constructor(https: HttpModule, tls: Https.AgentOptions = {}) {
    this.#https = https;
    this.#agent = new https.Agent({ ...tls, keepAlive: true, timeout: IDLE_TIMEOUT_MS, rejectUnauthorized: true });
  }

  /** Resolves when the response headers arrive. Background requests do not keep the process alive. */
  send(url: string, { body, signal, ...options }: HttpRequestOptions): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const request = this.#https.request(url, { ...options, agent: this.#agent }, resolve);
      request.on('error', reject);
      if (signal !== undefined) {
        const unwatch = onAbort(signal, () => request.destroy());
        request.once('close', unwatch);
        if (isBackgroundSignal(signal)) request.once('socket', (socket) => socket.unref());
      }
      request.setSocketKeepAlive(true, KEEP_ALIVE_DELAY_MS);
      request.end(body);
    });
  }

  /** Closes all connections. */
  close(): void {
    this.#agent.destroy();
  }
}
