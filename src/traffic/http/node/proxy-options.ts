import type { IncomingMessage } from 'node:http';
import type { ConnectionOptions } from 'node:tls';
import type { CookieSessionsOptions } from '../../balancer/layers/sessions/cookie-sessions-options.js';
import type { ServersOptions } from '../server-options.js';
import type { ErrorPage, ProxyFailure } from './error-page.js';
import type { HeaderChanges } from './fields.js';

/** A cookie that the proxy sets, and that names the server of a client; besides, attributes of the cookie and how long it lasts. */
export interface StickyCookie extends Pick<
  CookieSessionsOptions,
  'maxIdleMs' | 'maxLifeMs' | 'path' | 'domain' | 'secure' | 'sameSite' | 'whenUnavailable'
> {
  /** Its name. */
  readonly cookie: string;
  /**
   * Signs it and hides the addresses of servers: at least 16 random bytes, the same in all proxies.
   *
   * @defaultValue random: sessions begin anew when the proxy starts, and several proxies do not know each other's
   */
  readonly secret?: string | Uint8Array;
}

/** Options of {@link reverseProxy}. */
export interface ReverseProxyOptions extends Omit<ServersOptions, 'onError'> {
  /**
   * Keeps each client on its server, as long as that is up: by a cookie that the proxy sets, or by a header field that clients send.
   *
   * @defaultValue none stay
   */
  readonly sticky?: StickyCookie | { readonly header: string };
  /**
   * Addresses of proxies before this one, such as `['10.0.0.0/8']`. What they say in `X-Forwarded-*` and `Forwarded` is passed on; what
   * others say there is dropped, since any client can write it.
   *
   * @defaultValue none
   */
  readonly trustedProxies?: Iterable<string>;
  /** Whether servers are told of the client by the field `Forwarded`, too. @defaultValue false: `X-Forwarded-*` are more usual */
  readonly forwarded?: boolean;
  /** Whether servers see the `Host` that the client asked for, and not their own. @defaultValue true: they make links of it */
  readonly preserveHost?: boolean;
  /**
   * Headers to set or remove in each request, after the proxy has added its own: an object, or a function that is called
   * once for each request. If one cannot be sent, the client gets 503, and `onError` says why.
   *
   * @defaultValue none
   */
  readonly requestHeaders?: HeaderChanges | ((request: IncomingMessage) => HeaderChanges);
  /**
   * The same for each answer of a server; the client gets 502 if one cannot be sent. The function must not read the body.
   *
   * @defaultValue none
   */
  readonly responseHeaders?: HeaderChanges | ((answer: IncomingMessage, request: IncomingMessage) => HeaderChanges);
  /**
   * How long DNS, TCP and TLS together may take for a new connection, in milliseconds. After that any request is retried,
   * since it reached no server.
   *
   * @defaultValue 5000, but at most `attemptTimeoutMs` and half of `timeoutMs`
   */
  readonly connectTimeoutMs?: number;
  /**
   * How long a connection to a server is kept for another request, in milliseconds; 0 keeps none. Set it below the time
   * after which your servers close theirs. A shorter time that a server announces in `Keep-Alive` counts, less a second.
   *
   * @defaultValue 4000: Node.js, Apache and others close after 5 s
   */
  readonly idleTimeoutMs?: number;
  /** The largest head of an answer, in bytes. @defaultValue `--max-http-header-size` of Node.js, which is 16384 unless set */
  readonly maxHeaderBytes?: number;
  /** Options of TLS for servers with `https://` URLs, such as `ca` or `servername`. @defaultValue what the platform trusts */
  readonly tls?: ConnectionOptions;
  /**
   * How long an answer that has begun may pause, in milliseconds; so does a client that does not read it.
   *
   * @defaultValue 300000
   */
  readonly silenceTimeoutMs?: number;
  /** Makes the page that clients see when no server has answered. @defaultValue a short one, in HTML or JSON as they accept */
  readonly errorPage?: (failure: ProxyFailure, request: IncomingMessage) => ErrorPage;
  /**
   * Called when a request gets no answer or only a part of it, when a list of servers is refused, and when a source
   * fails.
   *
   * @defaultValue `log` gets it, except for malformed requests, slow clients and WebSockets that are cut
   */
  readonly onError?: (error: unknown, request?: IncomingMessage) => void;
}
