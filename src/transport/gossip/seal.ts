import { createHmac, randomBytes } from 'node:crypto';
import { COUNTER_BYTES, decrypt, encrypt, TAG_BYTES } from '../aes-gcm.ts';
import { KEY_ID_BYTES, type Key, type GossipKeyring } from './keyring.ts';

const SALT_BYTES = 12;
const HEADER_BYTES = KEY_ID_BYTES + SALT_BYTES + COUNTER_BYTES;

/** The size overhead of encryption, in bytes. */
export const SEAL_BYTES = HEADER_BYTES + TAG_BYTES;

/** A sender's encryption state: its unique derived key and its nonce counter. */
interface SenderState {
  readonly primaryKey: Key;
  readonly salt: Buffer;
  readonly key: Buffer;
  counter: number;
}

/**
 * Encrypts and authenticates bytes with AES-256-GCM, using the keys of a `Keyring`.
 *
 * | bytes | content |
 * |---|---|
 * | 4 | key id |
 * | 12 | salt, chosen at random by each sender |
 * | 6 | message counter |
 * | ... | ciphertext |
 * | 16 | tag |
 *
 * Each sender derives its own key from the salt, and uses its counter as the nonce. So nonces never repeat under a key,
 * however many members send. Random nonces would require a new key after 2^32 messages across the whole group.
 */
export class Sealer {
  readonly #keyring: GossipKeyring;
  #sender: SenderState | null = null;

  constructor(keyring: GossipKeyring) {
    this.#keyring = keyring;
  }

  /** Encrypts `bytes`. `prefix` precedes them in the clear, but is authenticated too. */
  seal(prefix: Uint8Array, bytes: Uint8Array): Buffer {
    const sender = this.#prepare();
    const sealed = Buffer.allocUnsafe(prefix.length + SEAL_BYTES + bytes.length);
    sealed.set(prefix);
    let at = prefix.length;
    at += sealed.write(sender.primaryKey.id, at, 'hex');
    at += sender.salt.copy(sealed, at);
    at = sealed.writeUIntBE(sender.counter, at, COUNTER_BYTES);
    encrypt(sender.key, sender.counter++, bytes, sealed.subarray(at), sealed.subarray(0, at));
    return sealed;
  }

  /**
   * Decrypts into a new buffer. Returns `null` if the key is unknown or authentication fails.
   *
   * @param prefixBytes - the length of the cleartext prefix
   */
  open(sealed: Buffer, prefixBytes: number): Buffer | null {
    const start = prefixBytes + HEADER_BYTES;
    if (sealed.length < start + TAG_BYTES) return null;
    const saltAt = prefixBytes + KEY_ID_BYTES;
    const key = this.#keyring.find(sealed.toString('hex', prefixBytes, saltAt));
    if (key === undefined) return null;
    const derived = derive(key, sealed.subarray(saltAt, saltAt + SALT_BYTES));
    const counter = sealed.readUIntBE(start - COUNTER_BYTES, COUNTER_BYTES);
    return decrypt(derived, counter, sealed.subarray(start), sealed.subarray(0, start));
  }

  #prepare(): SenderState {
    const primaryKey = this.#keyring.primary;
    if (this.#sender?.primaryKey !== primaryKey) {
      const salt = randomBytes(SALT_BYTES);
      this.#sender = { primaryKey, salt, key: derive(primaryKey, salt), counter: 0 };
    }
    return this.#sender;
  }
}

function derive(key: Key, salt: Uint8Array): Buffer {
  return createHmac('sha256', key.material).update(salt).digest();
}
