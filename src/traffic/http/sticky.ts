/** Sticky sessions that a pool keeps in a table: their options, and the ids that servers issue. */
import { cookieKey, cookiePairs, headerKey, type HttpRequest } from '../../balancer/keys/http-request.ts';
import type { SessionTable, SessionTableOptions } from '../../balancer/layers/sessions/session-table.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { checkOptionKeys, pickOptions } from '../../core/options.ts';
import type { Warner } from '../../core/report.ts';

/** The header or cookie that identifies a session. Requests with the same value go to the same server. */
export type StickyBy =
  | {
      /** The name of a header field. */
      readonly header: string;
    }
  | {
      /** The name of a cookie in the `Cookie` field of requests. */
      readonly cookie: string;
    };

/** The options of sticky sessions that this process keeps in a table. `whenUnavailable` needs `learn`. */
export interface StickyOptions extends Pick<
  SessionTableOptions<HttpRequest>,
  'idleMs' | 'maxSessions' | 'whenUnavailable'
> {
  /**
   * Whether the servers issue the session ids, as with `JSESSIONID` or `Mcp-Session-Id`. A new id in that response
   * header, or in `Set-Cookie`, is then bound to the server that responded. Only this process knows the binding, until
   * the session has had no open request for `idleMs`.
   *
   * @defaultValue false
   */
  readonly learn?: boolean;
}

/** Returns the values of a response header, given its name in lower case. */
type ResponseFields = (name: string) => readonly string[];

/** The checked option `sticky`. */
export interface StickySettings<Context> {
  readonly table: SessionTableOptions<Context>;
  /** Returns the session ids in a response. Set only with `learn`. */
  readonly issuedIds: ((fields: ResponseFields) => readonly string[]) | undefined;
}

const TABLE_KEYS = 'idleMs maxSessions whenUnavailable';

/** Validates that `sticky` names a header or a cookie. @throws InvalidOptionError unless exactly one of them is set */
export function checkSticky(sticky: object): { header?: string; cookie?: string; learn: boolean } {
  const { header, cookie, learn } = sticky as { header?: string; cookie?: string; learn?: boolean };
  if ((header === undefined) === (cookie === undefined))
    throw new InvalidOptionError('sticky', sticky, "{ header: 'x-user' } or { cookie: 'session' }");
  return { ...(header === undefined ? { cookie: cookie! } : { header }), learn: learn ?? false };
}

/** Reads the option `sticky`, and checks for keys that do not apply to a table. @throws InvalidOptionError, also for a misspelled key */
export function parseSticky(sticky: StickyBy & StickyOptions, warner: Warner): StickySettings<HttpRequest> {
  const { header, cookie, learn } = checkSticky(sticky);
  if (!learn && sticky.whenUnavailable !== undefined)
    throw new InvalidOptionError('sticky.whenUnavailable', sticky.whenUnavailable, 'left out, unless learn is true');
  checkOptionKeys('sticky', sticky, `header cookie learn ${TABLE_KEYS}`, warner);
  const key = header === undefined ? cookieKey(cookie!) : headerKey(header);
  const issuedIds = (fields: ResponseFields): readonly string[] =>
    header === undefined ? cookieValues(fields('set-cookie'), cookie!) : fields(header.toLowerCase());
  return {
    // No hash leads back to the server of an issued id, so the session must not expire while its stream is open.
    table: { ...pickOptions(sticky, TABLE_KEYS), key, keepWhileOpen: learn },
    issuedIds: learn ? issuedIds : undefined,
  };
}

/** Binds the session ids in a response to the server that sent it. */
export type LearnSession<Context> = (request: Context, url: string, fields: ResponseFields) => void;

/** Returns undefined without `learn`. */
export function sessionLearner<Context>(
  table: SessionTable<Context>,
  { table: { key }, issuedIds }: StickySettings<Context>,
): LearnSession<Context> | undefined {
  if (issuedIds === undefined) return undefined;
  return (request, url, fields) => {
    // Any server may echo the request's id, even one that only took a retry and does not know the session.
    for (const id of issuedIds(fields)) if (id !== key(request)) table.bind(id, url);
  };
}

/**
 * All values that `Set-Cookie` headers give to a cookie. A response may delete it for one path and set it for another,
 * and the placeholder of a deleted cookie does no harm, since no client returns it.
 */
function cookieValues(setCookies: readonly string[], cookie: string): string[] {
  return setCookies.flatMap((field) => {
    const { name, value } = cookiePairs(field)[0]!;
    return name === cookie ? [value] : [];
  });
}
