import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Http2ServerRequest, Http2ServerResponse } from 'node:http2';
import type { Duplex } from 'node:stream';
import type { ReadyOptions } from '../../../host/requests/ready-options.ts';
import type { FixedServers } from '../server-options.ts';
import type { ServerStatus } from '../server.ts';
import { ProxyHost } from './proxy-host.ts';
import type { ReverseProxyOptions } from './proxy-options.ts';

/** A listener for `http.createServer`, with methods that control the proxy. */
export interface ReverseProxy extends AsyncDisposable {
  /**
   * Handles a request. Also register this listener for the HTTP server's `checkContinue` event to let servers refuse a
   * body before the client sends it. If the proxy is behind middleware, register the app instead, or such requests skip
   * the middleware, including its authentication.
   */
  (request: IncomingMessage | Http2ServerRequest, response: ServerResponse | Http2ServerResponse): void;
  /** A listener that forwards WebSockets and other protocol upgrades: `server.on('upgrade', proxy.upgrade)`. */
  readonly upgrade: (request: IncomingMessage, socket: Duplex, head: Buffer) => void;
  /** Returns the status of each server, in the order of the list. */
  status(): ServerStatus[];
  /** Replaces the list of servers. Open requests finish. @throws InvalidOptionError if an entry is invalid */
  setServers(servers: FixedServers): void;
  /**
   * Stops sending requests to a server, even for sticky sessions. Resolves when the server has no requests in flight.
   * An open WebSocket counts as a request.
   *
   * After `options.timeoutMs` (by default, never), the remaining requests are aborted, and retried if that is safe. You
   * can also drain a server that was removed from the list.
   */
  drain(server: string, options?: { readonly timeoutMs?: number }): Promise<void>;
  /** Drains a server without a timeout. */
  drain(server: string): Promise<void>;
  /** Sends requests to a drained server again, and cancels the timeout of `drain`. */
  resume(server: string): void;
  /**
   * Shuts the proxy down; call it after `server.close()`. Clients are asked to send no more requests, but those that
   * arrive are still answered. Resolves when no request is in flight. After `timeoutMs` it aborts the remaining
   * requests, such as event streams. Safe to call twice.
   */
  close(): Promise<void>;
  /**
   * Resolves when a request would find a server: the list is known, and one server is up. With `checks`, that server has
   * passed a check. Without them, no server is contacted.
   *
   * @throws QuorateError with code `not-ready` after `timeoutMs`, whose message says why; ClosedError; the signal's reason
   */
  ready(options?: ReadyOptions): Promise<void>;
}

