import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Http2ServerRequest, Http2ServerResponse } from 'node:http2';
import type { Duplex } from 'node:stream';
import type { HttpServer } from '../server-options.js';
import type { ServerStatus } from '../server.js';
import { ProxyHost } from './proxy-host.js';
import type { ReverseProxyOptions } from './proxy-options.js';

/** What {@link reverseProxy} returns: a listener for `http.createServer`, and what there is to say to it. */
export interface ReverseProxy extends AsyncDisposable {
  /** Answers a request. As a listener for `checkContinue` too, it lets servers refuse a body before the client sends it. */
  (request: IncomingMessage | Http2ServerRequest, response: ServerResponse | Http2ServerResponse): void;
  /** Passes on WebSockets and other protocols: `server.on('upgrade', proxy.upgrade)`. */
  readonly upgrade: (request: IncomingMessage, socket: Duplex, head: Buffer) => void;
  /** What is known of each server, in the order of the list. */
  status(): ServerStatus[];
  /** Replaces the list of servers; requests under way go on to their end. @throws InvalidOptionError when an entry is wrong */
  setServers(servers: Iterable<HttpServer>): void;
  /** Gives a server no further requests, nor those of its sessions. Resolves when it has none in flight. */
  drain(server: string): Promise<void>;
  /** Gives a server that was drained requests again. */
  resume(server: string): void;
  /**
   * For the end of the program, after `server.close()`: clients are asked to make no further requests, and those that come are still
   * answered. Resolves when none is in flight. After `timeoutMs` it cuts those that are left, such as event streams. Twice is harmless.
   */
  close(): Promise<void>;
}

/**
 * A reverse proxy for `node:http`: passes requests on to several servers that do the same, and their answers back. It streams both ways,
 * and chooses, checks, repeats and sticks as `balancedFetch` does.
 *
 * Clients may speak HTTP/2; servers are asked in HTTP/1.1.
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
