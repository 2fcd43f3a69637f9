import type { WaitOptions } from '../../../core/calls/policy.ts';
import { INTERNALS } from '../../../core/copies.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkList } from '../../../core/options.ts';
import { systemClock } from '../../../core/system.ts';
import { checkSignal } from '../../../core/waiting/index.ts';
import type { Balancer, Lease, PickView } from '../../balancer.ts';
import { hasNode } from '../../checks.ts';
import { cookiePairs, fieldValue, type CookiePair, type HttpRequest } from '../../keys/http-request.ts';
import { pickNodeWithView, pickWithView } from '../../pick-view.ts';
import { effectiveState } from '../effective-state.ts';
import { queueOf, type WrapperInternals } from '../server-queue.ts';
import {
  checkCookieOptions,
  cookieAttributes,
  type CookieMode,
  type CookieSessionsOptions,
} from './cookie-sessions-options.ts';
import { CookieTokens, nameAsId, ServerIdMap, splitPrefix, withPrefix, type CookieToken } from './cookie-token.ts';
import { pickInPanic, SessionUnavailableError, throwIfFull } from './when-unavailable.ts';

/** The server picked for a request, and the cookies to pass on. */
export interface CookiePick extends Lease {
  /** The lease from the inner balancer. It has the same `node` and `done` as this object. */
  readonly lease: Lease;
  /** The `Cookie` field for the server: `headers: { cookie: forward }`. Empty when there are no cookies. */
  readonly forward: string;
  /**
   * Returns the `Set-Cookie` headers for the client. Call it once, when the server has answered. If the answer could be
   * cached, send `Cache-Control: private` with a new cookie.
   *
   * @param setCookies - the server's `Set-Cookie` headers, one per element: `getSetCookie()` with fetch,
   * `headers['set-cookie']` in Node.js
   * @param node - the server that has answered. Default: the one that was picked
   */
  respond(setCookies?: readonly string[], node?: string): string[];
}

/** The counters of {@link CookieSessions}. */
export interface CookieSessionsStatus {
  /** Requests that went to the server of their session. */
  readonly kept: number;
  /** Requests without a valid session. */
  readonly started: number;
  /** Requests that went to another server, because their session's server was down. */
  readonly moved: number;
  /** Cookies of sessions that had expired. */
  readonly expired: number;
  /** Cookies that named an unknown server. */
  readonly unknown: number;
  /** Cookies that were malformed or had a wrong signature. */
  readonly invalid: number;
}

/** A valid session token, with the server that it names. */
interface ResolvedSession extends CookieToken {
  readonly node: string;
}

/** A request's `Cookie` header, its parsed pairs, and the session found in them. */
interface RequestCookies {
  readonly field: string;
  readonly pairs: readonly CookiePair[];
  readonly session: ResolvedSession | undefined;
}

/** The maximum number of same-named cookies to check. A browser may send one for each path. */
const MAX_COOKIES = 8;

/**
 * Sticky sessions: keeps each client on the same server with a cookie that names it. The balancer is stateless: any
 * balancer with the same options knows the session, even after a restart. It reads and returns header fields, and sends
 * nothing itself.
 *
 * `const { node, done, forward, respond } = sessions.pick(request)`, or `retrying(sessions, request, ...)`.
 *
 * If a session's server is down, the session moves. In mode `insert`, it does not move back. Weight 0 drains a
 * server: it keeps its sessions and gets no new ones (as in HAProxy). Without a signer, clients can choose their
 * server. A signed cookie does not prove who sends it.
 *
 * If the server is only full, `acquire` waits for it, and `pick` throws an `OverloadedError`.
 *
 * If clients have no cookies, use `SessionTable`. If sessions may move when servers change, use `ConsistentHashing`
 * with `cookieKey`.
 *
 * A pick is O(header length), plus a signature check. It is O(servers) after the server list changes.
 *
 * - In panic mode, cookie and table sessions stay on their servers for as long as no server is healthy.
 * - Mode `prefix` strips the text before a cookie's first `~` if that text looks like a prefix.
 * - With a `maxPerNode` below five, add health checks: timeouts of queued requests do not eject a
 *   server that hangs.
 *
 * @typeParam Context - the context of the balancer
 */
