/**
 * Preserves `Date` and `Buffer` values across codecs that do not support them. The sender converts them to plain data,
 * and lists their paths in extra fields of the message. The receiver uses the paths to restore the types.
 *
 * Unlike inline type tags, the lists cannot be confused with user data, and a receiver that ignores them still gets
 * plain data.
 */
import { isBytes } from '../bytes.ts';
import { isDate } from '../date.ts';
import { MalformedError } from '../errors.ts';
import { isPlain } from '../is-plain.ts';
import { dateAt, systemGlobals } from '../system.ts';
import { NotEncodableError, pathTo } from './encode-error.ts';

/** The property names and array indexes that lead to a nested value. */
type Path = readonly (string | number)[];
type Fields = Record<string | number, unknown>;

/** The paths of the values whose types the receiver restores. */
export type TypePaths = Partial<Record<'dates' | 'base64' | 'buffers', Path[]>>;

/** Node.js's `Buffer`. Where it is missing, as in browsers, buffers arrive as `Uint8Array`s. */
const bufferClass = (): { isBuffer(value: unknown): boolean; from(bytes: Uint8Array): Uint8Array } | undefined =>
  Reflect.get(systemGlobals, 'Buffer') as ReturnType<typeof bufferClass>;

/**
 * Replaces each class instance in `root`, and each object with a `toJSON` method, with the result of `map`. Only the
 * containers that change are copied. Returns `undefined` if `root` is circular, so that the caller can leave that case
 * to the codec.
 */
export function mapInstances<T extends object>(root: T, map: (value: object, path: Path) => unknown): T | undefined {
  const [path, parents]: [(string | number)[], object[]] = [[], []];
  const walk = { isCircular: false };
  function visit(value: object): unknown {
    const isArray = Array.isArray(value);
    if (!isArray && (!isPlain(value) || typeof (value as Fields)['toJSON'] === 'function')) return map(value, path);
    if ((walk.isCircular ||= parents.includes(value))) return value;
    let copy: object | undefined;
    parents.push(value);
    for (const key of isArray ? value.keys() : Object.keys(value)) {
      const child = (value as Fields)[key];
      if (typeof child !== 'object' || child === null) continue;
      path.push(key);
      const mapped = visit(child);
      path.pop();
      if (mapped !== child) ((copy ??= isArray ? value.slice() : { ...value }) as Fields)[key] = mapped;
    }
    parents.pop();
    return copy ?? value;
  }
  const mapped = visit(root) as T;
  return walk.isCircular ? undefined : mapped;
}

/**
 * Replaces each `Date` in a message by its timestamp as a string, and adds the {@link TypePaths}.
 *
 * @param isJson - also replaces bytes by base64, and refuses other class instances, whose types JSON would change
 * @throws NotEncodableError
 */
export function packTypes(message: object, isJson = false): object & TypePaths {
  const paths: TypePaths = {};
  const packed = mapInstances(message, (value, path) => {
    if (isDate(value)) {
      (paths.dates ??= []).push([...path]);
      return String(value.getTime());
    }
    if (bufferClass()?.isBuffer(value)) (paths.buffers ??= []).push([...path]);
    if (!isJson) return value;
    if (!isBytes(value))
      throw new NotEncodableError(path.reduce<string>(pathTo, ''), 'is not plain data, a date or bytes; convert it');
    (paths.base64 ??= []).push([...path]);
    return value.toBase64();
  });
  return packed === undefined ? message : { ...packed, ...paths };
}

/** Like {@link packTypes} for a message of plain data, in which only buffers can lose their type. */
export function packBuffers(message: object): object & TypePaths {
  const paths: TypePaths = {};
  mapInstances(message, (value, path) => {
    if (bufferClass()?.isBuffer(value)) (paths.buffers ??= []).push([...path]);
    return value;
  });
  return { ...message, ...paths };
}

/** Restores the dates and bytes of a received message, in place. @throws MalformedError */
export function unpackTypes(message: object): void {
  restore(message, 'dates', (time) => dateAt(Number(time)));
  restore(message, 'base64', (text) => (typeof text === 'string' ? decodeBase64(text) : text));
  unpackBuffers(message);
}

/** Restores the buffers of a received message, in place. @throws MalformedError */
export function unpackBuffers(message: object): void {
  const buffers = bufferClass();
  restore(message, 'buffers', (bytes) =>
    isBytes(bytes) && buffers?.isBuffer(bytes) === false ? buffers.from(bytes) : bytes,
  );
}

function restore(message: object, list: keyof TypePaths, convert: (value: unknown) => unknown): void {
  const paths = (message as Fields)[list];
  if (!Array.isArray(paths)) return;
  for (const path of paths as unknown[]) {
    const keys = Array.isArray(path) ? path.map(String) : [];
    const lastKey = keys.pop() ?? '';
    const parent = keys.reduce<unknown>(fieldOf, message) as Fields;
    const received = fieldOf(parent, lastKey);
    const restored = convert(received);
    if (restored !== received) parent[lastKey] = restored;
  }
}

function decodeBase64(text: string): Uint8Array {
  try {
    return Uint8Array.fromBase64(text);
  } catch (cause) {
    throw new MalformedError('the peer sent bytes that are not base64', { cause, outcome: 'unknown' });
  }
}

function fieldOf(parent: unknown, key: string): unknown {
  if (typeof parent === 'object' && parent !== null && Object.hasOwn(parent, key)) return Reflect.get(parent, key);
  throw new MalformedError('the peer listed a date or buffer that is not in its value', { outcome: 'unknown' });
}
