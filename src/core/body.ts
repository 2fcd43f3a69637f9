/** Helpers for reading the body of an HTTP request or response. */
import { QuorateError } from './errors.ts';

const NO_BYTES = new Uint8Array(0);

/**
 * Collects chunks of bytes in one buffer, which doubles when it is full. A peer can send one byte at a time, and an
 * object for each chunk would take a hundred times as much memory.
 */
export class ByteCollector {
  length = 0;
  #bytes = NO_BYTES;

  add(chunk: Uint8Array): void {
    const length = this.length + chunk.length;
    if (length > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(length, 2 * this.#bytes.length));
      grown.set(this.#bytes.subarray(0, this.length));
      this.#bytes = grown;
    }
    this.#bytes.set(chunk, this.length);
    this.length = length;
  }

  /** Returns all bytes collected so far. Later chunks go into a new buffer. */
  take(): Uint8Array {
    const bytes = this.#bytes.subarray(0, this.length);
    this.#bytes = NO_BYTES;
    this.length = 0;
    return bytes;
  }
}

/** Yields the chunks of a body as they arrive. Cancels the body if the caller stops early. */
export async function* readChunks(body: ReadableStream<Uint8Array> | null): AsyncGenerator<Uint8Array, void> {
  if (body === null) return;
  const reader = body.getReader();
  try {
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) yield chunk.value;
  } finally {
    reader.cancel().catch(() => {}); // rejects only with an error that `read` has already thrown
  }
}

/**
 * Reads a whole body.
 *
 * @param remedy - advice for the error message, if the body is too large
 * @throws QuorateError with code `too-large` as soon as there are more than `maxBytes`
 */
export async function readBody(
  body: ReadableStream<Uint8Array> | null,
  maxBytes: number,
  remedy: string,
): Promise<Uint8Array> {
  const buffer = new ByteCollector();
  for await (const chunk of readChunks(body)) {
    if (buffer.length + chunk.length > maxBytes)
      throw new QuorateError('too-large', `the body has more than ${maxBytes} bytes; ${remedy}`);
    buffer.add(chunk);
  }
  return buffer.take();
}
