import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Http2ServerRequest, Http2ServerResponse } from 'node:http2';
import type { Duplex } from 'node:stream';
import type { HttpServer } from '../server-options.js';
import type { ServerStatus } from '../server.js';
import { ProxyHost } from './proxy-host.js';
import type { ReverseProxyOptions } from './proxy-options.js';

/** What {@link reverseProxy} returns: a listener for `http.createServer`, with methods that control the proxy. */
export interface ReverseProxy extends AsyncDisposable {
  /**
   * Handles a request. Also register this listener for the HTTP server's `checkContinue` event to let servers refuse a
   * body before the client sends it.
   */
  (request: IncomingMessage | Http2ServerRequest, response: ServerResponse | Http2ServerResponse): void;
  /** A listener that forwards WebSockets and other protocol upgrades: `server.on('upgrade', proxy.upgrade)`. */
  readonly upgrade: (request: IncomingMessage, socket: Duplex, head: Buffer) => void;
  /** Returns the status of each server, in the order of the list. */
  status(): ServerStatus[];
  /** Replaces the list of servers. Open requests finish. @throws InvalidOptionError if an entry is invalid */
  setServers(servers: Iterable<HttpServer>): void;
  /**
   * Stops sending requests to a server, even for sticky sessions. Resolves when the server has no requests in flight.
   */
  drain(server: string): Promise<void>;
  /** Sends requests to a drained server again. */
  resume(server: string): void;
  /**
   * Shuts the proxy down; call it after `server.close()`. Clients are asked to send no more requests, but those that
   * arrive are still answered. Resolves when no request is in flight. After `timeoutMs` it aborts the remaining
   * requests, such as event streams. Safe to call twice.
   */
  close(): Promise<void>;
}

/**
 * Creates a reverse proxy for `node:http` that spreads requests over interchangeable servers. Bodies are streamed both
 * ways. Balancing, health checks, retries and sticky sessions work as in `balancedFetch`.
 *
 * Clients may use HTTP/2. The proxy uses HTTP/1.1 to reach the servers.
 *
 * @throws InvalidOptionError
 */
export function reverseProxy(options: ReverseProxyOptions): ReverseProxy {
  const proxy = new ProxyHost(options);
  // The objects of HTTP/2 stand in for those of HTTP/1.1; `http2StreamOf` is asked where they differ.
  const listener = (
    request: IncomingMessage | Http2ServerRequest,
    response: ServerResponse | Http2ServerResponse,
  ): void => proxy.answer(request as IncomingMessage, response as ServerResponse);
  return Object.assign(listener, {
    upgrade: (request: IncomingMessage, socket: Duplex, head: Buffer) => proxy.upgrade(request, socket, head),
    status: () => proxy.pool.status(),
    setServers: (servers: Iterable<HttpServer>) => proxy.pool.setServers(servers),
    drain: (server: string) => proxy.pool.drain(server),
    resume: (server: string) => proxy.pool.resume(server),
    close: () => proxy.close(),
    [Symbol.asyncDispose]: () => proxy.close(),
  });
}
