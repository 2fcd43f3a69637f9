import { isBytes } from '../../../base/core/bytes.js';
import { seal } from '../seal.js';

/** Small byte values are cut from pieces of memory of this size, in bytes. Larger pieces would keep more of what was replaced. */
const SLAB_BYTES = 1024;

/** Engines keep arrays up to this size in their heap, where they cost next to nothing. */
const HEAP_BYTES = 64;

let slab = /* @__PURE__ */ new Uint8Array(0);
let used = 0;

/**
 * A copy of a value for a collection, as of `seal`. Small byte values share memory, since each of its own takes a microsecond and
 * 300 bytes more. Nothing else shares that: callers may transfer what they get, and what is soon forgotten would stay with what is
 * kept.
 *
 * @throws NotEncodableError for what is not plain data
 */
export function keptValue<V>(value: V): V {
  if (!isBytes(value) || value.length <= HEAP_BYTES || value.length > SLAB_BYTES / 2) return seal(value);
  if (used + value.length > slab.length) {
    slab = new Uint8Array(SLAB_BYTES);
    used = 0;
  }
  const copy = slab.subarray(used, (used += value.length));
  copy.set(value);
  return copy as V & Uint8Array;
}
