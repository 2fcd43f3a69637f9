import { maxHeaderSize, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { ConnectionOptions, TLSSocket } from 'node:tls';
import type { Balancer } from '../../../balancer/balancer.ts';
import { trustedProxies } from '../../../balancer/keys/client-address.ts';
import type { HttpRequest } from '../../../balancer/keys/http-request.ts';
import { ABORTED } from '../../../balancer/layers/attempts.ts';
import { CookieSessions } from '../../../balancer/layers/sessions/cookie-sessions.ts';
import { hmacSigner } from '../../../balancer/node.ts';
import type { Cancel } from '../../../core/clock.ts';
import { ClosedError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys, checkTlsKeys, pickOptions } from '../../../core/options.ts';
import { resolveOnError, Reporter, type Warner } from '../../../core/report.ts';
import { Deadlines, onAbort, waitAtMost, Lifetime } from '../../../core/waiting/index.ts';
import { checkServerName } from '../../../engines/client/tls.ts';
import { canonicalIp } from '../../../id/ip.ts';
import type { HealthCheck } from '../../health/health-checks.ts';
import { httpCheck } from '../../health/node/http-check.ts';
import { parseOrigin, SERVERS_KEYS } from '../server-options.ts';
import { pathChecks, ServerPool } from '../server-pool.ts';
import { checkSticky, parseSticky } from '../sticky.ts';
import { addressOf, Agents, type AgentSettings } from './agents.ts';
import { returnToServer } from './declined-upgrade.ts';
import { checkPage, errorPage, type ErrorPage, type ProxyFailure } from './error-page.ts';
import { Exchange } from './exchange.ts';
import { parseHeaderOption, type ParsedHeaderChanges } from './fields.ts';
import { OpenList } from './open-list.ts';
import type { ProxiedRequest } from './proxied-request.ts';
import type { ReverseProxyOptions, StickyCookie } from './proxy-options.ts';
import type { ProxyClient } from './request.ts';
import { Upgrade } from './upgrade.ts';

const NAME = 'this reverse proxy';
const OPTION_KEYS = `${SERVERS_KEYS} sticky trustedProxies forwarded preserveHost tls silenceTimeoutMs errorPage
  requestHeaders responseHeaders connectTimeoutMs idleTimeoutMs maxHeaderBytes ignoreClientAbort` as const;
const COOKIE_KEYS = 'maxIdleMs maxLifeMs path domain secure sameSite whenUnavailable';

/** The state that all requests of a reverse proxy share: settings, servers, connections and requests in flight. */
export class ProxyHost {
  readonly pool: ServerPool;
  readonly sessions: CookieSessions<HttpRequest> | undefined;
  /**
   * Picks the server for a retry if `sticky.whenUnavailable` is `refuse`, so that a retry cannot move a session to
   * another server.
   */
  readonly retryBalancer: Balancer<HttpRequest> | undefined;
  readonly agents: Agents;
  readonly deadlines: Deadlines<ProxiedRequest>;
  readonly silenceTimeoutMs: number;
  readonly report: (error: unknown, request: IncomingMessage) => void;
  readonly preserveHost: boolean;
  readonly forwarded: boolean;
  readonly ignoreClientAbort: boolean;
  readonly warner: Warner;
  readonly requestHeaders: ((request: IncomingMessage) => ParsedHeaderChanges) | undefined;
  readonly responseHeaders: ((answer: IncomingMessage, request: IncomingMessage) => ParsedHeaderChanges) | undefined;
  /** Client information, cached per connection. */
  readonly #clients = new WeakMap<Socket, ProxyClient>();
  readonly #isTrustedProxy: (address: string) => boolean;
  readonly #renderErrorPage: NonNullable<ReverseProxyOptions['errorPage']>;
  /**
   * Whether the user set `onError`. Routine errors, which any client can cause, are reported only then, so that they
   * cannot flood the log.
   */
  readonly #hasOnError: boolean;
  readonly #unwatch: Cancel | undefined;
  /** The requests in flight. A request moves to `#upgrades` when the server accepts its protocol upgrade. */
  readonly #exchanges = new OpenList<ProxiedRequest>();
  readonly #upgrades = new OpenList<ProxiedRequest>();
  #whenIdle = (): void => {};
  readonly #lifetime = new Lifetime('the reverse proxy');

  constructor(options: ReverseProxyOptions) {
    checkOptionKeys('reverseProxy', options, OPTION_KEYS);
    const { sticky, tls, signal, ...poolOptions } = options;
    checkTlsKeys(tls);
    checkServerName(tls?.servername);
    const { trustedProxies: trusted = [], errorPage: page = errorPage, silenceTimeoutMs = 300_000 } = options;
    this.silenceTimeoutMs = checkNumber('silenceTimeoutMs', silenceTimeoutMs, { min: 1 });
    this.preserveHost = options.preserveHost ?? true;
    this.forwarded = options.forwarded ?? false;
    this.ignoreClientAbort = options.ignoreClientAbort ?? false;
    this.requestHeaders = parseHeaderOption('requestHeaders', options.requestHeaders);
    this.responseHeaders = parseHeaderOption('responseHeaders', options.responseHeaders);
    this.#isTrustedProxy = trustedProxies(trusted);
    this.#renderErrorPage = page;
    const reporter = (this.warner = new Reporter(options));
    this.report = reporter.failures('the reverse proxy could not answer a request');
    this.#hasOnError = Boolean(resolveOnError(options));
    const setsCookie = isOwnCookie(sticky);
    this.pool = new ServerPool(poolOptions, {
      name: NAME,
      parseName: (option, server) => parseOrigin(option, server, tls === undefined ? 'http' : 'https'),
      checks: pathChecks(options.checks, (path) => createHealthCheck(path, tls)),
      sticky: sticky === undefined || setsCookie ? undefined : parseSticky(sticky, reporter),
      reporter,
    });
    const { clock } = this.pool;
    try {
      this.agents = new Agents(agentSettings(options, this.pool));
      if (setsCookie) {
        checkOptionKeys(
          'sticky',
          sticky as StickyCookie & { learn?: false },
          `cookie learn secret ${COOKIE_KEYS}`,
          reporter,
        );
        this.sessions = createSessions(this.pool, sticky);
        // The cast is safe: a retry uses only `pickInView` and the inner balancers.
        if (sticky.whenUnavailable === 'refuse') this.retryBalancer = this.sessions as unknown as Balancer<HttpRequest>;
      }
    } catch (error) {
      void this.pool.close(); // the pool has already started its health checks and discovery
      throw error;
    }
    this.deadlines = new Deadlines({
      clock,
      count: () => this.#exchanges.size + this.#upgrades.size,
      isOpen: ({ deadline: due }, deadline) => due === deadline,
      expire: (proxied) => proxied.expire(),
    });
    this.#unwatch = signal && onAbort(signal, () => void this.close());
    if (signal?.aborted) void this.close();
  }

  handleRequest(request: IncomingMessage, response: ServerResponse): void {
    this.#begin(new Exchange(request, response, this));
  }

  upgrade(request: IncomingMessage, socket: Duplex, firstBytes: Buffer): void {
    if (!returnToServer(request, socket)) this.#begin(new Upgrade(request, socket, firstBytes, this));
  }

  /** Tracks a request, and starts it as soon as the pool has its first list of servers. */
  #begin(proxied: ProxiedRequest): void {
    this.#exchanges.add(proxied);
    const { firstList: firstServerList } = this.pool;
    if (firstServerList === undefined) return proxied.begin();
    proxied.request.pause(); // otherwise an application's `data` listener would consume the body
    void firstServerList.then(() => proxied.begin());
  }

  /** Marks a request as a tunnel, for which `close` does not wait. */
  trackAsTunnel(proxied: ProxiedRequest): void {
    this.untrack(proxied);
    this.#upgrades.add(proxied);
  }

  untrack(proxied: ProxiedRequest): void {
    if (!this.#exchanges.delete(proxied)) this.#upgrades.delete(proxied);
    else if (this.#exchanges.size === 0) this.#whenIdle();
  }

  clientOf({ socket }: IncomingMessage): ProxyClient {
    let client = this.#clients.get(socket);
    if (client === undefined) {
      const remote = socket.remoteAddress ?? '';
      const address = canonicalIp(remote.split('%', 1)[0]!) ?? 'unknown'; // a UNIX socket has no remote address
      const proto = (socket as Partial<TLSSocket>).encrypted === true ? 'https' : 'http';
      client = { address, proto, isTrusted: this.#isTrustedProxy(address) };
      this.#clients.set(socket, client);
    }
    return client;
  }

  /** Reports a routine error, such as a malformed request, but only if `onError` is set. */
  reportRoutine(error: unknown, request: IncomingMessage): void {
    if (this.#hasOnError) this.report(error, request);
  }

  /** Reports why a client got the error page. */
  reportRefusal({ status, error }: ProxyFailure, request: IncomingMessage): void {
    if (status === 400) this.reportRoutine(error, request);
    else this.report(error, request);
  }

  /** Builds the error response for a request that no server answered. */
  pageFor(failure: ProxyFailure, request: IncomingMessage): { headers: Record<string, string>; body: string } {
    const { type, body } = this.#customPage(failure, request) ?? errorPage(failure, request);
    const length = String(Buffer.byteLength(body));
    return { headers: { 'Content-Type': type, 'Content-Length': length, 'Cache-Control': 'no-store' }, body };
  }

  /** Renders the page of the `errorPage` option. Returns `undefined` if it throws or is invalid. */
  #customPage(failure: ProxyFailure, request: IncomingMessage): ErrorPage | undefined {
    try {
      return checkPage(this.#renderErrorPage(failure, request));
    } catch (error) {
      this.report(error, request);
      return undefined;
    }
  }

  close(): Promise<void> {
    return this.#lifetime.close(() => this.#close());
  }

  get isClosing(): boolean {
    return this.#lifetime.isClosed;
  }

  async #close(): Promise<void> {
    this.#unwatch?.();
    const idle = Promise.withResolvers<void>();
    this.#whenIdle = idle.resolve;
    const { clock, timeoutMs } = this.pool;
    if (this.#exchanges.size > 0) await waitAtMost({ clock, timeoutMs }, idle.promise);
    const closed = this.pool.close();
    const error = new ClosedError(NAME, { outcome: 'unknown' });
    for (const exchange of this.#exchanges.all()) exchange.fail(ABORTED, error, { status: 504, error });
    for (const upgrade of this.#upgrades.all()) upgrade.drop(error);
    this.agents.close();
    this.deadlines.close();
    await closed;
  }
}

function agentSettings(options: ReverseProxyOptions, { clock, timeoutMs }: ServerPool): AgentSettings {
  const { tls, attemptTimeoutMs = Infinity, idleTimeoutMs = 4000, maxHeaderBytes = maxHeaderSize } = options;
  const { connectTimeoutMs = Math.min(5000, attemptTimeoutMs, Math.ceil(timeoutMs / 2)) } = options;
  return {
    clock,
    tls,
    connectTimeoutMs: checkNumber('connectTimeoutMs', connectTimeoutMs, { min: 1 }),
    idleTimeoutMs: checkNumber('idleTimeoutMs', idleTimeoutMs, { min: 0 }),
    maxHeaderBytes: checkNumber('maxHeaderBytes', maxHeaderBytes, { min: 1 }),
  };
}

function createSessions(pool: ServerPool, { cookie, secret, ...options }: StickyCookie): CookieSessions<HttpRequest> {
  const signer = hmacSigner(secret);
  // The prefix separates server id signatures from cookie signatures, so that neither can be used as the other.
  return new CookieSessions(pool.balancer, {
    ...pickOptions(options, COOKIE_KEYS),
    name: cookie,
    signer,
    idOf: (url) => signer.sign(`server ${url}`),
  });
}

function createHealthCheck(path: string, tls: ConnectionOptions | undefined): HealthCheck {
  const checkSettings = { path, address: addressOf };
  const [plain, secure] = [httpCheck(checkSettings), httpCheck({ ...checkSettings, tls: tls ?? {} })];
  return (url, options) => (url.startsWith('https:') ? secure : plain)(url, options);
}

/** Whether the proxy sets a cookie of its own, rather than keeping the sessions in a table. @throws InvalidOptionError */
function isOwnCookie(sticky: ReverseProxyOptions['sticky']): sticky is StickyCookie {
  if (sticky === undefined) return false;
  const { cookie, learn } = checkSticky(sticky);
  return cookie !== undefined && !learn;
}