export class CookieSessions<Context = void> {
  /** @internal */
  declare readonly [INTERNALS]: WrapperInternals;
  readonly #balancer: Balancer<Context>;
  readonly #name: string;
  readonly #mode: CookieMode;
  readonly #throwsIfUnavailable: boolean;
  readonly #indirect: boolean;
  readonly #preserve: boolean;
  readonly #maxIdleMs: number;
  readonly #maxLifeMs: number;
  readonly #attributes: string;
  readonly #wall: () => number;
  readonly #ids: ServerIdMap;
  readonly #tokens: CookieTokens;
  readonly #counters = { kept: 0, started: 0, moved: 0, expired: 0, unknown: 0, invalid: 0 };

  /**
   * @param balancer - the balancer that picks the servers, already wrapped in all its layers
   * @throws InvalidOptionError
   */
  constructor(balancer: Balancer<Context>, options: CookieSessionsOptions) {
    checkCookieOptions(options);
    const { name, mode = 'insert', signer, maxIdleMs = Infinity, maxLifeMs = Infinity } = options;
    this.#balancer = balancer;
    this[INTERNALS] = { queue: queueOf(balancer) };
    this.#name = name;
    this.#mode = mode;
    this.#throwsIfUnavailable = options.whenUnavailable === 'refuse';
    this.#indirect = options.indirect ?? true;
    this.#preserve = options.preserve ?? false;
    this.#maxIdleMs = maxIdleMs;
    this.#maxLifeMs = maxLifeMs;
    this.#attributes = mode === 'insert' ? cookieAttributes(options) : '';
    this.#wall = options.wall ?? (() => systemClock.wall());
    this.#ids = new ServerIdMap(balancer, options.idOf ?? nameAsId);
    const hasTimestamps = maxIdleMs < Infinity || maxLifeMs < Infinity;
    this.#tokens = new CookieTokens(`quorate ${mode} ${name}`, hasTimestamps, signer);
  }

  /** The balancer that this object wraps, for `walkLayers`. @internal */
  get inside(): readonly Balancer<Context>[] {
    return [this.#balancer];
  }

  /**
   * Picks the server named in the request's cookie, or starts a new session: `sessions.pick(request)`.
   *
   * @param context - a request with its `headers`, or the context that the inner balancer needs
   * @param cookies - the request's `Cookie` header, which may be malformed; null if there is none. Default: the
   * `Cookie` header in `context.headers`
   * @throws NoNodeError, SessionUnavailableError; OverloadedError if the session's server is full;
   * InvalidOptionError if `idOf` returns an invalid or duplicate id, or
   * `cookies` is not a string
   */
  pick(context: Context, cookies?: string | null): CookiePick;
  pick(request: Pick<HttpRequest, 'headers'>): CookiePick;
  pick(context: Context | Pick<HttpRequest, 'headers'>, cookies?: string | null): CookiePick {
    const parsed = this.#parseRequest(context, cookies);
    return this.#toCookiePick(parsed, this.#pickLease(context as Context, parsed));
  }

  /** `pick` for retries and queued requests. The second parameter of `pick` itself is taken. @internal */
  pickInView(context: Context, view: PickView | undefined): CookiePick {
    const parsed = this.#parseRequest(context);
    return this.#toCookiePick(parsed, this.#pickLease(context, parsed, view));
  }

  #pickLease(context: Context, { session }: RequestCookies, view?: PickView): Lease {
    return this.#pickSticky(session, view) ?? pickWithView(this.#balancer, context, view);
  }

