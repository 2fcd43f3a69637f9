import { InvalidOptionError, QuorateError } from '../../../base/core/errors.js';
import { checkToken } from '../../balancer/keys/http-request.js';

/** Header fields: names and values in turns, as in `rawHeaders`. */
export type Fields = readonly string[];

/**
 * The headers to change in a request or response, by case-insensitive name. A single value replaces the header, a list
 * sends one header line per item, and `null` removes the header. Each character of a value is sent as one byte, so
 * encode text outside Latin-1, for instance with `encodeURIComponent`.
 */
export type HeaderChanges = Readonly<Record<string, string | number | readonly string[] | null>>;

/** Changes that were checked. */
export interface Changes {
  /** In lower case. */
  readonly removed: ReadonlySet<string>;
  readonly added: Fields;
}

/** Fields that are for one connection (RFC 9110, section 7.6.1), or say where a body ends. The proxy writes its own. */
export const OF_CONNECTION: ReadonlySet<string> = new Set([
  ...['connection', 'keep-alive', 'proxy-connection', 'te', 'trailer', 'transfer-encoding'],
  ...['upgrade', 'http2-settings', 'content-length'],
]);

/** A token of RFC 9110. */
const NAME = /^[\w!#$%&'*+.^`|~-]+$/;

/** What is not one byte, or could end a line. */
export const NOT_SENDABLE = /[^\t\x20-\x7e\x80-\xff]/;

/**
 * Adds a field that a program may have made.
 *
 * @param source - where it was found, for errors, which never show the value
 * @throws QuorateError `invalid-option` when the name or the value cannot be sent
 */
export function addField(fields: string[], name: string, value: unknown, source: string): void {
  if (Array.isArray(value)) return value.forEach((one) => addField(fields, name, one, source));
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
 * Reads an option that gives changes, or a function that makes them. The first are checked at once.
 *
 * @throws InvalidOptionError; so does the function that it returns
 */
export function changesOption<Context extends readonly unknown[]>(
  option: string,
  given: HeaderChanges | ((...context: Context) => HeaderChanges) | undefined,
): ((...context: Context) => Changes) | undefined {
  if (given === undefined) return undefined;
  if (typeof given === 'function') return (...context) => checkChanges(`the result of ${option}`, given(...context));
  const changes = checkChanges(option, given);
  return () => changes;
}

function checkChanges(source: string, given: unknown): Changes {
  if (given instanceof Promise) given.catch(() => {}); // it is refused, whatever becomes of it
  if (Object.prototype.toString.call(given) !== '[object Object]')
    throw new InvalidOptionError(source, given, "a plain object such as { 'x-user': 'ann', cookie: null }");
  const removed = new Set<string>();
  const added: string[] = [];
  for (const [name, value] of Object.entries(given as HeaderChanges)) {
    const key = checkToken(`a name in ${source}`, name).toLowerCase();
    if (OF_CONNECTION.has(key) || key === 'expect' || (key === 'host' && typeof value !== 'string'))
      throw new QuorateError('invalid-option', `the header ${name} in ${source} is managed by the proxy; leave it out`);
    removed.add(key);
    if (value !== null) addField(added, name, value, source);
  }
  return { removed, added };
}

/** The fields for whose names, in lower case, `keeps` holds. */
export function filterFields(fields: Fields, keeps: (name: string) => boolean): string[] {
  return fields.filter((_, i) => keeps(fields[i - (i % 2)]!.toLowerCase()));
}

/** The fields that a message declares to be for its connection only, if there are any. */
export function namedByConnection(connection: string | undefined): ReadonlySet<string> | undefined {
  if (connection === undefined || connection === 'keep-alive' || connection === 'close') return undefined;
  return new Set(connection.toLowerCase().split(/[ \t,]+/));
}

/** Fields by their names in lower case. */
export function byName(fields: Fields): Map<string, string[]> {
  const values = new Map<string, string[]>();
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i]!.toLowerCase();
    values.set(name, [...(values.get(name) ?? []), fields[i + 1]!]);
  }
  return values;
}

/** Fields that could change what was read before them (RFC 9110, section 6.5.1). */
const NOT_BEHIND =
  /^(?:authorization|cache-control|content-(?:encoding|range|type)|(?:set-)?cookie|expect|host|proxy-.*)$/;

/** The trailers that may be passed on, for `addTrailers`. */
export function trailersOf(trailers: Fields): Record<string, string> {
  const joined = Array.from(byName(trailers), ([name, values]) => [name, values.join(', ')] as const);
  const isAllowed = (name: string): boolean => NAME.test(name) && !OF_CONNECTION.has(name) && !NOT_BEHIND.test(name);
  return Object.fromEntries(joined.filter(([name, value]) => isAllowed(name) && !NOT_SENDABLE.test(value)));
}
