import type { IncomingMessage } from 'node:http';
import type { ConnectionOptions } from 'node:tls';
import type { CookieSessionsOptions } from '../../../balancer/layers/sessions/cookie-sessions-options.ts';
import type { ServersOptions } from '../server-options.ts';
import type { StickyOptions } from '../sticky.ts';
import type { ErrorPage, ProxyFailure } from './error-page.ts';
import type { HeaderChanges } from './fields.ts';

/** The cookie that the proxy sets to keep a client on one server, with its attributes and lifetime. */
export interface StickyCookie extends Pick<
  CookieSessionsOptions,
  'maxIdleMs' | 'maxLifeMs' | 'path' | 'domain' | 'secure' | 'sameSite' | 'whenUnavailable'
> {
  /** The name of the cookie. */
  readonly cookie: string;
  /**
   * The secret that is used to sign the cookie and to hide the server address in it. Use at least 16 random bytes, the
   * same in all proxies.
   */
  readonly secret: string | Uint8Array;
}

/** Options of {@link reverseProxy}. */
export interface ReverseProxyOptions extends Omit<ServersOptions, 'onError'> {
  /**
   * Keeps each client on one server while that server is up, using a cookie that the proxy sets or a header that
   * clients send. A header works as in `balancedFetch`. With `learn`, the servers issue the header or cookie, and the
   * proxy sets none.
   *
   * A request that fails may be retried on another server. Its session moves there only if its own server is down,
   * ejected or could not be reached.
   *
   * @defaultValue none
   */
  readonly sticky?: (
    | StickyCookie
    | { readonly header: string }
    | { readonly cookie: string; readonly learn: boolean }
  ) &
    StickyOptions;
  /**
   * Whether a request stays open on its server after the client has left, until the response starts or times out. It
   * then keeps its place under `ConnectionLimits`. Set it if your servers finish their work anyway. nginx calls this
   * `proxy_ignore_client_abort`. An incomplete upload is always aborted.
   *
   * @defaultValue false: the proxy closes the connection, so that the server can stop
   */
  readonly ignoreClientAbort?: boolean;
  /**
   * Addresses of the proxies in front of this one, such as `['10.0.0.0/8']`. Their `X-Forwarded-*` and `Forwarded`
   * headers are passed on. From other senders these headers are dropped, since any client can forge them.
   *
   * @defaultValue none
   */
  readonly trustedProxies?: Iterable<string>;
  /**
   * Whether to send the `Forwarded` header to servers too.
   *
   * @defaultValue false: only the more common `X-Forwarded-*` headers are sent
   */
  readonly forwarded?: boolean;
  /**
   * Whether servers see the client's `Host` header instead of their own host.
   *
   * @defaultValue true, because servers build links from the `Host` header
   */
  readonly preserveHost?: boolean;
  /**
   * Headers to set or remove in each request, after the proxy has added its own: an object, or a function that is
   * called once for each request. If a header cannot be sent, the client gets status 503, and `onError` is called with
   * the reason.
   *
   * @defaultValue none
   */
  readonly requestHeaders?: HeaderChanges | ((request: IncomingMessage) => HeaderChanges);
  /**
   * Headers to set or remove in each response: an object, or a function that returns one. The function must not read
   * the response body. If a header cannot be sent, the client gets status 502.
   *
   * @defaultValue none
   */
  readonly responseHeaders?: HeaderChanges | ((answer: IncomingMessage, request: IncomingMessage) => HeaderChanges);
  /**
   * How long DNS, TCP and TLS together may take for a new connection, in milliseconds. After this timeout the request
   * can be retried whatever its method, since it reached no server.
   *
   * @defaultValue 5000, or `attemptTimeoutMs`, or half of `timeoutMs`, whichever is smallest
   */
  readonly connectTimeoutMs?: number;
  /**
   * How long an idle connection to a server is kept for reuse, in milliseconds; 0 disables reuse. Set it below the idle
   * timeout of your servers. If a server announces a shorter time in `Keep-Alive`, that time minus one second applies.
   *
   * @defaultValue 4000, because Node.js, Apache and other servers close idle connections after 5 s
   */
  readonly idleTimeoutMs?: number;
  /**
   * The maximum size of a response's headers, in bytes.
   *
   * @defaultValue 16384, or the value of the Node.js flag `--max-http-header-size` if it is set
   */
  readonly maxHeaderBytes?: number;
  /**
   * The TLS options for the servers, such as `ca` or `servername`. With this option, a server given as `host:port` is
   * reached over HTTPS. Only an `http://` URL stays plain.
   *
   * @defaultValue none: the default certificate authorities of Node.js are trusted
   */
  readonly tls?: ConnectionOptions;
  /**
   * How long a response may stall after it has started, in milliseconds. Also applies when the client stops reading.
   *
   * @defaultValue 300000
   */
  readonly silenceTimeoutMs?: number;
  /**
   * Builds the page that clients see when no server has answered.
   *
   * @defaultValue a short page, in HTML or JSON according to `Accept`
   */
  readonly errorPage?: (failure: ProxyFailure, request: IncomingMessage) => ErrorPage;
  /**
   * Called when a request gets no response or an incomplete one. If `servers` is an async iterable, it is also called
   * when that iterable fails or yields an unusable list.
   *
   * @defaultValue none: the errors go to `log`. Malformed requests, slow clients and interrupted WebSockets are not
   * logged
   */
  readonly onError?: (error: unknown, request?: IncomingMessage) => void;
}