  /** Like {@link CookieSessions.pick}, but waits while the session's server or all servers are full, if the inner balancer has a queue. */
  async acquire(context: Context | Pick<HttpRequest, 'headers'>, options?: WaitOptions): Promise<CookiePick> {
    checkSignal(options?.signal);
    const { queue } = this[INTERNALS];
    queue?.checkOpen();
    const parsed = this.#parseRequest(context);
    const balancer = this.#balancer;
    if (queue !== undefined) {
      const pick = (view?: PickView): Lease => this.#pickLease(context as Context, parsed, view);
      return this.#toCookiePick(parsed, this.#pickDraining(parsed.session) ?? (await queue.acquire(pick, options)));
    }
    const next = async (): Promise<Lease> =>
      (await balancer.acquire?.(context as Context, options)) ?? balancer.pick(context as Context);
    return this.#toCookiePick(parsed, this.#pickSticky(parsed.session) ?? (await next()));
  }

  #parseRequest(context: unknown, cookies: string | null = cookiesOf(context)): RequestCookies {
    if (typeof cookies !== 'string' && cookies !== null)
      throw new InvalidOptionError('cookies', cookies, 'the Cookie header as a string');
    const field = cookies ?? '';
    const pairs = cookiePairs(field);
    return { field, pairs, session: this.#findSession(pairs) };
  }

