import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { checkToken } from '../../keys/http-request.ts';
import type { Signer } from './cookie-token.ts';
import type { WhenUnavailable } from './when-unavailable.ts';

/**
 * Who sets the cookie, as in HAProxy. `insert`: the balancer sets its own cookie. `rewrite`: the application sets the
 * cookie, and the balancer replaces its value. `prefix`: the balancer adds a prefix to the application's value, and
 * strips it from requests.
 */
export type CookieMode = 'insert' | 'rewrite' | 'prefix';

/** Options of `CookieSessions`. Some apply only to mode `insert`, and are rejected in other modes. */
export interface CookieSessionsOptions {
  /** The name of the cookie. In modes `rewrite` and `prefix`, use the name of the application's cookie. */
  readonly name: string;
  /**
   * Whether the balancer sets its own cookie or changes the application's cookie.
   *
   * @defaultValue `'insert'`, which needs no cookie from the application
   */
  readonly mode?: CookieMode;
  /**
   * Signs the cookie, so that clients cannot forge it. Use `hmacSigner` from `quorate/balancer/node`.
   *
   * @defaultValue none: clients can choose their server by writing another value
   */
  readonly signer?: Signer;
  /**
   * How long a session lasts without a request, in milliseconds, from 1000. With this option, responses renew the
   * cookie, at most once a second. Mode `insert` only.
   *
   * @defaultValue none: as long as the browser keeps the cookie
   */
  readonly maxIdleMs?: number;
  /** The maximum lifetime of a session, in milliseconds, from 1000. Mode `insert` only. @defaultValue none */
  readonly maxLifeMs?: number;
  /**
   * Returns the id of a server in the cookie. It must be unique per server, and the same in all balancers. To hide
   * addresses, use a signer with a separate secret: `hmacSigner(idSecret).sign`. A hash without a secret is easy to
   * guess.
   *
   * @defaultValue the name of the server
   */
  readonly idOf?: (node: string) => string;
  /**
   * What happens when the server of a session is down: the session moves to another one, or a
   * `SessionUnavailableError` is thrown. If the server was removed, the session always moves.
   *
   * @defaultValue `'another'`, like HAProxy's `option redispatch`
   */
  readonly whenUnavailable?: WhenUnavailable;
  /**
   * Whether the cookie is removed before the request goes to the server. Mode `insert` only.
   *
   * @defaultValue true, like HAProxy's `indirect`
   */
  readonly indirect?: boolean;
  /**
   * Whether the application may set a cookie of this name, for example to end a session (`preserve` in HAProxy). Mode
   * `insert` only.
   *
   * @defaultValue false: the application's cookie is removed
   */
  readonly preserve?: boolean;
  /** The `Path` of the cookie. Mode `insert` only. @defaultValue `'/'` */
  readonly path?: string;
  /**
   * The `Domain` of the cookie. Mode `insert` only.
   *
   * @defaultValue none: the browser sends the cookie only to the host that set it
   */
  readonly domain?: string;
  /** Whether the cookie is sent over HTTPS only. Set it if you use HTTPS. Mode `insert` only. @defaultValue false */
  readonly secure?: boolean;
  /**
   * Whether the cookie has the attribute `HttpOnly`, which hides it from scripts in the browser. Mode `insert` only.
   *
   * @defaultValue true
   */
  readonly httpOnly?: boolean;
  /**
   * The cookie's `SameSite` attribute, which says whether browsers send it with requests from other sites. Mode
   * `insert` only.
   *
   * @defaultValue none: the browser decides
   */
  readonly sameSite?: 'Strict' | 'Lax' | 'None';
  /** Returns the wall-clock time, in milliseconds since 1970. @defaultValue `Date.now` */
  readonly wall?: () => number;
}

const OPTION_KEYS = `name mode signer maxIdleMs maxLifeMs idOf whenUnavailable indirect preserve path domain secure httpOnly
  sameSite wall`;

const INSERT_ONLY = [
  ...(['maxIdleMs', 'maxLifeMs', 'indirect', 'preserve'] as const),
  ...(['path', 'domain', 'secure', 'httpOnly', 'sameSite'] as const),
];

/** Validates the options of `CookieSessions`. @throws InvalidOptionError */
export function checkCookieOptions(options: CookieSessionsOptions): void {
  checkOptionKeys('CookieSessions', options, OPTION_KEYS);
  const { name, mode = 'insert', maxIdleMs, maxLifeMs } = options;
  checkToken('name', name);
  if (maxIdleMs !== undefined) checkNumber('maxIdleMs', maxIdleMs, { min: 1000, integer: false });
  if (maxLifeMs !== undefined) checkNumber('maxLifeMs', maxLifeMs, { min: 1000, integer: false });
  const insertOption = INSERT_ONLY.find((option) => options[option] !== undefined);
  if (mode !== 'insert' && insertOption !== undefined)
    throw new InvalidOptionError(
      insertOption,
      options[insertOption],
      `left out in mode ${mode}, in which the application sets the cookie`,
    );
}

/** Formats the attributes that follow the value in `Set-Cookie`. @throws InvalidOptionError */
export function cookieAttributes(options: CookieSessionsOptions): string {
  const { name, path = '/', domain, secure = false, httpOnly = true, sameSite } = options;
  if (!/^\/[ -:<-~]*$/.test(path))
    throw new InvalidOptionError('path', path, 'a path that begins with /, in ASCII and without semicolons');
  if (domain !== undefined && !/^[\w.-]+$/.test(domain)) throw new InvalidOptionError('domain', domain, 'a domain');
  if (sameSite !== undefined && !['Strict', 'Lax', 'None'].includes(sameSite))
    throw new InvalidOptionError('sameSite', sameSite, "'Strict', 'Lax' or 'None'");
  if (!secure && (sameSite === 'None' || /^__(Secure|Host|Http)-/i.test(name)))
    throw new InvalidOptionError(
      'secure',
      secure,
      'true; otherwise browsers reject a cookie with this name or sameSite',
    );
  if (!httpOnly && /^__(Host-)?Http-/i.test(name))
    throw new InvalidOptionError('httpOnly', httpOnly, 'true; otherwise browsers reject a cookie with this name');
  if (/^__Host-/i.test(name) && (domain !== undefined || path !== '/'))
    throw new InvalidOptionError('name', name, 'a name without __Host- if you set domain, or a path other than /');
  const attributes = [`; Path=${path}`];
  if (domain !== undefined) attributes.push(`; Domain=${domain}`);
  if (secure) attributes.push('; Secure');
  if (httpOnly) attributes.push('; HttpOnly');
  if (sameSite !== undefined) attributes.push(`; SameSite=${sameSite}`);
  return attributes.join('');
}
