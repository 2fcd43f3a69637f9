import { malformed } from './errors.ts';

/**
 * The fields of a request, by their names in etcd's `.proto` file, whether it came as JSON or as Protobuf. An absent
 * field is 0 or empty.
 */
export abstract class Fields {
  /** The value of a field; `undefined` when it is absent. */
  protected abstract get(name: string): unknown;

  /** Wraps a nested message. */
  protected abstract nested(value: unknown): Fields;

  /** Reads a bytes field as a binary string. */
  abstract bytes(name: string): string;

  /** Reads an ASCII string. */
  text(name: string): string {
    const value = this.get(name);
    return typeof value === 'string' ? value : this.bytes(name);
  }

  /** Reads a 64-bit integer. */
  abstract integer(name: string): bigint;

  /** Reads a 64-bit integer, clamped to the safe integer range. No revision or count reaches 2^53. */
  number(name: string): number {
    return Math.min(Math.max(Number(this.integer(name)), Number.MIN_SAFE_INTEGER), Number.MAX_SAFE_INTEGER);
  }

  /** Reads a 64-bit lease id as a string. Returns `''` if it is 0 or absent. */
  id(name: string): string {
    const id = this.integer(name);
    return id === 0n ? '' : `${id}`;
  }

  flag(name: string): boolean {
    const value = this.get(name) ?? false;
    if (typeof value === 'boolean') return value;
    throw malformed(`${name} must be true or false`);
  }

  choice<Name extends string>(name: string, names: readonly Name[]): Name {
    return parseEnum(name, this.get(name), names);
  }

  list(name: string): readonly unknown[] {
    const value = this.get(name) ?? [];
    if (Array.isArray(value)) return value as readonly unknown[];
    throw malformed(`${name} must be a list`);
  }

  object(name: string): Fields {
    return this.nested(this.get(name) ?? {});
  }

  objects(name: string): Fields[] {
    return this.list(name).map((value) => this.nested(value));
  }

  has(name: string): boolean {
    return this.get(name) !== undefined;
  }
}

/** Parses an enum value that is given by name or by number. */
export function parseEnum<Name extends string>(field: string, input: unknown, names: readonly Name[]): Name {
  const value = input ?? 0;
  const found = typeof value === 'number' ? names[value] : names.find((name) => name === value);
  if (found !== undefined) return found;
  throw malformed(`${field} must be one of ${names.join(', ')}`);
}
