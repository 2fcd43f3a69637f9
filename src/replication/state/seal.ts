/** Sealing a value validates it as plain data, and makes a deep-frozen copy that a replicated state can store. */
import { isBytes } from '../../core/bytes.ts';
import { NotEncodableError } from '../../core/codec/encode-error.ts';
import { sharedSymbol } from '../../core/copies.ts';
import { isPlain } from '../../core/is-plain.ts';

/** The nesting limit of the codec. */
const MAX_DEPTH = 64;

/**
 * Object keys up to this length keep their lone surrogates when encoded. Longer keys do not, so they are made
 * well-formed before they are stored.
 */
const MAX_LOSSLESS_KEY_LENGTH = 50;

/** Marks a sealed value that contains byte arrays at any depth. Users get only copies of it, which have no mark. */
const HAS_BYTES = /* @__PURE__ */ sharedSymbol('hasBytes');

/** The state of one copy. */
interface Copying {
  hasBytes: boolean;
}

/**
 * Returns a deep-frozen copy of a value, for storage in a state. The copy survives encoding unchanged, so a member
 * restored from a snapshot has the same value. Freezing prevents in-place changes, which would corrupt rollback and
 * open snapshots.
 *
 * @throws NotEncodableError for what is not plain data
 */
export function seal<V>(value: V): V {
  return sealPart(value, '', MAX_DEPTH, { hasBytes: false }) as V;
}

/** Whether a sealed value has bytes, which cannot be frozen. */
export function hasBytes(value: unknown): value is object {
  return typeof value === 'object' && value !== null && (isBytes(value) || HAS_BYTES in value);
}

/** Copies a sealed value, including its byte arrays. */
export function copySealed<V>(value: V): V {
  return sealPart(value, '', MAX_DEPTH, null) as V;
}

function sealPart(value: unknown, path: string, depthLeft: number, copying: Copying | null): unknown {
  switch (typeof value) {
    case 'string':
      return value.toWellFormed();
    case 'boolean':
      return value;
    case 'number':
      if (Number.isFinite(value)) return value + 0; // normalizes -0 to 0
      throw new NotEncodableError(path, `is ${value}; numbers must be finite`);
    case 'object':
      if (value === null) return value;
      if (depthLeft === 0) throw new NotEncodableError(path, 'is nested too deep, or holds itself');
      if (!isBytes(value)) {
        const sealed = sealObject(value, path, depthLeft - 1, copying);
        if (copying?.hasBytes && depthLeft === MAX_DEPTH) Object.defineProperty(sealed, HAS_BYTES, { value: true });
        return Object.freeze(sealed);
      }
      if (copying) copying.hasBytes = true;
      return new Uint8Array(value);
    case 'undefined':
      throw new NotEncodableError(path, 'is undefined; store null, or delete the key');
    default:
      throw new NotEncodableError(path, `is a ${typeof value}, which is not plain data`);
  }
}

function sealObject(value: object, path: string, depthLeft: number, copying: Copying | null): object {
  if (Array.isArray(value)) return sealArray(value, path, depthLeft, copying);
  if (!isPlain(value)) throw notPlainError(value, path);
  const sealed: Record<string, unknown> = {};
  for (const name of Object.keys(value)) {
    const part = (value as Record<string, unknown>)[name];
    const partPath = path === '' ? name : `${path}.${name}`;
    if (name === '__proto__') throw new NotEncodableError(partPath, 'is a key that is not allowed');
    const key = name.length > MAX_LOSSLESS_KEY_LENGTH ? name.toWellFormed() : name;
    // Undefined fields are omitted, as in the codec.
    if (part !== undefined) sealed[key] = sealPart(part, partPath, depthLeft, copying);
  }
  return sealed;
}

/**
 * Copies an array. Builds no error path for strings and integers, since that would cost more than the copy. The result
 * is preallocated, because V8 reserves 17 slots on the first `push` to an empty array.
 */
function sealArray(value: readonly unknown[], path: string, depthLeft: number, copying: Copying | null): unknown[] {
  const sealed = new Array<unknown>(value.length);
  for (let at = 0; at < value.length; at++) {
    const part = value[at];
    if (typeof part === 'string') sealed[at] = part.toWellFormed();
    else if (Number.isInteger(part)) sealed[at] = (part as number) + 0;
    else sealed[at] = sealPart(part, `${path}[${at}]`, depthLeft, copying);
  }
  return sealed;
}

function notPlainError(value: object, path: string): NotEncodableError {
  if ('next' in value) return new NotEncodableError(path, 'is an iterator; make an array of it: [...it]');
  const name = (value.constructor as { readonly name?: string } | undefined)?.name || 'special object';
  const allowed = 'null, booleans, numbers, strings, Uint8Arrays, arrays and plain objects';
  return new NotEncodableError(path, `is a ${name}, which is not plain data: ${allowed}`);
}
