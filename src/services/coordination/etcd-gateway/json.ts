import { QuorateError } from '../../../base/core/errors.js';
import type { KeyRow } from '../embedded/read.js';

/** The fields of a request. JSON of protocol buffers may have them in snake case or in camel case. */
export class Fields {
  readonly #fields: Readonly<Record<string, unknown>>;

  /** @throws QuorateError with code `malformed` */
  constructor(value: unknown) {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) throw malformed('an object is expected');
    this.#fields = value as Readonly<Record<string, unknown>>;
  }

  /** The value of a field; `undefined` when it is absent. */
  get(name: string): unknown {
    const camel = name.replace(/_(\w)/g, (_, letter: string) => letter.toUpperCase());
    return this.#fields[name] ?? this.#fields[camel] ?? undefined;
  }

  /** Bytes in base64, as a binary text. */
  bytes(name: string): string {
    const value = this.get(name) ?? '';
    if (typeof value !== 'string') throw malformed(`${name} must be base64`);
    try {
      return atob(value.replace(/-/g, '+').replace(/_/g, '/'));
    } catch {
      throw malformed(`${name} is not base64`);
    }
  }

  /** A number of 64 bits, which may come as a text. Beyond 2^53 it is taken for that: no revision or count gets so far. */
  number(name: string): number {
    return Math.min(Math.max(Number(this.integer(name)), Number.MIN_SAFE_INTEGER), Number.MAX_SAFE_INTEGER);
  }

  /** The id of a lease: a number of 64 bits; `''` for 0 or none. */
  id(name: string): string {
    const id = this.integer(name);
    return id === 0n ? '' : `${id}`;
  }

  integer(name: string): bigint {
    const value = this.get(name) ?? 0;
    const isWhole = typeof value === 'string' ? /^-?\d{1,19}$/.test(value) : Number.isSafeInteger(value);
    const integer = isWhole ? BigInt(value as string | number) : null;
    if (integer !== null && BigInt.asIntN(64, integer) === integer) return integer;
    throw malformed(`${name} must be a whole number of 64 bits`);
  }

  flag(name: string): boolean {
    const value = this.get(name) ?? false;
    if (typeof value === 'boolean') return value;
    throw malformed(`${name} must be true or false`);
  }

  /** One of some names, which may come as its number. */
  choice<Name extends string>(name: string, names: readonly Name[]): Name {
    const value = this.get(name) ?? 0;
    const found = typeof value === 'number' ? names[value] : names.find((one) => one === value);
    if (found !== undefined) return found;
    throw malformed(`${name} must be one of ${names.join(', ')}`);
  }

  list(name: string): readonly unknown[] {
    const value = this.get(name) ?? [];
    if (Array.isArray(value)) return value as readonly unknown[];
    throw malformed(`${name} must be a list`);
  }

  /** The fields of an object in a field. */
  object(name: string): Fields {
    return new Fields(this.get(name) ?? {});
  }

  has(name: string): boolean {
    return this.get(name) !== undefined;
  }
}

/** Texts, numbers and braces. */
const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*(?:"|\\?$)|-?\d[\d.eE+-]*|[{}]/gs;

/**
 * The objects of a body, which follow each other. Long whole numbers become texts, since `JSON.parse` would round them.
 *
 * @throws QuorateError with code `malformed`
 */
export function parseObjects(body: string): Fields[] {
  const exact = body.replace(TOKENS, (token) => (/^-?\d{16,}$/.test(token) ? `"${token}"` : token));
  const texts: string[] = [];
  let [begin, depth] = [0, 0];
  for (const { 0: token, index } of exact.matchAll(TOKENS)) {
    if (token === '{') depth++;
    else if (token === '}' && --depth === 0) texts.push(exact.slice(begin, (begin = index + 1)));
  }
  if (exact.slice(begin).trim() !== '') texts.push(exact.slice(begin));
  return texts.map((text) => new Fields(parseJson(text)));
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new QuorateError('malformed', 'the request is not JSON', { cause });
  }
}

/** The request is wrong. Code `malformed`. */
export function malformed(message: string): QuorateError {
  return new QuorateError('malformed', `etcdserver: ${message}`);
}

/** An answer without what etcd leaves out: 0, false, and what is empty. */
export function compact(fields: Readonly<Record<string, unknown>>): Record<string, unknown> {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => !isEmpty(value)));
}

function isEmpty(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0;
  return value === undefined || value === null || value === '' || value === '0' || value === false;
}

/** A row as etcd shows it. */
export function keyValue([key, [value, created, modified, version, lease]]: KeyRow): Record<string, unknown> {
  return compact({
    key: btoa(key),
    create_revision: String(created),
    mod_revision: String(modified),
    version: String(version),
    value: btoa(value),
    lease,
  });
}

/** The header of an answer. */
export function headerOf(revision: number): Record<string, string> {
  return { revision: String(revision) };
}
