/** Helpers for byte arrays, including a pooled allocator for small arrays. */
import { InvalidOptionError } from './errors.ts';

/**
 * The size of a slab: a shared buffer from which small arrays are carved, as in Node's Buffer pool. The size is a
 * trade-off: one live array keeps its whole slab in memory, but half this size would make copies twice as slow.
 */
const SLAB_BYTES = 4096;

/**
 * The largest array that is allocated from a slab. Larger ones get their own buffer: they would waste too much of a
 * slab, and filling them costs more than allocating them.
 */
const MAX_POOLED_BYTES = 1024;

/** Arrays up to this size are not pooled. JavaScript engines keep them on the heap, where allocation is almost free. */
const MAX_ON_HEAP_BYTES = 64;

let slab = /* @__PURE__ */ new Uint8Array(0);
let slabOffset = 0;

/**
 * Allocates zeroed bytes quickly, for frequent allocations such as commands. On V8, a `new Uint8Array` of more than 64
 * bytes lives outside the heap, and takes microseconds to allocate and free. Small arrays from this function share a
 * buffer, and take a tenth of that time.
 *
 * Do not transfer the result to a worker: that would also transfer the other arrays in its `buffer`. The result begins
 * at `byteOffset`, and the buffer may be larger.
 */
export function allocateBytes(length: number): Uint8Array<ArrayBuffer> {
  // Negated so that NaN also takes this branch. It would corrupt the slab offset, which the whole process shares.
  if (!(length > MAX_ON_HEAP_BYTES && length <= MAX_POOLED_BYTES)) return new Uint8Array(length);
  if (slabOffset + length > slab.length) {
    slab = new Uint8Array(SLAB_BYTES);
    slabOffset = 0;
  }
  const chunk = slab.subarray(slabOffset, slabOffset + length);
  slabOffset += length;
  return chunk;
}

/** Copies bytes into memory from {@link allocateBytes}. No other code writes to the copy. */
export function copyBytes(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  const copy = allocateBytes(bytes.length);
  copy.set(bytes);
  return copy;
}

/** Concatenates byte arrays into memory from {@link allocateBytes}. */
export function joinBytes(chunks: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  let length = 0;
  for (const chunk of chunks) length += chunk.length;
  const bytes = allocateBytes(length);
  let at = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, at);
    at += chunk.length;
  }
  return bytes;
}

/** Returns the bytes, or a copy if they are part of a much larger buffer, which they would keep in memory. */
export function compactBytes(bytes: Uint8Array): Uint8Array {
  return bytes.buffer.byteLength - bytes.length > SLAB_BYTES ? copyBytes(bytes) : bytes;
}

/**
 * Whether a value is a `Uint8Array`. Unlike `instanceof`, this also recognises arrays from another realm, such as
 * `node:vm`, an iframe or a test runner.
 */
export function isBytes(value: unknown): value is Uint8Array {
  if (value instanceof Uint8Array) return true;
  return ArrayBuffer.isView(value) && {}.toString.call(value) === '[object Uint8Array]';
}

/**
 * Checks that an option is a byte array, and returns it.
 *
 * @throws {@link InvalidOptionError}
 */
export function checkBytes(name: string, value: unknown): Uint8Array {
  if (isBytes(value)) return value;
  throw new InvalidOptionError(name, value, 'a Uint8Array');
}

/** Whether two arrays hold the same bytes. Not constant-time, so do not use it for secrets. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let at = 0; at < a.length; at++) if (a[at] !== b[at]) return false;
  return true;
}

/** Orders bytes lexicographically. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) if (a[i] !== b[i]) return a[i]! - b[i]!;
  return a.length - b.length;
}
