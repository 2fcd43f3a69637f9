import type { GossipKeyring } from './keyring.ts';
import { Sealer } from './seal.ts';

/**
 * The gossip transport's protocol version, which is the first byte of each datagram and frame. It starts at 2 because
 * the packets of `quorate/transport/udp` begin with 1.
 */
const VERSION = 2;

/** The size of the prefix: a version byte, and a flag byte that is 1 for an encrypted packet. */
const PREFIX_BYTES = 2;

const PLAIN_PREFIX = Uint8Array.of(VERSION, 0);
const ENCRYPTED_PREFIX = Uint8Array.of(VERSION, 1);

/** Wraps packets for sending, and encrypts them if there are keys. */
export class Envelope {
  readonly #sealer: Sealer | null;

  constructor(keyring: GossipKeyring | null) {
    this.#sealer = keyring === null ? null : new Sealer(keyring);
  }

  wrap(packet: Buffer): Buffer {
    return this.#sealer === null ? Buffer.concat([PLAIN_PREFIX, packet]) : this.#sealer.seal(ENCRYPTED_PREFIX, packet);
  }

  /** Returns the packet, or the reason for refusing it. */
  unwrap(bytes: Buffer): Buffer | 'version' | 'malformed' | 'unauthenticated' {
    if (bytes.length < PREFIX_BYTES) return 'malformed';
    if (bytes[0] !== VERSION) return 'version';
    if (bytes[1]! > 1) return 'malformed';
    const isEncrypted = bytes[1] === 1;
    if (isEncrypted !== (this.#sealer !== null)) return 'unauthenticated';
    if (this.#sealer === null) return bytes.subarray(PREFIX_BYTES);
    return this.#sealer.open(bytes, PREFIX_BYTES) ?? 'unauthenticated';
  }
}
