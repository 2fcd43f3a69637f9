/** Functions that extract a balancing key from an HTTP request: a header, a cookie, the path or a query parameter. */
import { InvalidOptionError } from '../../core/errors.ts';
import { checkNumber } from '../../core/options.ts';

/** Header fields: Node.js's `request.headers`, a fetch `Headers` object, or an object of names and values. */
export type HeaderFields =
  | {
      /** The value of a field, looked up by case-insensitive name. */
      get(name: string): string | null | undefined;
    }
  | Readonly<Record<string, string | readonly string[] | undefined>>;

/** An HTTP request, such as a Node.js `IncomingMessage` or a fetch `Request`. */
export interface HttpRequest {
  /** The path with the query, or an absolute URL. */
  readonly url?: string | undefined;
  readonly headers: HeaderFields;
}

/** An RFC 9110 token: the syntax of header names, cookie names and `Forwarded` parameter names. */
const TOKEN = /^[!#$%&'*+.^_`|~\w-]+$/;

/** Checks that `name` is a valid header or cookie name, and returns it. @throws InvalidOptionError */
export function checkToken(option: string, name: string): string {
  if (typeof name === 'string' && TOKEN.test(name)) return name;
  throw new InvalidOptionError(option, name, "a name of letters, digits and !#$%&'*+-.^_`|~");
}

/**
 * The value of a header field; several values are joined. Undefined when it is missing.
 *
 * @param name - in lower case
 */
export function fieldValue(fields: HeaderFields, name: string, separator = ', '): string | undefined {
  if (hasGetMethod(fields)) return fields.get(name) ?? undefined;
  // Node.js lower-cases header names, so try that before a case-insensitive search.
  const key = Object.hasOwn(fields, name) ? name : Object.keys(fields).find((other) => other.toLowerCase() === name);
  const value = key === undefined ? undefined : fields[key];
  return typeof value === 'object' ? value.join(separator) : value;
}

/**
 * Distinguishes a fetch-style `Headers` object from a plain record. A record may have a header named "get", but its
 * value is not a function.
 */
export function hasGetMethod(fields: HeaderFields): fields is { get(name: string): string | null | undefined } {
  return typeof fields.get === 'function';
}

/** Options of {@link headerKey}. */
export interface HeaderKeyOptions {
  /**
   * Uses only the second-level domain of a host name, like HAProxy's `use_domain_only`: `www.Example.com:8080` gives
   * `example`. Do not use it for IP addresses or domains such as `co.uk`.
   *
   * @defaultValue false
   */
  readonly domainOnly?: boolean;
}

/**
 * Uses the value of a header field as the key, like HAProxy's `balance hdr(name)`. Several values are joined to one
 * key. Without the field there is no key.
 *
 * @throws InvalidOptionError for an invalid name; the function that it returns never throws
 */
export function headerKey(
  name: string,
  options: HeaderKeyOptions = {},
): (request: Pick<HttpRequest, 'headers'>) => string | undefined {
  const { domainOnly = false } = options;
  const field = checkToken('header', name).toLowerCase();
  return ({ headers }) => {
    const value = fieldValue(headers, field) ?? '';
    return (domainOnly ? domainOf(value) : value) || undefined;
  };
}

function domainOf(host: string): string {
  const labels = host.toLowerCase();
  const end = labels.lastIndexOf('.');
  if (end === -1) return labels;
  return labels.slice(0, end).slice(labels.slice(0, end).lastIndexOf('.') + 1);
}

/**
 * Uses the value of a cookie as the key: `cookieKey('session')`. If several cookies have that name, the first is used.
 * Without the cookie there is no key.
 *
 * Clients can send any cookie, and so choose their server.
 *
 * @throws InvalidOptionError for an invalid name; the function that it returns never throws
 */
export function cookieKey(name: string): (request: Pick<HttpRequest, 'headers'>) => string | undefined {
  checkToken('cookie', name);
  return ({ headers }) => {
    const pairs = cookiePairs(fieldValue(headers, 'cookie', '; ') ?? '');
    return pairs.find((pair) => pair.name === name)?.value || undefined;
  };
}

/** A part of a `Cookie` field between semicolons. */
export interface CookiePair {
  /** The trimmed name. Empty if the pair has no equals sign. */
  readonly name: string;
  /** The trimmed value, including any quotes. */
  readonly value: string;
  /** The raw text of the pair. */
  readonly text: string;
}

/** Splits a `Cookie` header (RFC 6265) into its pairs, in order. O(length). Never throws. */
export function cookiePairs(field: string): CookiePair[] {
  return field.split(';').map((text) => {
    const equals = text.indexOf('=');
    return { name: text.slice(0, Math.max(0, equals)).trim(), value: text.slice(equals + 1).trim(), text };
  });
}

/** Options of {@link uriKey}. */
export interface UriKeyOptions {
  /** Whether the key includes the query string as well as the path. @defaultValue false */
  readonly whole?: boolean;
  /** Uses at most this many characters, from the start of the path, as the key. @defaultValue none */
  readonly len?: number;
  /** Uses only this many path segments: 2 turns `/a/b/c` into `/a/b`. @defaultValue none */
  readonly depth?: number;
}

const SCHEME_AND_AUTHORITY = /^[a-z][a-z\d+.-]*:\/\/([^/?#]*)/i;

/**
 * Uses the path of a request as the key, like HAProxy's `balance uri`, so that each path is cached on one server.
 * Nothing is decoded: `/%61` and `/a` are two keys.
 *
 * @throws InvalidOptionError for an invalid option; the function that it returns never throws
 */
export function uriKey(options: UriKeyOptions = {}): (request: Pick<HttpRequest, 'url'>) => string | undefined {
  const { whole = false, len, depth } = options;
  if (len !== undefined) checkNumber('len', len, { min: 1 });
  if (depth !== undefined) checkNumber('depth', depth, { min: 1 });
  return ({ url }) => {
    const path = splitTarget(url ?? '').path;
    let end = Math.min(len ?? Infinity, indexOrEnd(path, '#'));
    if (!whole) end = Math.min(end, indexOrEnd(path, '?'));
    if (depth !== undefined) end = Math.min(end, endOfSegments(path, depth));
    return path.slice(0, end) || undefined;
  };
}

/**
 * Splits a request target or URL without decoding it. `path` includes the query and the fragment, or is `*`. Never
 * throws.
 */
export function splitTarget(url: string): { readonly authority?: string; readonly path: string } {
  const absolute = url.startsWith('/') ? null : SCHEME_AND_AUTHORITY.exec(url);
  if (absolute === null) return { path: url };
  const rest = url.slice(absolute[0].length);
  return { authority: absolute[1]!, path: rest.startsWith('/') ? rest : `/${rest}` };
}

/**
 * Percent-encodes raw UTF-8 in a request target. Node.js delivers it as one character per byte, which `URL` would
 * encode a second time.
 */
export function escapeBytes(target: string): string {
  const escape = (byte: string): string => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`;
  return target.replace(/[\xc2-\xf4][\x80-\xbf]+/g, (bytes) => bytes.replace(/./g, escape));
}

function indexOrEnd(text: string, character: string): number {
  const at = text.indexOf(character);
  return at === -1 ? text.length : at;
}

/** The index of the slash after `depth` segments, or the length of the text. */
function endOfSegments(text: string, depth: number): number {
  let at = -1;
  for (let slashes = 0; slashes <= depth; slashes++) {
    at = text.indexOf('/', at + 1);
    if (at === -1) return text.length;
  }
  return at;
}

/**
 * Uses a parameter of the query as the key, like HAProxy's `balance url_param`. Names and values are decoded, so
 * `a%20b` and `a+b` are one key. If several parameters have that name, the first is used. Without the parameter there
 * is no key.
 *
 * @throws InvalidOptionError when the name is not a string; the function that it returns never throws
 */
export function urlParameter(name: string): (request: Pick<HttpRequest, 'url'>) => string | undefined {
  return ({ url = '' }) => {
    const [target = ''] = url.split('#', 1);
    const question = target.indexOf('?');
    if (question === -1) return undefined;
    return new URLSearchParams(target.slice(question + 1)).get(name) || undefined;
  };
}
