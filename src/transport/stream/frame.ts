import { copyBytes } from '../../core/bytes.ts';

/** The bytes of the length that precedes each frame: an unsigned 32-bit number, big-endian, not counting itself. */
export const LENGTH_BYTES = 4;

/** The channel number of a control frame, such as a hello or a channel name. */
export const CONTROL = 0;

/** The maximum initial allocation for a frame that spans chunks. The buffer grows only as data actually arrives. */
const INITIAL_BUFFER_BYTES = 1 << 17;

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
  #bufferedBytes = 0;
  #stopped = false;

  constructor(maxFrameBytes: number, sink: FrameSink) {
    this.maxFrameBytes = maxFrameBytes;
    this.#sink = sink;
  }

  /** The number of bytes buffered for an incomplete frame. */
  get bufferedBytes(): number {
    return this.#bufferedBytes;
  }

  /**
   * Consumes a chunk, and emits every frame that it completes.
   *
   * @param isBorrowed - whether the chunk's memory is reused after this call, in which case frames are copied
   */
  push(chunk: Uint8Array, isBorrowed = false): void {
    if (this.#stopped) return;
    let offset = this.#bufferedBytes > 0 ? this.#continuePartial(chunk) : 0;
    while (!this.#stopped && chunk.length - offset >= LENGTH_BYTES) {
      const length = readLength(chunk, offset);
      if (!this.#accept(length)) return;
      const end = offset + LENGTH_BYTES + length;
      if (end > chunk.length) break;
      if (isBorrowed) return this.push(copyBytes(chunk.subarray(offset)));
      this.#emit(chunk, offset + LENGTH_BYTES, end);
      offset = end;
    }
    const left = chunk.length - offset;
    if (this.#stopped || left === 0) return;
    this.#append(
      chunk,
      offset,
      chunk.length,
      left < LENGTH_BYTES ? LENGTH_BYTES : LENGTH_BYTES + readLength(chunk, offset),
    );
  }

  /** Continues the incomplete frame, and returns how many bytes of the chunk were consumed. */
  #continuePartial(chunk: Uint8Array): number {
    let offset = 0;
    if (this.#bufferedBytes < LENGTH_BYTES) {
      offset = Math.min(LENGTH_BYTES - this.#bufferedBytes, chunk.length);
      this.#append(chunk, 0, offset, LENGTH_BYTES);
      if (this.#bufferedBytes < LENGTH_BYTES) return offset;
    }
    const length = readLength(this.#partial, 0);
    if (!this.#accept(length)) return chunk.length;
    const end = Math.min(offset + LENGTH_BYTES + length - this.#bufferedBytes, chunk.length);
    this.#append(chunk, offset, end, LENGTH_BYTES + length);
    if (this.#bufferedBytes === LENGTH_BYTES + length) {
      const frame = this.#partial;
      this.#partial = EMPTY;
      this.#bufferedBytes = 0;
      this.#emit(frame, LENGTH_BYTES, LENGTH_BYTES + length);
    }
    return end;
  }

  /**
   * Copies part of a chunk into the buffer of the incomplete frame.
   *
   * @param totalBytes - the frame's full length, as far as it is known
   */
  #append(chunk: Uint8Array, start: number, end: number, totalBytes: number): void {
    const need = this.#bufferedBytes + end - start;
    if (need > this.#partial.length) {
      const grown = new Uint8Array(Math.min(totalBytes, Math.max(need, 2 * this.#bufferedBytes, INITIAL_BUFFER_BYTES)));
      grown.set(this.#partial.subarray(0, this.#bufferedBytes));
      this.#partial = grown;
    }
    this.#partial.set(chunk.subarray(start, end), this.#bufferedBytes);
    this.#bufferedBytes = need;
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
  #emit(bytes: Uint8Array, start: number, end: number): void {
    if (!this.#sink.frame(new Uint8Array(bytes.buffer, bytes.byteOffset + start, end - start))) this.#stopped = true;
  }
}

const EMPTY = new Uint8Array(0);

/** Reads 32 bits, big-endian. */
export function readLength(bytes: Uint8Array, offset: number): number {
  return bytes[offset]! * 0x100_0000 + ((bytes[offset + 1]! << 16) | (bytes[offset + 2]! << 8) | bytes[offset + 3]!);
}

/** Writes 32 bits, big-endian, and returns the next offset. */
export function writeLength(bytes: Uint8Array, offset: number, value: number): number {
  bytes[offset++] = value >>> 24;
  bytes[offset++] = value >>> 16;
  bytes[offset++] = value >>> 8;
  bytes[offset++] = value;
  return offset;
}
