import { QuorateError } from './errors.js';

const NO_BYTES = new Uint8Array(0);

/**
 * Collects chunks of bytes in one buffer, which doubles when it is full. A peer can send one byte at a time, and an
 * object for each chunk would take a hundred times as much memory.
 */
export class Gathered {
  length = 0;
  #bytes = NO_BYTES;

  add(piece: Uint8Array): void {
    const length = this.length + piece.length;
    if (length > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(length, 2 * this.#bytes.length));
      grown.set(this.#bytes.subarray(0, this.length));
      this.#bytes = grown;
    }
    this.#bytes.set(piece, this.length);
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
export async function* piecesOf(body: ReadableStream<Uint8Array> | null): AsyncGenerator<Uint8Array, void> {
  if (body === null) return;
  const reader = body.getReader();
  try {
    for (let piece = await reader.read(); !piece.done; piece = await reader.read()) yield piece.value;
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
  const gathered = new Gathered();
  for await (const piece of piecesOf(body)) {
    if (gathered.length + piece.length > maxBytes)
      throw new QuorateError('too-large', `the body has more than ${maxBytes} bytes; ${remedy}`);
    gathered.add(piece);
  }
  return gathered.take();
}
