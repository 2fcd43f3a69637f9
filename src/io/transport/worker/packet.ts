import { MalformedError } from '../../../base/core/errors.js';
import { readLength, writeLength } from '../stream/frame.js';

/** The first byte of a packet. Each `postMessage` call carries one packet. */
export const PacketKind = {
  /** A hello in MessagePack follows. */
  hello: 0,
  /** An acknowledgement count follows, then messages. */
  messages: 1,
  /** The sender is closing the port. */
  bye: 2,
  /** The sender refuses the connection. The reason follows in ASCII. */
  refused: 3,
} as const;

/** The kind byte, and a 32-bit count of the message packets received since the last acknowledgement. */
const HEAD_BYTES = 5;

/** A message's header: one byte for the length of the channel name, and four for the length of the body. */
const LENGTHS_BYTES = 5;

const FIRST_BYTES = 4096;

/** A larger buffer is released after sending, so that one burst does not hold memory permanently. */
const KEPT_BYTES = 1 << 20;

/** The bytes that a message takes in a packet. */
export function packedBytes(channel: string, body: Uint8Array): number {
  return LENGTHS_BYTES + channel.length + body.length;
}

/** Builds a packet of any kind except `messages`. */
export function packetOf(kind: number, content: Uint8Array = new Uint8Array(0)): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(1 + content.length);
  bytes[0] = kind;
  bytes.set(content, 1);
  return bytes;
}

/** Collects outgoing messages in a growable, reusable buffer. */
export class PacketWriter {
  #bytes = new Uint8Array(FIRST_BYTES);
  #used = HEAD_BYTES;

  /** The total size of the buffered messages. */
  get waiting(): number {
    return this.#used - HEAD_BYTES;
  }

  /** Appends a message: the body is copied. @param channel - ASCII */
  append(channel: string, body: Uint8Array): void {
    let at = this.#reserve(packedBytes(channel, body));
    const bytes = this.#bytes;
    bytes[at++] = channel.length;
    at = writeLength(bytes, at, body.length);
    for (let i = 0; i < channel.length; i++) bytes[at++] = channel.charCodeAt(i);
    bytes.set(body, at);
  }

  /** Moves all buffered messages into a new packet. */
  take(taken: number): Uint8Array<ArrayBuffer> {
    const packet = this.#bytes.slice(0, this.#used);
    this.#used = HEAD_BYTES;
    if (this.#bytes.length > KEPT_BYTES) this.#bytes = new Uint8Array(FIRST_BYTES);
    return fillHead(packet, taken);
  }

  #reserve(length: number): number {
    const at = this.#used;
    this.#used += length;
    if (this.#used > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(this.#used, this.#bytes.length * 2));
      grown.set(this.#bytes.subarray(0, at));
      this.#bytes = grown;
    }
    return at;
  }
}

/** A packet that carries only an acknowledgement count. */
export function acknowledgement(taken: number): Uint8Array<ArrayBuffer> {
  return fillHead(new Uint8Array(HEAD_BYTES), taken);
}

/** Lazily parses a packet of kind `messages`. */
export class PacketReader {
  /** How many packets the peer acknowledges with this packet. */
  readonly taken: number;
  readonly #bytes: Uint8Array;
  readonly #maxMessageBytes: number;
  #at = HEAD_BYTES;

  /** @throws MalformedError */
  constructor(bytes: Uint8Array, maxMessageBytes: number) {
    if (bytes.length < HEAD_BYTES) throw new MalformedError('a packet ends within its header');
    this.taken = readLength(bytes, 1);
    this.#bytes = bytes;
    this.#maxMessageBytes = maxMessageBytes;
  }

  /** Whether there are more messages. */
  get more(): boolean {
    return this.#at < this.#bytes.length;
  }

  /**
   * The next message: the name of its channel, which is not checked, and its body, a view of the packet.
   *
   * @throws MalformedError
   */
  next(): { readonly channel: string; readonly body: Uint8Array } {
    const bytes = this.#bytes;
    const nameAt = this.#at + LENGTHS_BYTES;
    if (nameAt > bytes.length) throw new MalformedError('a packet ends within a message');
    const bodyAt = nameAt + bytes[this.#at]!;
    const length = readLength(bytes, this.#at + 1);
    if (length > this.#maxMessageBytes) {
      throw new MalformedError(`a message has ${length} bytes; the limit is ${this.#maxMessageBytes}`);
    }
    this.#at = bodyAt + length;
    if (this.#at > bytes.length) throw new MalformedError('a packet ends within a message');
    const channel = String.fromCharCode(...bytes.subarray(nameAt, bodyAt));
    return { channel, body: bytes.subarray(bodyAt, this.#at) };
  }
}

function fillHead(packet: Uint8Array<ArrayBuffer>, taken: number): Uint8Array<ArrayBuffer> {
  packet[0] = PacketKind.messages;
  writeLength(packet, 1, taken);
  return packet;
}
