import { randomBytes } from 'node:crypto';
import { STATUS_CODES, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { ConnectionOptions, TLSSocket } from 'node:tls';
import type { Cancel } from '../../../base/core/clock.js';
import {
  checkBoolean,
  checkFunction,
  checkNumber,
  checkOptionKeys,
  checkOptions,
  checkTlsKeys,
  pickOptions,
} from '../../../base/core/options.js';
import { reporter } from '../../../base/core/report.js';
import { canonicalIp } from '../../../base/id/ip.js';
import { Deadlines, deferred, onAbort, waitAtMost } from '../../../base/waiting/index.js';
import { trustedProxies } from '../../balancer/keys/client-address.js';
import { headerKey, type HttpRequest } from '../../balancer/keys/http-request.js';
import type { CookieSessionsOptions } from '../../balancer/layers/sessions/cookie-sessions-options.js';
import { CookieSessions } from '../../balancer/layers/sessions/cookie-sessions.js';
import { hmacSigner } from '../../balancer/node.js';
import type { HealthCheck } from '../../health/health-checks.js';
import { httpCheck } from '../../health/node/http-check.js';
import { checkSticky, SERVERS_KEYS, type HttpServer, type ServersOptions } from '../server-options.js';
import { ServerPool } from '../server-pool.js';
import type { ServerStatus } from '../server.js';
import { Connections, targetOf } from './connections.js';
import { checkPage, errorPage, failureOf, type ErrorPage, type ProxyFailure } from './error-page.js';
import { Exchange } from './exchange.js';
import type { Proxied } from './proxied.js';
import { Upgrade } from './upgrade.js';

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

/** What {@link reverseProxy} returns: a listener for `http.createServer`, and what there is to say to it. */
export interface ReverseProxy extends AsyncDisposable {
  /** Answers a request. */
  (request: IncomingMessage, response: ServerResponse): void;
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
   * answered. Resolves when none is in flight, or after `timeoutMs`. Twice is harmless.
   */
  close(): Promise<void>;
}

/**
 * A reverse proxy for `node:http`: passes requests on to several servers that do the same, and their answers back. It streams both ways,
 * and chooses, checks, repeats and sticks as `balancedFetch` does.
 *
 * Not for HTTP/2, neither from clients nor to servers.
 *
 * @throws InvalidOptionError
 */
export function reverseProxy(options: ReverseProxyOptions): ReverseProxy {
  const proxy = new ProxyHost(options);
  return Object.assign((request: IncomingMessage, response: ServerResponse) => proxy.answer(request, response), {
    upgrade: (request: IncomingMessage, socket: Duplex, head: Buffer) => proxy.upgrade(request, socket, head),
    status: () => proxy.pool.status(),
    setServers: (servers: Iterable<HttpServer>) => proxy.pool.setServers(servers),
    drain: (server: string) => proxy.pool.drain(server),
    resume: (server: string) => proxy.pool.resume(server),
    close: () => proxy.close(),
    [Symbol.asyncDispose]: () => proxy.close(),
  });
}

const KEYS = `${SERVERS_KEYS} sticky trustedProxies forwarded preserveHost tls silenceTimeoutMs errorPage` as const;
const COOKIE_KEYS = 'maxIdleMs maxLifeMs path domain secure sameSite whenUnavailable';

type Fields = Record<string, string>;

/** The servers, the connections to them, and what is under way. */
export class ProxyHost {
  readonly pool: ServerPool;
  readonly sessions: CookieSessions<HttpRequest> | undefined;
  readonly connections: Connections;
  readonly deadlines: Deadlines<Proxied>;
  readonly silenceTimeoutMs: number;
  readonly report: (error: unknown, request: IncomingMessage) => void;
  readonly preserveHost: boolean;
  readonly forwarded: boolean;
  isClosing = false;
  /** Each connection is looked at once. */
  readonly #clients = new WeakMap<Socket, Client>();
  readonly #trusted: (address: string) => boolean;
  readonly #page: NonNullable<ReverseProxyOptions['errorPage']>;
  /** Whether the program wants to hear of malformed requests, too, which any stranger can send. */
  readonly #hearsAll: boolean;
  readonly #unwatch: Cancel | undefined;
  readonly #upgrades = new Set<Duplex>();
  #open = 0;
  #whenIdle = (): void => {};
  #closed: Promise<void> | undefined;

  constructor(options: ReverseProxyOptions) {
    checkOptions('options', options, 'an object with servers');
    checkOptionKeys('reverseProxy', options, KEYS);
    const { sticky, tls, signal, ...others } = options;
    checkTlsKeys(tls, options);
    const { trustedProxies: trusted = [], errorPage: page = errorPage, silenceTimeoutMs = 300_000 } = options;
    this.silenceTimeoutMs = checkNumber('silenceTimeoutMs', silenceTimeoutMs, { min: 1 });
    this.preserveHost = checkBoolean('preserveHost', options.preserveHost ?? true);
    this.forwarded = checkBoolean('forwarded', options.forwarded ?? false);
    this.#trusted = trustedProxies(trusted);
    this.#page = checkFunction('errorPage', page);
    this.report = reporter(options, 'the reverse proxy could not answer a request');
    this.#hearsAll = options.onError !== undefined;
    this.pool = new ServerPool(others, {
      name: 'this reverse proxy',
      check: (path) => checkServers(path, tls),
      stickyKey: stickyHeader(sticky),
    });
    const { clock } = this.pool;
    try {
      this.sessions = sticky !== undefined && 'cookie' in sticky ? sessionsOf(this.pool, sticky) : undefined;
    } catch (error) {
      void this.pool.close(); // its checks and its source have begun
      throw error;
    }
    this.connections = new Connections(clock, tls);
    this.deadlines = new Deadlines({
      clock,
      count: () => this.#open + this.#upgrades.size,
      isOpen: ({ due }, deadline) => due === deadline,
      expire: (one) => one.expire(),
    });
    this.#unwatch = signal && onAbort(signal, () => void this.close());
    if (signal?.aborted) void this.close();
  }

  answer(request: IncomingMessage, response: ServerResponse): void {
    this.#open++;
    const { firstList } = this.pool;
    if (firstList === undefined) return this.#begin(request, response);
    request.pause(); // the program may listen to its body, which would be gone
    void firstList.then(() => this.#begin(request, response));
  }

  #begin(request: IncomingMessage, response: ServerResponse): void {
    if (response.destroyed) return this.ended();
    try {
      new Exchange(request, response, this).begin();
    } catch (error) {
      this.ended();
      this.failed(request, response, error);
    }
  }

  upgrade(request: IncomingMessage, socket: Duplex, first: Buffer): void {
    this.#upgrades.add(socket);
    socket.on('error', () => socket.destroy());
    socket.on('close', () => this.#upgrades.delete(socket));
    const upgrade = new Upgrade(request, socket, first, this);
    void Promise.resolve(this.pool.firstList).then(() => {
      if (!socket.destroyed) upgrade.begin();
    });
  }

  readonly clientOf = ({ socket }: IncomingMessage): Client => {
    let client = this.#clients.get(socket);
    if (client === undefined) {
      const remote = socket.remoteAddress ?? '';
      const address = canonicalIp(remote.split('%', 1)[0]!) ?? 'unknown'; // as on a UNIX socket
      const proto = (socket as Partial<TLSSocket>).encrypted === true ? 'https' : 'http';
      client = { address, proto, isTrusted: this.#trusted(address) };
      this.#clients.set(socket, client);
    }
    return client;
  };

  ended(): void {
    if (--this.#open === 0) this.#whenIdle();
  }

  /** Answers for the servers, of which none has. */
  failed(request: IncomingMessage, response: ServerResponse, error: unknown): void {
    const { status, headers, body } = this.#pageFor(request, error);
    if (status === 400 || this.isClosing) response.shouldKeepAlive = false; // where a malformed request ends is not certain
    response.writeHead(status, STATUS_CODES[status], headers).end(body);
    request.resume(); // its body is dropped
    if (status !== 400 || this.#hearsAll) this.report(error, request);
  }

  /** The same for a request to change to another protocol. */
  refused(request: IncomingMessage, socket: Duplex, error: unknown): void {
    const { status, headers, body } = this.#pageFor(request, error);
    const fields = Object.entries({ ...headers, Connection: 'close' }).map(([name, value]) => `${name}: ${value}\r\n`);
    socket.end(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${fields.join('')}\r\n${body}`);
    if (status !== 400 || this.#hearsAll) this.report(error, request);
  }

  #pageFor(request: IncomingMessage, error: unknown): { status: number; headers: Fields; body: string } {
    const failure = failureOf(error);
    const { type, body } = this.#ownPage(failure, request) ?? errorPage(failure, request);
    const length = String(Buffer.byteLength(body));
    const headers = { 'Content-Type': type, 'Content-Length': length, 'Cache-Control': 'no-store' };
    return { status: failure.status, headers, body };
  }

  /** The page of the program; undefined when there is an error in it. */
  #ownPage(failure: ProxyFailure, request: IncomingMessage): ErrorPage | undefined {
    try {
      return checkPage(this.#page(failure, request));
    } catch (error) {
      this.report(error, request);
      return undefined;
    }
  }

  close(): Promise<void> {
    return (this.#closed ??= this.#close());
  }

  async #close(): Promise<void> {
    this.isClosing = true;
    this.#unwatch?.();
    const idle = deferred();
    this.#whenIdle = idle.resolve;
    if (this.#open > 0) await waitAtMost({ clock: this.pool.clock, timeoutMs: this.pool.timeoutMs }, idle.promise);
    for (const socket of this.#upgrades) socket.destroy();
    await this.pool.close();
    this.connections.closeIdle();
    if (this.#open === 0) this.deadlines.close();
  }
}

function sessionsOf(
  pool: ServerPool,
  { cookie, secret = randomBytes(32), ...options }: StickyCookie,
): CookieSessions<HttpRequest> {
  const signer = hmacSigner(secret);
  // An id is signed for another purpose than a cookie, so that neither can stand for the other.
  return new CookieSessions(pool.balancer, {
    ...pickOptions(options, COOKIE_KEYS),
    name: cookie,
    signer,
    idOf: (url) => signer.sign(`server ${url}`),
  });
}

function checkServers(path: string, tls: ConnectionOptions | undefined): HealthCheck {
  const by = { path, address: (url: string) => targetOf(url) };
  const [plain, secure] = [httpCheck(by), httpCheck({ ...by, tls: tls ?? {} })];
  return (url, options) => (url.startsWith('https:') ? secure : plain)(url, options);
}

function stickyHeader(
  sticky: ReverseProxyOptions['sticky'],
): ((request: HttpRequest) => string | undefined) | undefined {
  if (sticky === undefined) return undefined;
  const { header } = checkSticky(sticky);
  checkOptionKeys('sticky', sticky, `header cookie secret ${COOKIE_KEYS}`);
  return header === undefined ? undefined : headerKey(header);
}

/** Who has opened a connection to the proxy. */
export interface Client {
  readonly address: string;
  readonly proto: 'http' | 'https';
  /** Whether it is a proxy whose word is taken for where requests come from. */
  readonly isTrusted: boolean;
}
