import { QuorateError } from '../../core/index.js';

const NO_BYTES = new Uint8Array(0);

/**
 * Gathers what comes in pieces in memory of its own, which doubles as it fills: a peer can send a byte at a time, and objects for them would
 * take a hundred times as much.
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

  /** All of it. What comes later is gathered in other memory. */
  take(): Uint8Array {
    const bytes = this.#bytes.subarray(0, this.length);
    this.#bytes = NO_BYTES;
    this.length = 0;
    return bytes;
  }
}

/** All bytes of a body. @throws QuorateError with code `too-large` as soon as there are more than allowed */
export async function readBody(body: ReadableStream<Uint8Array> | null, maxBytes: number): Promise<Uint8Array> {
  if (body === null) return NO_BYTES;
  const gathered = new Gathered();
  const reader = body.getReader();
  try {
    for (;;) {
      const { done, value } = await reader.read();
      if (done) return gathered.take();
      if (gathered.length + value.length > maxBytes)
        throw new QuorateError(
          'too-large',
          `the body has more than ${maxBytes} bytes; send less, or raise maxBodyBytes of httpHandler`,
        );
      gathered.add(value);
    }
  } catch (error) {
    void reader.cancel().catch(() => {});
    throw error;
  }
}
