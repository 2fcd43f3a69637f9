import { ByteCollector } from '../../core/body.ts';
import { MalformedError, QuorateError } from '../../core/errors.ts';

/** A message in a gRPC or Connect stream. On the wire it is one flags byte, a four-byte length, and the payload. */
export interface Envelope {
  readonly flags: number;
  readonly bytes: Uint8Array;
}

/** The flag of a message that is compressed. */
export const COMPRESSED = 1;

/** The size of the prefix: flags and length. */
const PREFIX_BYTES = 5;

/** Prefixes a message with its flags and length. @param allocate - allocates the buffer, which need not be zeroed */
export function envelope(
  flags: number,
  bytes: Uint8Array,
  allocate = (length: number): Uint8Array => new Uint8Array(length),
): Uint8Array {
  const { length } = bytes;
  const frame = allocate(PREFIX_BYTES + length);
  frame.set([flags, length >>> 24, length >>> 16, length >>> 8, length]);
  frame.set(bytes, PREFIX_BYTES);
  return frame;
}

/** Creates the error for a message over the size limit. @param remedy - advice that names the option to raise */
export function tooLarge(maxBytes: number, remedy: string): QuorateError {
  return new QuorateError('too-large', `a message has more than ${maxBytes} bytes; ${remedy}`);
}

/** Splits a byte stream into messages, regardless of chunk boundaries. */
export interface Framing {
  /** How many bytes of an incomplete message have arrived. */
  readonly bufferedBytes: number;
  /**
   * Consumes a chunk, and calls `onMessage` for each completed message. Messages may share memory with the chunk.
   *
   * @throws QuorateError with code `too-large` as soon as a message is known to exceed the limit
   */
  push(chunk: Uint8Array, onMessage: (envelope: Envelope) => void): void;
  /** Signals the end of the stream. @throws MalformedError if a message is incomplete */
  end(onMessage: (envelope: Envelope) => void): void;
}

/** Parses the length-prefixed messages of gRPC and Connect. */
export class EnvelopeReader implements Framing {
  readonly #maxBytes: number;
  readonly #remedy: string;
  readonly #buffer = new ByteCollector();
  /** The flags of the current message; -1 while waiting for a prefix. */
  #flags = -1;
  #expectedBytes = PREFIX_BYTES;

  /** @param remedy - the advice to include in the `too-large` error */
  constructor(maxBytes: number, remedy: string) {
    this.#maxBytes = maxBytes;
    this.#remedy = remedy;
  }

  get bufferedBytes(): number {
    return this.#buffer.length;
  }

  push(chunk: Uint8Array, onMessage: (envelope: Envelope) => void): void {
    for (let offset = 0; ;) {
      const missing = this.#expectedBytes - this.#buffer.length;
      const part = chunk.subarray(offset, (offset += missing));
      // Buffer only partial data. A prefix or message that lies wholly in this chunk is used without a copy.
      if (part.length < this.#expectedBytes) this.#buffer.add(part);
      if (part.length < missing) return;
      const bytes = part.length === this.#expectedBytes ? part : this.#buffer.take();
      if (this.#flags === -1) this.#readPrefix(bytes);
      else {
        onMessage({ flags: this.#flags, bytes });
        [this.#flags, this.#expectedBytes] = [-1, PREFIX_BYTES];
      }
    }
  }

  end(): void {
    if (this.#flags !== -1 || this.#buffer.length > 0)
      throw new MalformedError('the stream ended in the middle of a message');
  }

  #readPrefix(prefix: Uint8Array): void {
    const length = prefix[1]! * 2 ** 24 + ((prefix[2]! << 16) | (prefix[3]! << 8) | prefix[4]!);
    if (length > this.#maxBytes) throw tooLarge(this.#maxBytes, this.#remedy);
    [this.#flags, this.#expectedBytes] = [prefix[0]!, length];
  }
}
