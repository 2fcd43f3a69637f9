/** Helpers with which the reverse proxy validates, filters and rewrites HTTP headers and trailers. */
import { checkToken } from '../../../balancer/keys/http-request.ts';
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { isNativePromise } from '../../../core/realms.ts';

/** Headers as a flat array of alternating names and values, as in `rawHeaders`. */
export type HeaderFields = readonly string[];

/**
 * The headers to change in a request or response, by case-insensitive name. A single value replaces the header, a list
 * sends one header line per item, and `null` removes the header. Each character of a value is sent as one byte, so
 * encode text outside Latin-1, for instance with `encodeURIComponent`.
 */
export type HeaderChanges = Readonly<Record<string, string | number | readonly string[] | null>>;

/** Validated {@link HeaderChanges}. */
export interface ParsedHeaderChanges {
  /** The names of the headers to remove, in lower case. */
  readonly removed: ReadonlySet<string>;
  readonly added: HeaderFields;
}

/** Hop-by-hop headers (RFC 9110, section 7.6.1) and body framing headers. The proxy sets these itself. */
export const HOP_BY_HOP: ReadonlySet<string> = new Set([
  ...['connection', 'keep-alive', 'proxy-connection', 'te', 'trailer', 'transfer-encoding'],
  ...['upgrade', 'http2-settings', 'content-length'],
]);

/** A valid header name (a "token" in RFC 9110). */
const NAME = /^[\w!#$%&'*+.^`|~-]+$/;

/** Characters that are invalid in a header value: control characters, and characters above one byte. */
export const NOT_SENDABLE = /[^\t\x20-\x7e\x80-\xff]/;

/**
 * Validates and appends a header that may come from the application.
 *
 * @param source - the header's origin, for error messages, which never include the value
 * @throws QuorateError `invalid-option` when the name or the value cannot be sent
 */
export function addField(fields: string[], name: string, value: unknown, source: string): void {
  if (Array.isArray(value)) return value.forEach((item) => addField(fields, name, item, source));
  const text = Number.isFinite(value) ? String(value) : value;
  if (!NAME.test(name)) checkToken(`a name in ${source}`, name);
  if (typeof text === 'string' && !NOT_SENDABLE.test(text)) return void fields.push(name, text);
  throw new QuorateError('invalid-option', `the header ${name} in ${source} ${whyNotSendable(text)}`);
}

function whyNotSendable(value: unknown): string {
  if (typeof value !== 'string') {
    const kind = value === undefined || value === null || typeof value === 'number' ? value : `of type ${typeof value}`;
    return `is ${kind}; give a string, or remove the header`;
  }
  const code = value.codePointAt(value.search(NOT_SENDABLE))!.toString(16).toUpperCase().padStart(4, '0');
  return `has the character U+${code}, which cannot be sent; encode the value, for instance with encodeURIComponent`;
}

/**
 * Normalises a header option, an object or a function, to a function. An object is validated immediately.
 *
 * @throws InvalidOptionError; so does the function that it returns
 */
export function parseHeaderOption<Context extends readonly unknown[]>(
  option: string,
  input: HeaderChanges | ((...context: Context) => HeaderChanges) | undefined,
): ((...context: Context) => ParsedHeaderChanges) | undefined {
  if (input === undefined) return undefined;
  if (typeof input === 'function') return (...context) => checkChanges(`the result of ${option}`, input(...context));
  const changes = checkChanges(option, input);
  return () => changes;
}

function checkChanges(source: string, input: unknown): ParsedHeaderChanges {
  if (isNativePromise(input)) input.catch(() => {}); // promises are refused below; avoid an unhandled rejection
  if (Object.prototype.toString.call(input) !== '[object Object]')
    throw new InvalidOptionError(source, input, "a plain object such as { 'x-user': 'ann', cookie: null }");
  const removed = new Set<string>();
  const added: string[] = [];
  for (const [name, value] of Object.entries(input as HeaderChanges)) {
    const key = checkToken(`a name in ${source}`, name).toLowerCase();
    if (HOP_BY_HOP.has(key) || key === 'expect' || (key === 'host' && typeof value !== 'string'))
      throw new QuorateError('invalid-option', `the header ${name} in ${source} is managed by the proxy; leave it out`);
    removed.add(key);
    if (value !== null) addField(added, name, value, source);
  }
  return { removed, added };
}

/** Returns the headers whose lower-case name satisfies `predicate`. */
export function filterFields(fields: HeaderFields, predicate: (name: string) => boolean): string[] {
  return fields.filter((_, i) => predicate(fields[i - (i % 2)]!.toLowerCase()));
}

/** Serialises headers, including the empty line that ends them. */
export function formatFields(fields: HeaderFields): string {
  let text = '';
  for (let i = 0; i < fields.length; i += 2) text += `${fields[i]}: ${fields[i + 1]}\r\n`;
  return `${text}\r\n`;
}

/** The additional hop-by-hop headers that a `Connection` header lists, if any. */
export function namedByConnection(connection: string | undefined): ReadonlySet<string> | undefined {
  if (connection === undefined || connection === 'keep-alive' || connection === 'close') return undefined;
  return new Set(connection.toLowerCase().split(/[ \t,]+/));
}

/** Groups header values by lower-case name. */
export function byName(fields: HeaderFields): Map<string, string[]> {
  const values = new Map<string, string[]>();
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i]!.toLowerCase();
    values.set(name, [...(values.get(name) ?? []), fields[i + 1]!]);
  }
  return values;
}

/**
 * Headers that are forbidden as trailers, because they affect how the message is processed (RFC 9110, section 6.5.1).
 */
const FORBIDDEN_TRAILERS =
  /^(?:authorization|cache-control|content-(?:encoding|range|type)|(?:set-)?cookie|expect|host|proxy-.*)$/;

/** The trailers that may be forwarded, in the format of `addTrailers`. */
export function trailersOf(trailers: HeaderFields): Record<string, string> {
  const joined = Array.from(byName(trailers), ([name, values]) => [name, values.join(', ')] as const);
  const isAllowed = (name: string): boolean =>
    NAME.test(name) && !HOP_BY_HOP.has(name) && !FORBIDDEN_TRAILERS.test(name);
  return Object.fromEntries(joined.filter(([name, value]) => isAllowed(name) && !NOT_SENDABLE.test(value)));
}
