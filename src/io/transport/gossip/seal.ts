import { createCipheriv, createDecipheriv, createHmac, randomBytes } from 'node:crypto';
import { KEY_ID_BYTES, type Key, type GossipKeyring } from './keyring.ts';

const SALT_BYTES = 12;
const COUNTER_BYTES = 6;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const HEADER_BYTES = KEY_ID_BYTES + SALT_BYTES + COUNTER_BYTES;

/** The size overhead of encryption, in bytes. */
export const SEAL_BYTES = HEADER_BYTES + TAG_BYTES;

const ALGORITHM = 'aes-256-gcm';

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
    at = sealed.writeUIntBE(sender.counter++, at, COUNTER_BYTES);
    const cipher = createCipheriv(ALGORITHM, sender.key, nonceAt(sealed, at - COUNTER_BYTES));
    cipher.setAAD(sealed.subarray(0, at));
    sealed.set(cipher.update(bytes), at);
    cipher.final();
    sealed.set(cipher.getAuthTag(), at + bytes.length);
    return sealed;
  }

  /**
   * Decrypts into a new buffer. Returns `null` if the key is unknown or authentication fails.
   *
   * @param prefixBytes - the length of the cleartext prefix
   */
  open(sealed: Buffer, prefixBytes: number): Buffer | null {
    const start = prefixBytes + HEADER_BYTES;
    const end = sealed.length - TAG_BYTES;
    if (end < start) return null;
    const saltAt = prefixBytes + KEY_ID_BYTES;
    const key = this.#keyring.find(sealed.toString('hex', prefixBytes, saltAt));
    if (key === undefined) return null;
    const derived = derive(key, sealed.subarray(saltAt, saltAt + SALT_BYTES));
    const decipher = createDecipheriv(ALGORITHM, derived, nonceAt(sealed, start - COUNTER_BYTES), {
      authTagLength: TAG_BYTES,
    });
    decipher.setAAD(sealed.subarray(0, start));
    decipher.setAuthTag(sealed.subarray(end));
    const bytes = decipher.update(sealed.subarray(start, end));
    try {
      decipher.final();
      return bytes;
    } catch {
      return null;
    }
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

/** Builds the nonce: the message counter, left-padded with zeros. */
function nonceAt(sealed: Buffer, counterAt: number): Buffer {
  const nonce = Buffer.alloc(NONCE_BYTES);
  sealed.copy(nonce, NONCE_BYTES - COUNTER_BYTES, counterAt, counterAt + COUNTER_BYTES);
  return nonce;
}
