import { LENGTH_BYTES, writeLength } from './frame.js';

const FIRST_BYTES = 4096;

/** Memory beyond this is given back once it was sent, so that one burst does not hold memory for good. */
const KEPT_BYTES = 1 << 20;

/**
 * Frames that wait to be written, one behind the other in a buffer that grows and is reused. Two take turns on a
 * connection: one is filled while the other one is with the stream.
 */
export class SendBuffer {
  #bytes = new Uint8Array(FIRST_BYTES);
  #used = 0;

  /** Bytes that wait. */
  get used(): number {
    return this.#used;
  }

  /** Appends a frame: a first byte and a body, which is copied. */
  append(first: number, body: Uint8Array): void {
    const length = 1 + body.length;
    const start = this.#reserve(LENGTH_BYTES + length);
    const at = writeLength(this.#bytes, start, length);
    this.#bytes[at] = first;
    this.#bytes.set(body, at + 1);
  }

  /** All that waits, as a view that stays valid until {@link SendBuffer.clear}. */
  view(): Uint8Array {
    return this.#bytes.subarray(0, this.#used);
  }

  /** Forgets what was written, and keeps the memory unless it is large. */
  clear(): void {
    this.#used = 0;
    if (this.#bytes.length > KEPT_BYTES) this.#bytes = new Uint8Array(FIRST_BYTES);
  }

  #reserve(length: number): number {
    const at = this.#used;
    this.#used += length;
    if (this.#used > this.#bytes.length) {
      let size = 2 * this.#bytes.length;
      while (size < this.#used) size *= 2; // never a little above what is kept
      const grown = new Uint8Array(size);
      grown.set(this.#bytes.subarray(0, at));
      this.#bytes = grown;
    }
    return at;
  }
}
