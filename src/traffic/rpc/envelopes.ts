import { Gathered } from '../../base/core/body.js';
import { MalformedError, QuorateError } from '../../base/core/errors.js';

/** A message in a stream of gRPC or Connect. On the wire it is a byte of flags, four bytes of length, and the bytes. */
export interface Envelope {
  readonly flags: number;
  readonly bytes: Uint8Array;
}

/** The flag of a message that is compressed. */
export const COMPRESSED = 1;

/** The bytes before each message. */
const PREFIX_BYTES = 5;

/** A message as it is sent. @param allocate - gives memory, which need not be cleared */
export function envelope(
  flags: number,
  bytes: Uint8Array,
  allocate = (length: number): Uint8Array => new Uint8Array(length),
): Uint8Array {
  const { length } = bytes;
  const whole = allocate(PREFIX_BYTES + length);
  whole.set([flags, length >>> 24, length >>> 16, length >>> 8, length]);
  whole.set(bytes, PREFIX_BYTES);
  return whole;
}

/** The error for a message past the limit. @param remedy - names the option */
export function tooLarge(maxBytes: number, remedy: string): QuorateError {
  return new QuorateError('too-large', `a message has more than ${maxBytes} bytes; ${remedy}`);
}

/** Finds the messages in bytes that arrive in pieces of any size. */
export interface Framing {
  /** How many bytes of an incomplete message have arrived. */
  readonly heldBytes: number;
  /**
   * Takes the next piece, and gives `found` each message that is whole now. Messages may share their memory with the piece.
   *
   * @throws QuorateError with code `too-large` as soon as that is known
   */
  push(piece: Uint8Array, found: (envelope: Envelope) => void): void;
  /** No more comes. @throws MalformedError when a message is incomplete */
  end(found: (envelope: Envelope) => void): void;
}

/** Finds the envelopes of gRPC and Connect. */
export class EnvelopeReader implements Framing {
  readonly #maxBytes: number;
  readonly #remedy: string;
  readonly #gathered = new Gathered();
  /** Of the message whose prefix was read; -1 while a prefix is awaited. */
  #flags = -1;
  #awaited = PREFIX_BYTES;

  /** @param remedy - what to do about a larger message, for the error */
  constructor(maxBytes: number, remedy: string) {
    this.#maxBytes = maxBytes;
    this.#remedy = remedy;
  }

  get heldBytes(): number {
    return this.#gathered.length;
  }

  push(piece: Uint8Array, found: (envelope: Envelope) => void): void {
    for (let at = 0; ;) {
      const missing = this.#awaited - this.#gathered.length;
      const part = piece.subarray(at, (at += missing));
      if (part.length < this.#awaited) this.#gathered.add(part);
      if (part.length < missing) return;
      const bytes = part.length === this.#awaited ? part : this.#gathered.take();
      if (this.#flags === -1) this.#readPrefix(bytes);
      else {
        found({ flags: this.#flags, bytes });
        [this.#flags, this.#awaited] = [-1, PREFIX_BYTES];
      }
    }
  }

  end(): void {
    if (this.#flags !== -1 || this.#gathered.length > 0)
      throw new MalformedError('the stream ended in the middle of a message');
  }

  #readPrefix(prefix: Uint8Array): void {
    const length = prefix[1]! * 2 ** 24 + ((prefix[2]! << 16) | (prefix[3]! << 8) | prefix[4]!);
    if (length > this.#maxBytes) throw tooLarge(this.#maxBytes, this.#remedy);
    [this.#flags, this.#awaited] = [prefix[0]!, length];
  }
}
