import { createCipheriv, createDecipheriv, createHmac, randomBytes } from 'node:crypto';
import { KEY_ID_BYTES, type Key, type Keys } from './keyring.js';

const SALT_BYTES = 12;
const COUNTER_BYTES = 6;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const HEADER_BYTES = KEY_ID_BYTES + SALT_BYTES + COUNTER_BYTES;

/** How much longer bytes are when they are sealed. */
export const SEAL_BYTES = HEADER_BYTES + TAG_BYTES;

const ALGORITHM = 'aes-256-gcm';

/** What one sender encrypts with: a key that no other sender has, and numbers that it uses once. */
interface Sending {
  readonly by: Key;
  readonly salt: Buffer;
  readonly key: Buffer;
  counter: number;
}

/**
 * Encrypts and authenticates bytes with AES-256-GCM by the keys of a `Keyring`.
 *
 * | bytes | what |
 * |---|---|
 * | 4 | id of the key |
 * | 12 | salt: drawn by each sender at its start |
 * | 6 | number of the message |
 * | ... | encrypted bytes |
 * | 16 | tag |
 *
 * Each sender derives a key of its own from the salt, and its number is the nonce. So no nonce comes twice, however many members
 * send: random nonces would need a new key after 2^32 messages of the whole group.
 */
export class Sealer {
  readonly #keyring: Keys;
  #sending: Sending | null = null;

  constructor(keyring: Keys) {
    this.#keyring = keyring;
  }

  /** The bytes, sealed. `prefix` travels before them in the clear, and cannot be changed on the way either. */
  seal(prefix: Uint8Array, bytes: Uint8Array): Buffer {
    const sending = this.#prepare();
    const sealed = Buffer.allocUnsafe(prefix.length + SEAL_BYTES + bytes.length);
    sealed.set(prefix);
    let at = prefix.length;
    at += sealed.write(sending.by.id, at, 'hex');
    at += sending.salt.copy(sealed, at);
    at = sealed.writeUIntBE(sending.counter++, at, COUNTER_BYTES);
    const cipher = createCipheriv(ALGORITHM, sending.key, nonceAt(sealed, at - COUNTER_BYTES));
    cipher.setAAD(sealed.subarray(0, at));
    sealed.set(cipher.update(bytes), at);
    cipher.final();
    sealed.set(cipher.getAuthTag(), at + bytes.length);
    return sealed;
  }

  /**
   * The bytes that were sealed, in memory of their own; `null` when that was not done with a key that this node has, or when one bit
   * is another one since.
   *
   * @param prefixBytes - how many bytes come before them in the clear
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

  #prepare(): Sending {
    const by = this.#keyring.primary;
    if (this.#sending?.by !== by) {
      const salt = randomBytes(SALT_BYTES);
      this.#sending = { by, salt, key: derive(by, salt), counter: 0 };
    }
    return this.#sending;
  }
}

function derive(key: Key, salt: Uint8Array): Buffer {
  return createHmac('sha256', key.material).update(salt).digest();
}

/** The number of a message, behind zeros. */
function nonceAt(sealed: Buffer, counterAt: number): Buffer {
  const nonce = Buffer.alloc(NONCE_BYTES);
  sealed.copy(nonce, NONCE_BYTES - COUNTER_BYTES, counterAt, counterAt + COUNTER_BYTES);
  return nonce;
}
