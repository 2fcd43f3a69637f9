import { joinBytes } from '../../core/bytes.ts';
import { MAX_COUNT_BYTES, readCount, writeCount, type Cursor } from '../../core/counts.ts';
import { MalformedError } from '../../core/errors.ts';
import { prepend } from '../log/snapshot-header.ts';

/**
 * Reads counts (variable-length, non-negative integers) and byte strings from chunks with arbitrary boundaries. Buffers
 * at most one chunk plus the value being read.
 */
export class SnapshotReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  #bytes: Uint8Array = new Uint8Array(0);
  readonly #cursor: Cursor = { at: 0 };

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  /** Reads a count. @throws MalformedError if the count is missing or above `max` */
  async count(label: string, max = Number.MAX_SAFE_INTEGER): Promise<number> {
    await this.#fill(MAX_COUNT_BYTES);
    const count = readCount(this.#bytes, this.#cursor);
    if (count < 0 || count > max) throw malformedError(`${label} is ${count < 0 ? 'missing' : count}`);
    return count;
  }

  /** Reads a copy of the next `length` bytes. Allocates only as data arrives, because `length` is untrusted. */
  async bytes(label: string, length: number): Promise<Uint8Array> {
    await this.#fill(length);
    const { at } = this.#cursor;
    const bytes = this.#bytes.slice(at, at + length);
    if (bytes.length < length) throw malformedError(`${label} is cut off`);
    this.#cursor.at = at + length;
    return bytes;
  }

  /** Yields all remaining bytes. */
  rest(): AsyncGenerator<Uint8Array> {
    return prepend(this.#bytes.subarray(this.#cursor.at), this.#chunks);
  }

  /** Buffers `length` bytes, or all that remain. */
  async #fill(length: number): Promise<void> {
    let missing = this.#cursor.at + length - this.#bytes.length;
    if (missing <= 0) return;
    const chunks = [this.#bytes.subarray(this.#cursor.at)];
    while (missing > 0) {
      const next = await this.#chunks.next();
      if (next.done === true) break;
      chunks.push(next.value);
      missing -= next.value.length;
    }
    this.#bytes = joinBytes(chunks);
    this.#cursor.at = 0;
  }
}

/** Encodes a count for {@link SnapshotReader.count}. */
export function encodeCount(count: number): Uint8Array {
  const bytes = new Uint8Array(MAX_COUNT_BYTES);
  return bytes.subarray(0, writeCount(bytes, 0, count));
}

/** The error for an invalid snapshot. */
export function malformedError(reason: string): MalformedError {
  return new MalformedError(`the snapshot was not written by a state machine with sessions: ${reason}`);
}
