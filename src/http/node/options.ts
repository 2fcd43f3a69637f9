import type { IncomingMessage } from 'node:http';
import type { ConnectionOptions } from 'node:tls';
import type { CookieSessionsOptions } from '../../balancer/layers.js';
import type { ServersOptions } from '../server-options.js';
import type { ErrorPage, ProxyFailure } from './error-page.js';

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
   * @defaultValue `log` gets it, except for malformed requests
   */
  readonly onError?: (error: unknown, request?: IncomingMessage) => void;
}
