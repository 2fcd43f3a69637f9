import { copyBytes } from '../../../base/core/bytes.js';

/** The bytes of the length that precedes each frame: an unsigned 32-bit number, big-endian, not counting itself. */
export const LENGTH_BYTES = 4;

/** The maximum initial allocation for a frame that spans chunks. The buffer grows only as data actually arrives. */
const FIRST_PIECE_BYTES = 1 << 17;

/** Receives the output of a {@link FrameParser}. */
export interface FrameSink {
  /** Called with a complete frame, whose memory is never modified later. Return false to stop parsing permanently. */
  frame(bytes: Uint8Array): boolean;
  /** Called when the peer announces a frame that is empty or too large. Parsing has stopped permanently. */
  badLength(length: number): void;
}

/**
 * Splits a byte stream into length-prefixed frames. A frame within one chunk is a zero-copy view. A frame that spans
 * chunks is copied into a buffer that doubles as data arrives. That takes linear time, and at most 128 KiB or twice the
 * bytes received, whatever length the peer announced.
 */
export class FrameParser {
  /** The largest frame accepted from now on. */
  maxFrameBytes: number;
  readonly #sink: FrameSink;
  /** The start of a frame that is not complete, length included; empty when there is none. */
  #partial: Uint8Array = EMPTY;
  #have = 0;
  #stopped = false;

  constructor(maxFrameBytes: number, sink: FrameSink) {
    this.maxFrameBytes = maxFrameBytes;
    this.#sink = sink;
  }

  /** The number of bytes buffered for an incomplete frame. */
  get heldBytes(): number {
    return this.#have;
  }

  /**
   * Consumes a chunk, and emits every frame that it completes.
   *
   * @param isBorrowed - whether the chunk's memory is reused after this call, in which case frames are copied
   */
  push(chunk: Uint8Array, isLent = false): void {
    if (this.#stopped) return;
    let at = this.#have > 0 ? this.#continuePartial(chunk) : 0;
    while (!this.#stopped && chunk.length - at >= LENGTH_BYTES) {
      const length = readLength(chunk, at);
      if (!this.#accept(length)) return;
      const end = at + LENGTH_BYTES + length;
      if (end > chunk.length) break;
      if (isLent) return this.push(copyBytes(chunk.subarray(at)));
      this.#hand(chunk, at + LENGTH_BYTES, end);
      at = end;
    }
    const left = chunk.length - at;
    if (this.#stopped || left === 0) return;
    this.#gather(chunk, at, chunk.length, left < LENGTH_BYTES ? LENGTH_BYTES : LENGTH_BYTES + readLength(chunk, at));
  }

  /** Continues the incomplete frame, and returns how many bytes of the chunk were consumed. */
  #continuePartial(chunk: Uint8Array): number {
    let at = 0;
    if (this.#have < LENGTH_BYTES) {
      at = Math.min(LENGTH_BYTES - this.#have, chunk.length);
      this.#gather(chunk, 0, at, LENGTH_BYTES);
      if (this.#have < LENGTH_BYTES) return at;
    }
    const length = readLength(this.#partial, 0);
    if (!this.#accept(length)) return chunk.length;
    const end = Math.min(at + LENGTH_BYTES + length - this.#have, chunk.length);
    this.#gather(chunk, at, end, LENGTH_BYTES + length);
    if (this.#have === LENGTH_BYTES + length) {
      const frame = this.#partial;
      this.#partial = EMPTY;
      this.#have = 0;
      this.#hand(frame, LENGTH_BYTES, LENGTH_BYTES + length);
    }
    return end;
  }

  /** @param totalBytes - the frame's full length, as far as it is known */
  #gather(chunk: Uint8Array, start: number, end: number, whole: number): void {
    const need = this.#have + end - start;
    if (need > this.#partial.length) {
      const grown = new Uint8Array(Math.min(whole, Math.max(need, 2 * this.#have, FIRST_PIECE_BYTES)));
      grown.set(this.#partial.subarray(0, this.#have));
      this.#partial = grown;
    }
    this.#partial.set(chunk.subarray(start, end), this.#have);
    this.#have = need;
  }

  #accept(length: number): boolean {
    if (length > 0 && length <= this.maxFrameBytes) return true;
    this.#stopped = true;
    this.#sink.badLength(length);
    return false;
  }

  /**
   * Emits a plain Uint8Array view even if the chunk is a Buffer, so that decoded bytes have the type that the codec
   * promises.
   */
  #hand(bytes: Uint8Array, start: number, end: number): void {
    if (!this.#sink.frame(new Uint8Array(bytes.buffer, bytes.byteOffset + start, end - start))) this.#stopped = true;
  }
}

const EMPTY = new Uint8Array(0);

/** Reads 32 bits, big-endian. */
export function readLength(bytes: Uint8Array, at: number): number {
  return bytes[at]! * 0x100_0000 + ((bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!);
}

/** Writes 32 bits, big-endian, and returns the next offset. */
export function writeLength(bytes: Uint8Array, at: number, value: number): number {
  bytes[at++] = value >>> 24;
  bytes[at++] = value >>> 16;
  bytes[at++] = value >>> 8;
  bytes[at++] = value;
  return at;
}
