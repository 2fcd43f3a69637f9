/** Copies values before a collection stores them. Small byte arrays are carved out of shared buffers (slabs). */
import { isBytes } from '../../../core/bytes.ts';
import { seal } from '../seal.ts';

/** Small byte values are allocated from slabs of this size. Larger slabs would keep more replaced values in memory. */
const SLAB_BYTES = 1024;

/**
 * JavaScript engines store typed arrays up to this size inline on the heap. Those are cheap to allocate, so they do not
 * use a slab.
 */
const HEAP_BYTES = 64;

let slab = /* @__PURE__ */ new Uint8Array(0);
let slabOffset = 0;

/**
 * Returns a deep-frozen ("sealed") copy of a value, for storage in a collection. Small byte arrays share a slab, since
 * a separate buffer costs a microsecond and 300 extra bytes.
 *
 * The slabs are reserved for stored values, for two reasons. A caller could transfer a buffer that it receives, which
 * would detach the whole slab. And a long-lived value would keep any temporary data in its slab from being freed.
 *
 * @throws NotEncodableError for what is not plain data
 */
export function copyForStorage<V>(value: V): V {
  if (!isBytes(value) || value.length <= HEAP_BYTES || value.length > SLAB_BYTES / 2) return seal(value);
  if (slabOffset + value.length > slab.length) {
    slab = new Uint8Array(SLAB_BYTES);
    slabOffset = 0;
  }
  const copy = slab.subarray(slabOffset, (slabOffset += value.length));
  copy.set(value);
  return copy as V & Uint8Array;
}
