import { NotEncodableError } from '../../base/codec/encode-error.js';
import { isBytes } from '../../base/core/bytes.js';
import { isPlain } from '../../base/core/is-plain.js';
import { wellFormed } from '../../base/core/key.js';

/** As deep as the codec goes. */
const MAX_DEPTH = 64;

/** The codec keeps half of a character in texts up to this length. */
const LONGEST_EXACT_KEY = 50;

/** Sealed objects with bytes somewhere inside; `null` until there is one, so that most programs never look here. */
let holdersOfBytes: WeakSet<object> | null = null;
let sealedBytes = 0;

/**
 * A copy of a value as a state holds it. Encoding changes nothing about it, so that a member which was restored from a snapshot has
 * the same; and nobody can change it in place, which neither undo nor an open snapshot would notice.
 *
 * @throws NotEncodableError for what is not plain data
 */
export function seal<V>(value: V): V {
  const before = sealedBytes;
  const sealed = sealPart(value, '', MAX_DEPTH) as V;
  if (sealedBytes !== before && !isBytes(sealed)) (holdersOfBytes ??= new WeakSet()).add(sealed as object);
  return sealed;
}

/** Whether a sealed value has bytes, which cannot be frozen. */
export function hasBytes(value: unknown): value is object {
  return typeof value === 'object' && value !== null && (isBytes(value) || holdersOfBytes?.has(value) === true);
}

/** A copy of a sealed value, with bytes of its own. */
export function copyOf<V>(value: V): V {
  return sealPart(value, '', MAX_DEPTH) as V;
}

function sealPart(value: unknown, path: string, depthLeft: number): unknown {
  switch (typeof value) {
    case 'string':
      return wellFormed(value);
    case 'boolean':
      return value;
    case 'number':
      if (Number.isFinite(value)) return value + 0; // -0 is 0
      throw new NotEncodableError(path, `is ${value}; numbers must be finite`);
    case 'object':
      if (value === null) return value;
      if (depthLeft === 0) throw new NotEncodableError(path, 'is nested too deep, or holds itself');
      if (!isBytes(value)) return Object.freeze(sealObject(value, path, depthLeft - 1));
      sealedBytes++;
      return new Uint8Array(value);
    case 'undefined':
      throw new NotEncodableError(path, 'is undefined; store null, or delete the key');
    default:
      throw new NotEncodableError(path, `is a ${typeof value}, which is not plain data`);
  }
}

function sealObject(value: object, path: string, depthLeft: number): object {
  if (Array.isArray(value)) return sealArray(value, path, depthLeft);
  if (!isPlain(value)) throw notPlain(value, path);
  const sealed: Record<string, unknown> = {};
  for (const name of Object.keys(value)) {
    const part = (value as Record<string, unknown>)[name];
    const partPath = path === '' ? name : `${path}.${name}`;
    if (name === '__proto__') throw new NotEncodableError(partPath, 'is a key that is not allowed');
    const key = name.length > LONGEST_EXACT_KEY ? wellFormed(name) : name;
    if (part !== undefined) sealed[key] = sealPart(part, partPath, depthLeft); // as everywhere, these are left out
  }
  return sealed;
}

/**
 * Without a path for each part that is a text or a whole number, as most are: making it takes longer than the copy. An array that
 * grows would reserve 17 places.
 */
function sealArray(value: readonly unknown[], path: string, depthLeft: number): unknown[] {
  const sealed = new Array<unknown>(value.length);
  for (let at = 0; at < value.length; at++) {
    const part = value[at];
    if (typeof part === 'string') sealed[at] = wellFormed(part);
    else if (Number.isInteger(part)) sealed[at] = (part as number) + 0;
    else sealed[at] = sealPart(part, `${path}[${at}]`, depthLeft);
  }
  return sealed;
}

function notPlain(value: object, path: string): NotEncodableError {
  if ('next' in value) return new NotEncodableError(path, 'is an iterator; make an array of it: [...it]');
  const name = (value.constructor as { readonly name?: string } | undefined)?.name || 'special object';
  const allowed = 'null, booleans, numbers, strings, Uint8Arrays, arrays and plain objects';
  return new NotEncodableError(path, `is a ${name}, which is not plain data: ${allowed}`);
}
