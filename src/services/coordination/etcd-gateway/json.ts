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

  /** A number, which may come as a text. */
  number(name: string): number {
    const value = this.get(name) ?? 0;
    const number = typeof value === 'string' && /^-?\d+$/.test(value) ? Number(value) : value;
    if (typeof number === 'number' && Number.isSafeInteger(number)) return number;
    throw malformed(`${name} must be a whole number that is exact, up to 2^53 - 1`);
  }

  /** The id of a lease: a number of 64 bits; `''` for 0 or none. */
  id(name: string): string {
    const value = this.get(name) ?? 0;
    const text = typeof value === 'number' ? String(value) : value;
    if (typeof text !== 'string' || !/^-?\d{1,19}$/.test(text)) throw malformed(`${name} must be a whole number`);
    return text === '0' ? '' : text;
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