  #toCookiePick({ field, pairs, session }: RequestCookies, lease: Lease): CookiePick {
    if (session === undefined) this.#counters.started++;
    else this.#counters[session.node === lease.node ? 'kept' : 'moved']++;
    return {
      node: lease.node,
      done: lease.done,
      lease,
      forward: this.#cookiesToForward(field, pairs),
      respond: (setCookies = [], node = lease.node) => [
        ...this.#responseCookies(checkList('setCookies', setCookies, 'fields'), node, session),
      ],
    };
  }

  /** The server that a request's cookie names, if the cookie is valid. @internal */
  nodeOf(request: Pick<HttpRequest, 'headers'>): string | undefined {
    return this.#parseRequest(request).session?.node;
  }

  /** Returns the counters. Each attempt of a retried request counts. */
  status(): CookieSessionsStatus {
    return { ...this.#counters };
  }

  /** The session in the first valid cookie. */
  #findSession(pairs: readonly CookiePair[]): ResolvedSession | undefined {
    let checked = 0;
    for (const { name, value } of pairs) {
      if (name !== this.#name) continue;
      if (checked++ === MAX_COOKIES) return undefined;
      const text = this.#mode === 'prefix' ? splitPrefix(value)?.token : value;
      const session = text === undefined ? undefined : this.#resolveToken(text);
      if (session !== undefined) return session;
    }
    return undefined;
  }

  #resolveToken(text: string): ResolvedSession | undefined {
    const token = this.#tokens.parse(text);
    if (token === undefined) return this.#countRejected('invalid');
    if (this.#isExpired(token)) return this.#countRejected('expired');
    const node = this.#ids.nodeOf(token.id);
    return node === undefined ? this.#countRejected('unknown') : { ...token, node };
  }

  #countRejected(reason: 'expired' | 'unknown' | 'invalid'): undefined {
    this.#counters[reason]++;
  }

  /**
   * Whether a session has exceeded its idle time or lifetime. Timestamps that far in the future count as expired too,
   * since the clock may have been set back.
   */
  #isExpired({ lastUsed, began }: CookieToken): boolean {
    const now = this.#wall();
    return Math.abs(now - lastUsed * 1000) > this.#maxIdleMs || Math.abs(now - began * 1000) > this.#maxLifeMs;
  }

  /** A lease on the session's server, if that is available. */
  #pickSticky(session: ResolvedSession | undefined, view?: PickView): Lease | undefined {
    if (session === undefined) return undefined;
    const lease = pickNodeWithView(this.#balancer, session.node, view);
    if (lease === undefined) throwIfFull(this.#balancer, session.node, view);
    if (lease === undefined && this.#throwsIfUnavailable && hasNode(this.#balancer, session.node))
      throw new SessionUnavailableError(session.node);
    return lease ?? pickInPanic(this.#balancer, session.node, view);
  }

  /**
   * Leases the session's server if it is draining (weight 0) and not full. The request may bypass the queue, because
   * new sessions cannot use a draining server anyway.
   */
  #pickDraining(session: ResolvedSession | undefined): Lease | undefined {
    const isDraining = session !== undefined && effectiveState(this.#balancer, session.node)?.weight === 0;
    return isDraining ? this.#balancer.pickNode(session.node) : undefined;
  }

  /** The `Cookie` header without the balancer's cookie or prefix. */
  #cookiesToForward(cookies: string, pairs: readonly CookiePair[]): string {
    const shouldStrip = this.#mode === 'prefix' || (this.#mode === 'insert' && this.#indirect);
    if (!shouldStrip || !pairs.some(({ name }) => name === this.#name)) return cookies;
    const remaining = pairs.flatMap((pair) => {
      if (pair.name !== this.#name) return [pair.text];
      return this.#mode === 'prefix' ? [this.#withoutPrefix(pair)] : [];
    });
    return remaining.join(';').trim();
  }

  /** Strips the token prefix, even if it is expired or has a bad signature, because the application never set it. */
  #withoutPrefix({ text, value }: CookiePair): string {
    const split = splitPrefix(value);
    if (split === undefined || !this.#tokens.isToken(split.token)) return text;
    return text.slice(0, text.indexOf('=') + 1) + split.rest;
  }

  #responseCookies(
    setCookies: readonly string[],
    node: string,
    session: ResolvedSession | undefined,
  ): readonly string[] {
    if (this.#mode === 'insert') return this.#insertCookie(setCookies, node, session);
    const token = this.#tokens.format({ id: this.#ids.idOf(node), lastUsed: 0, began: 0 });
    return setCookies.map((field) => {
      const { name, before, value, after } = parseSetCookie(field);
      if (name !== this.#name) return field;
      return before + (this.#mode === 'prefix' ? withPrefix(token, value) : token) + after;
    });
  }

  #insertCookie(setCookies: readonly string[], node: string, session: ResolvedSession | undefined): readonly string[] {
    const others = setCookies.filter((field) => parseSetCookie(field).name !== this.#name);
    if (this.#preserve && others.length < setCookies.length) return setCookies;
    const lastUsed = Math.max(0, Math.floor(this.#wall() / 1000));
    const stale = this.#maxIdleMs < Infinity && session?.lastUsed !== lastUsed;
    if (session?.node === node && !stale) return others;
    const token = this.#tokens.format({ id: this.#ids.idOf(node), lastUsed, began: session?.began ?? lastUsed });
    return [...others, `${this.#name}=${token}${this.#attributes}`];
  }
}

/** The `Cookie` header of the context, if the context is an HTTP request. */
function cookiesOf(context: unknown): string | null {
  const { headers } = Object(context) as Partial<HttpRequest>;
  return (headers && fieldValue(headers, 'cookie', '; ')) ?? null;
}

/**
 * Parses a `Set-Cookie` header as browsers do (RFC 6265, section 5.2). `before` and `after` are the text on either
 * side of the cookie's value. The name is empty if there is no equals sign. O(length). Never throws.
 */
function parseSetCookie(field: string): { name: string; before: string; value: string; after: string } {
  const semicolon = field.indexOf(';');
  const end = semicolon === -1 ? field.length : semicolon;
  const equals = field.slice(0, end).indexOf('=');
  const before = field.slice(0, equals + 1);
  const rest = field.slice(equals + 1, end);
  const value = rest.trim();
  const start = equals + 1 + rest.indexOf(value);
  const name = before.slice(0, -1).trim();
  return { name, before: field.slice(0, start), value, after: field.slice(start + value.length) };
}
