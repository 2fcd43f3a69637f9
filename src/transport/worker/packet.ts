/** The packet format of the transport over message ports. */
import { MalformedError } from '../../core/errors.ts';
import { readLength, writeLength } from '../stream/frame.ts';

/** The first byte of a packet. Each `postMessage` call carries one packet. */
export const PacketKind = {
  /** The handshake, which identifies the sender, follows in MessagePack. */
  hello: 0,
  /** An acknowledgement count follows, then messages. */
  messages: 1,
  /** The sender is closing the port. */
  bye: 2,
  /** The sender refuses the connection. The reason follows in ASCII. */
  refused: 3,
} as const;

/** The kind byte, and a 32-bit count of the message packets received since the last acknowledgement. */
const HEADER_BYTES = 5;

/** A message's header: one byte for the length of the channel name, and four for the length of the body. */
const LENGTHS_BYTES = 5;

const INITIAL_BYTES = 4096;

/** A larger buffer is released after sending, so that one burst does not hold memory permanently. */
const MAX_RETAINED_BYTES = 1 << 20;

/** The bytes that a message takes in a packet. */
export function packedBytes(channel: string, body: Uint8Array): number {
  return LENGTHS_BYTES + channel.length + body.length;
}

/** Builds a packet of any kind except `messages`. */
export function createPacket(kind: number, content: Uint8Array = new Uint8Array(0)): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(1 + content.length);
  bytes[0] = kind;
  bytes.set(content, 1);
  return bytes;
}

/** Collects outgoing messages in a growable, reusable buffer. */
export class PacketWriter {
  #bytes = new Uint8Array(INITIAL_BYTES);
  #used = HEADER_BYTES;

  /** The total size of the buffered messages. */
  get bufferedBytes(): number {
    return this.#used - HEADER_BYTES;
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
  take(ackCount: number): Uint8Array<ArrayBuffer> {
    const packet = this.#bytes.slice(0, this.#used);
    this.#used = HEADER_BYTES;
    if (this.#bytes.length > MAX_RETAINED_BYTES) this.#bytes = new Uint8Array(INITIAL_BYTES);
    return writeHeader(packet, ackCount);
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
export function acknowledgement(ackCount: number): Uint8Array<ArrayBuffer> {
  return writeHeader(new Uint8Array(HEADER_BYTES), ackCount);
}

/** Lazily parses a packet of kind `messages`. */
export class PacketReader {
  /** How many packets the peer acknowledges with this packet. */
  readonly ackCount: number;
  readonly #bytes: Uint8Array;
  readonly #maxMessageBytes: number;
  #offset = HEADER_BYTES;

  /** @throws MalformedError */
  constructor(bytes: Uint8Array, maxMessageBytes: number) {
    if (bytes.length < HEADER_BYTES) throw new MalformedError('a packet ends within its header');
    this.ackCount = readLength(bytes, 1);
    this.#bytes = bytes;
    this.#maxMessageBytes = maxMessageBytes;
  }

  /** Whether there are more messages. */
  get hasMore(): boolean {
    return this.#offset < this.#bytes.length;
  }

  /**
   * The next message: the name of its channel, which is not checked, and its body, a view of the packet.
   *
   * @throws MalformedError
   */
  next(): { readonly channel: string; readonly body: Uint8Array } {
    const bytes = this.#bytes;
    const nameAt = this.#offset + LENGTHS_BYTES;
    if (nameAt > bytes.length) throw new MalformedError('a packet ends within a message');
    const bodyAt = nameAt + bytes[this.#offset]!;
    const length = readLength(bytes, this.#offset + 1);
    if (length > this.#maxMessageBytes) {
      throw new MalformedError(`a message has ${length} bytes; the limit is ${this.#maxMessageBytes}`);
    }
    this.#offset = bodyAt + length;
    if (this.#offset > bytes.length) throw new MalformedError('a packet ends within a message');
    const channel = String.fromCharCode(...bytes.subarray(nameAt, bodyAt));
    return { channel, body: bytes.subarray(bodyAt, this.#offset) };
  }
}

function writeHeader(packet: Uint8Array<ArrayBuffer>, ackCount: number): Uint8Array<ArrayBuffer> {
  packet[0] = PacketKind.messages;
  writeLength(packet, 1, ackCount);
  return packet;
}
