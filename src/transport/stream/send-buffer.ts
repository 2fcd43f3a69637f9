import { LENGTH_BYTES, writeLength } from './frame.ts';

const INITIAL_BYTES = 4096;

/** A connection gives up a larger buffer after sending, so that idle connections hold little memory. */
const MAX_RETAINED_BYTES = 1 << 14;

const MAX_SPARE_BYTES = 1 << 20;
const MAX_SPARES = 8;

/** The buffers that connections gave up last. Reusing one is much faster than allocating one for each large write. */
const spares: Uint8Array<ArrayBuffer>[] = [];

/** A growable, reusable buffer of outgoing frames. */
export class SendBuffer {
  #bytes = new Uint8Array(INITIAL_BYTES);
  #used = 0;

  /** The number of buffered bytes. */
  get used(): number {
    return this.#used;
  }

  /** Appends a length-prefixed frame for a channel number, copying `body`. Returns the size of the frame. */
  append(channel: number, body: Uint8Array): number {
    const length = 1 + body.length;
    const start = this.#reserve(LENGTH_BYTES + length);
    const at = writeLength(this.#bytes, start, length);
    this.#bytes[at] = channel;
    this.#bytes.set(body, at + 1);
    return LENGTH_BYTES + length;
  }

  /** The buffered bytes, as a view that stays valid until {@link SendBuffer.clear}. */
  view(): Uint8Array {
    return this.#bytes.subarray(0, this.#used);
  }

  /** Empties the buffer, and keeps its memory unless it is large. */
  clear(): void {
    this.#used = 0;
    if (this.#bytes.length <= MAX_RETAINED_BYTES) return;
    if (this.#bytes.length <= MAX_SPARE_BYTES && spares.push(this.#bytes) > MAX_SPARES) spares.shift();
    this.#bytes = new Uint8Array(INITIAL_BYTES);
  }

  #reserve(length: number): number {
    const at = this.#used;
    this.#used += length;
    if (this.#used > this.#bytes.length) {
      let size = 2 * this.#bytes.length;
      // Powers of two, so that a size within MAX_SPARE_BYTES is not rounded up past it.
      while (size < this.#used) size *= 2;
      const isSpareUsable = size > MAX_RETAINED_BYTES && size <= (spares.at(-1)?.length ?? 0);
      const grown = isSpareUsable ? spares.pop()! : new Uint8Array(size);
      grown.set(this.#bytes.subarray(0, at));
      this.#bytes = grown;
    }
    return at;
  }
}
