import { Server as HttpServer, type IncomingMessage } from 'node:http';
import { Server as HttpsServer } from 'node:https';
import type { HostPort } from '../../../core/address.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { checkList, checkOptionKeys, checkFunction } from '../../../core/options.ts';
import { refuseUnsetSecret } from '../../secrets.ts';
import { checkStreamOptions, checkMilliseconds, STREAM_KEYS, type CheckedStreamOptions } from '../../stream/options.ts';
import { checkListen } from '../../tcp/address.ts';
import { checkTls, type CheckedTls, type TlsOptions } from '../../tcp/tls-options.ts';
import type { WebSocketTransportOptions } from '../../websocket.ts';
import { checkUrl, PING_INTERVAL_MS } from '../address.ts';
import type { WebSocketConstructor } from '../platform-stream.ts';

/** Where to listen: on a dedicated port, or on an existing HTTP server. */
export type WebSocketListen =
  | (HostPort & {
      /** The path of the URL. @defaultValue `/` */
      readonly path?: string;
    })
  | {
      /**
       * Your server, which may start listening later. It uses its own certificates, and stays open when the transport
       * closes.
       */
      readonly server: HttpServer | HttpsServer;
      /** The path of the URL. Upgrade requests for other paths are left to other listeners. @defaultValue `/` */
      readonly path?: string;
    };

/** Options of `openWebSocketTransport` on Node.js. */
export interface WebSocketNodeTransportOptions extends WebSocketTransportOptions {
  /** Where to listen; port 0 takes a free port. `null` for a client, which only dials. */
  readonly listen: WebSocketListen | null;
  /**
   * The origins of web pages that may connect, as browsers send them: `https://app.example`, `chrome-extension://ID`,
   * `capacitor://localhost`, or `null` for pages without one. `*` stands for all. Clients other than browsers send no
   * origin and are not checked.
   *
   * @defaultValue none: all web pages are refused. With `*`, any page opened on this network can connect to this node
   */
  readonly origins?: readonly string[];
  /**
   * Decides whether an incoming connection may use the `id` that it claims. It gets the upgrade request, with its
   * cookies and URL. Only `true` admits. Check the id as well as the user: an admitted connection replaces the open
   * connection of a page with the same id.
   *
   * It is called once for each incoming connection, including those of other servers, after `origins`, `cluster`, `tls`
   * and `secret` have been checked. A refused peer gets the reason `not-admitted`, and keeps redialing. If the function
   * throws, or takes 90 % of `handshakeTimeoutMs`, the connection is refused too, and the failure goes to `onError`.
   * With this option, `handshakeTimeoutMs` applies to each step of an incoming handshake.
   *
   * A refused peer never disturbs the open connection of the id that it claims.
   *
   * @defaultValue none: a peer that passes the other checks is admitted
   */
  readonly admit?: (request: IncomingMessage, id: NodeId) => boolean | Promise<boolean>;
  /**
   * Encrypts all connections, and identifies peers by their certificates; see {@link TlsOptions}. Addresses are then
   * `wss://...`. If you pass your own server, it uses its own certificates, and must request client certificates and
   * trust the same certificate authorities.
   *
   * @defaultValue none: an address `wss://...` is then checked as in a browser: the certificate must come from a public
   *   CA and match the host name
   */
  readonly tls?: TlsOptions;
  /**
   * How long a connection may be idle before the operating system probes it (TCP keep-alive), in milliseconds.
   *
   * @defaultValue 10,000
   */
  readonly keepAliveMs?: number;
  /**
   * The `WebSocket` class to connect with, instead of that of the package `ws`. Cannot be combined with `tls`.
   *
   * @defaultValue `WebSocket` of `ws`
   */
  readonly WebSocket?: WebSocketConstructor;
}

/** Validated {@link WebSocketNodeTransportOptions}, with defaults filled in. */
export interface CheckedWebSocketOptions {
  readonly stream: CheckedStreamOptions;
  readonly listen: WebSocketListen | null;
  readonly path: string;
  readonly origins: readonly string[];
  readonly admit: WebSocketNodeTransportOptions['admit'];
  readonly tls: CheckedTls | null;
  readonly keepAliveMs: number;
  readonly WebSocket: WebSocketConstructor | null;
}