/**
 * Creates a reverse proxy for `node:http` that spreads requests over interchangeable servers. Bodies are streamed both
 * ways. Balancing, health checks, retries and sticky sessions work as in `balancedFetch`.
 *
 * Clients may use HTTP/2. The proxy uses HTTP/1.1 to reach the servers.
 *
 * - **Streams**: bodies stream in both directions, at the slower side's pace (backpressure). For WebSockets, register
 *   `upgrade`. After a client has closed its side (half-close), the server has `silenceTimeoutMs` to send more or
 *   close. The proxy disconnects clients that send or read too slowly, without blaming the server.
 * - **Uploads**: with the `checkContinue` listener, a server can refuse a request with `Expect: 100-continue` before
 *   the client sends the body. If the server does not respond within 1 s, the proxy asks for the body. Without the
 *   listener, Node.js asks for it at once. Give `checkContinue` the same listener as `request`: with Express, the app.
 * - **Forwarding headers**: servers get `X-Forwarded-For`, `-Host` and `-Proto`. `forwarded: true` adds `Forwarded`.
 *   The proxy drops incoming values of these headers, except from `trustedProxies`. It adds itself to `Via`, and
 *   decrements `Max-Forwards` of OPTIONS and TRACE. At 0 it answers them itself, with 200 and 501.
 * - **Host**: servers see the client's `Host` header. They see their own host if the client sent none, or with
 *   `preserveHost: false`.
 * - **Retries** are possible until the response starts. The proxy writes nothing before it is connected, so it knows
 *   when a request reached no server. A request with a body is retried only if none of the body was sent.
 * - **Responses**: trailers and interim responses, such as 102 and 103, are passed on.
 * - **Errors**: clients get an `errorPage` with 502 (no response), 503 (no server) or 504 (timeout). `onError` receives
 *   the cause, and is also called for every connection that the proxy aborts. `log` and warnings leave out malformed
 *   requests, slow clients and interrupted WebSockets.
 * - **Safety**: the strict parser of `node:http` reads all responses. The proxy rejects requests and responses whose
 *   length is ambiguous (request smuggling). It closes a connection if the server sends unrequested data.
 * - **HTTPS and HTTP/2**: to serve them, use `https.createServer(options, proxy)` or `http2.createSecureServer({
 *   ...options, allowHTTP1: true }, proxy)`. To reach HTTPS servers, use `https://` URLs, or set `tls`, which also
 *   takes custom certificates.
 *
 * **Changing headers.** You cannot change hop-by-hop headers or the body length. `responseHeaders` does not
 * apply to error pages and interim responses.
 *
 * Each character of a value is sent as one byte, so encode text such as a user's name with `encodeURIComponent`. The
 * proxy refuses what cannot be sent, such as `Kovač`, a line break or `undefined`. The client then gets 503 for a
 * request header and 502 for a response header, and `onError` names the header.
 *
 * Changes to `request.headers` are passed on too, and checked in the same way. Forwarding headers, such as
 * `X-Forwarded-Prefix` and `X-Real-IP`, are the exception: set them with `requestHeaders`. Prefer that option for all
 * headers that servers must trust: a client can make the proxy drop any other header by naming it in `Connection`.
 *
 * nginx does not compress its response to a request with `Via`. Set `gzip_proxied any` there, or `requestHeaders: {
 * via: null }` here.
 *
 * **Behind Express and other middleware:**
 *
 * - **`compression()`** is flushed after each chunk, so event streams are not held back.
 * - **Mount paths**: servers get `request.url`. With `app.use('/api', proxy)`, Express turns `/api/users` into
 *   `/users`. To keep the whole path, set `request.url = request.originalUrl` in a middleware of the same `app.use`.
 * - **Headers that middleware has set**, as `cors()` does, win over the server's. Lists such as `Set-Cookie`, `Vary`
 *   and `Cache-Control` get both values. `Content-*`, `ETag`, `Last-Modified` and `Location` are the server's.
 *
 * **Limits:**
 *
 * - The proxy speaks HTTP/1.1 to servers, and passes on WebSockets only over HTTP/1.1. Some clients, such as Java's,
 *   offer HTTP/2 with `Upgrade: h2c`. `proxy.upgrade` ignores that offer. It forwards only a GET without a body, and
 *   returns other requests to your server's `request` listener. The connection closes after the response.
 * - The proxy does not repair responses. A space before a header's colon, a folded line, a bare LF or a repeated
 *   `Content-Length` gives 502, as RFC 9110 and 9112 allow for an invalid response.
 * - A response must begin within 30 s (`timeoutMs`). It may then stall for up to 5 min (`silenceTimeoutMs`).
 * - A response head beyond `maxHeaderBytes` (16 KiB) gives 502, and is not retried.
 *
 * The Node.js flag `--max-semi-space-size=1` saves about 20 MB at some cost in speed.
 *
 * @throws InvalidOptionError
 */
export function reverseProxy(options: ReverseProxyOptions): ReverseProxy {
  const proxy = new ProxyHost(options);
  // HTTP/2 compatibility objects are treated as HTTP/1.1 objects. Code checks `http2StreamOf` where they differ.
  const listener = (
    request: IncomingMessage | Http2ServerRequest,
    response: ServerResponse | Http2ServerResponse,
  ): void => proxy.handleRequest(request as IncomingMessage, response as ServerResponse);
  return Object.assign(listener, {
    upgrade: (request: IncomingMessage, socket: Duplex, head: Buffer) => proxy.upgrade(request, socket, head),
    ready: (limit?: ReadyOptions) => proxy.pool.ready(limit),
    status: () => proxy.pool.status(),
    setServers: (servers: FixedServers) => proxy.pool.setServers(servers),
    drain: (server: string, limit?: { readonly timeoutMs?: number }) => proxy.pool.drain(server, limit),
    resume: (server: string) => proxy.pool.resume(server),
    close: () => proxy.close(),
    [Symbol.asyncDispose]: () => proxy.close(),
  });
}
