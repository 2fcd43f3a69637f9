import { NotEncodableError } from '../../../core/codec/encode-error.ts';
import { isPlain } from '../../../core/is-plain.ts';
import { typeOf } from '../../../core/json-loss.ts';
import { dateAt } from '../../../core/system.ts';

/** A value that JSON represents exactly, or a type tag followed by the value's contents. */
type Packed = null | boolean | number | string | [string, ...Packed[]];

/**
 * Serializes a state so that {@link parseState} restores an equal state. Plain JSON would turn a `Date` into a string
 * and duplicate shared objects, so snapshots would change results.
 *
 * @throws NotEncodableError for a function, a symbol or an instance of a class
 */
export function serializeState(state: unknown): string {
  const seen = new Map<unknown, number>();
  const pack = (value: unknown): Packed => {
    if (value === null || typeof value === 'string' || typeof value === 'boolean') return value;
    if (value === undefined) return ['undefined'];
    if (Object.is(value, -0)) return ['number', '-0'];
    if (typeof value === 'number') return Number.isFinite(value) ? value : ['number', String(value)];
    if (typeof value === 'bigint') return ['bigint', String(value)];
    if (seen.has(value)) return ['same', seen.get(value)!];
    seen.set(value, seen.size);
    const kind = kindOf(value);
    return [kind, ...partsOf(kind, value).map(pack)];
  };
  return JSON.stringify(pack(state));
}

function partsOf(kind: Kind, value: object): readonly unknown[] {
  if (kind === 'Array' || kind === 'Set') return [...(value as Iterable<unknown>)];
  if (kind === 'Map') return [...(value as Map<unknown, unknown>)].flat();
  return kind === 'Date' ? [Number(value)] : Object.entries(value).flat();
}

/** The kinds of value that a state may contain. A `bare` object has no prototype. */
type Kind = 'primitive' | 'Object' | 'bare' | 'Array' | 'Set' | 'Map' | 'Date';

/**
 * Classifies a value for copying and serialization.
 * @throws NotEncodableError for a function, a symbol or an instance of a class
 */
export function kindOf(value: unknown): Kind {
  if (typeof value === 'function' || typeof value === 'symbol')
    throw new NotEncodableError('', `has a ${typeof value}`);
  if (typeof value !== 'object' || value === null) return 'primitive';
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (isPlain(value) && Object.getOwnPropertySymbols(value).length === 0) return prototype === null ? 'bare' : 'Object';
  const type = typeOf(value);
  const isBaseClass = prototype !== null && isPlain(prototype);
  if (isBaseClass && (type === 'Array' || type === 'Set' || type === 'Map' || type === 'Date')) return type;
  throw new NotEncodableError('', 'has an instance of a class, or a symbol as a key');
}

/** Parses the output of {@link serializeState}. */
export function parseState(text: string): unknown {
  const seen: unknown[] = [];
  const track = <Value>(value: Value): Value => (seen.push(value), value);
  const unpack = (packed: Packed): unknown => {
    if (!Array.isArray(packed)) return packed;
    const [type, ...parts] = packed;
    if (type === 'undefined') return undefined;
    if (type === 'number') return Number(parts[0]);
    if (type === 'bigint') return BigInt(parts[0] as string);
    if (type === 'same') return seen[parts[0] as number];
    if (type === 'Date') return track(dateAt(unpack(parts[0]!) as number));
    if (type === 'Array') return parts.reduce((list, part) => (list.push(unpack(part)), list), track<unknown[]>([]));
    if (type === 'Set') return parts.reduce((set, part) => set.add(unpack(part)), track(new Set()));
    const container = track<object>(
      type === 'Map' ? new Map() : type === 'bare' ? (Object.create(null) as object) : {},
    );
    for (let index = 0; index < parts.length; index += 2)
      put(container, unpack(parts[index]!), unpack(parts[index + 1]!));
    return container;
  };
  return unpack(JSON.parse(text) as Packed);
}

function put(container: object, key: unknown, value: unknown): void {
  if (container instanceof Map) container.set(key, value);
  else if (key !== '__proto__') (container as Record<string, unknown>)[key as string] = value;
  else Object.defineProperty(container, key, { value, writable: true, enumerable: true, configurable: true });
}