/** Validates the options and fills in the defaults. @throws InvalidOptionError */
export function checkWebSocketOptions(options: WebSocketNodeTransportOptions): CheckedWebSocketOptions {
  const { id, listen, tls, WebSocket } = options;
  checkOptionKeys('openWebSocketTransport', options, `${STREAM_KEYS} WebSocket listen origins admit tls keepAliveMs`);
  const checkAddress = tls === undefined ? checkUrl : checkSecureUrl;
  if (tls !== undefined && WebSocket !== undefined) {
    throw new InvalidOptionError('WebSocket', WebSocket, 'left out when the option tls is set');
  }
  const where = checkListenOption(listen);
  if (listen !== null && 'server' in listen) checkSecretOnServer(options, listen.server);
  else refuseUnsetSecret(options, listen?.host);
  return {
    stream: checkStreamOptions(options, checkAddress, PING_INTERVAL_MS),
    ...where,
    origins: checkOrigins(options.origins ?? []),
    admit: options.admit === undefined ? undefined : checkFunction('admit', options.admit), // `null` must not admit everyone
    tls: tls === undefined ? null : checkTls(id, tls, listen !== null && !('server' in listen)),
    keepAliveMs: checkMilliseconds('keepAliveMs', options.keepAliveMs ?? 10_000, 0),
    WebSocket: WebSocket ?? null,
  };
}

function isServer(server: unknown): server is HttpServer | HttpsServer {
  return server instanceof HttpServer || server instanceof HttpsServer;
}

/** Refuses an unset secret once the host of the user's server is known. If it listens later, the error is uncaught. */
function checkSecretOnServer(options: WebSocketNodeTransportOptions, server: HttpServer | HttpsServer): void {
  if (!('secret' in options) || options.secret !== undefined) return;
  const bound = server.address();
  if (bound === null) server.once('listening', () => checkSecretOnServer(options, server));
  else if (typeof bound !== 'string') refuseUnsetSecret(options, bound.address);
}

/** As {@link checkUrl}, for nodes that speak TLS only. @throws InvalidOptionError */
export function checkSecureUrl(option: string, address: unknown): string {
  const url = checkUrl(option, address);
  if (url.startsWith('wss:')) return url;
  throw new InvalidOptionError(option, address, 'a URL wss://..., because the option tls is set');
}

function checkListenOption(listen: WebSocketListen | null): Pick<CheckedWebSocketOptions, 'listen' | 'path'> {
  if (listen === null) return { listen, path: '/' };
  checkOptionKeys('listen', listen, 'host port server path');
  const path = (listen as Partial<WebSocketListen> | undefined)?.path ?? '/';
  if (typeof path !== 'string' || !/^\/[^?#\s]*$/.test(path)) {
    throw new InvalidOptionError('listen.path', path, 'a path that begins with / and has no ? and no #');
  }
  if (typeof listen !== 'object' || !('server' in listen)) {
    return { listen: checkListen(listen, '{ host, port }, { server }, or null for a client that only dials'), path };
  }
  const server: unknown = listen.server;
  if (isServer(server)) return { listen, path };
  throw new InvalidOptionError('listen.server', server, 'a server of node:http or node:https');
}

function checkOrigins(origins: readonly string[]): readonly string[] {
  const checked = checkList('origins', origins, 'origins');
  for (const origin of checked) {
    if (isOrigin(origin)) continue;
    throw new InvalidOptionError('origins', origin, 'origins of web pages, such as https://app.example, or *');
  }
  return [...checked];
}

/**
 * Whether a value is a valid entry of `origins`. `URL` computes no origin for the custom schemes of extensions and
 * apps, so those are matched by a pattern.
 */
function isOrigin(origin: unknown): boolean {
  if (origin === '*' || origin === 'null') return true;
  if (typeof origin !== 'string' || !URL.canParse(origin)) return false;
  const { origin: parsedOrigin } = new URL(origin);
  return parsedOrigin === 'null' ? /^[a-z][a-z0-9+.-]*:\/\/[^\s/?#@]*$/.test(origin) : parsedOrigin === origin;
}
