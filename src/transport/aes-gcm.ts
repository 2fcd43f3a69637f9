/** AES-256-GCM with a counter as the nonce. Each key has one sender, which never repeats a counter. */
import { createCipheriv, createDecipheriv, type CipherKey } from 'node:crypto';

/** The length of the authentication tag, which follows the ciphertext. */
export const TAG_BYTES = 16;

/** The length of a counter. The nonce is the counter, left-padded with zeros. */
export const COUNTER_BYTES = 6;

const ALGORITHM = 'aes-256-gcm';
const nonce = /* @__PURE__ */ Buffer.alloc(12);

/**
 * Writes the ciphertext of `bytes` and its tag to the start of `target`.
 *
 * @param header - cleartext that the tag also covers
 */
export function encrypt(key: CipherKey, counter: number, bytes: Uint8Array, target: Buffer, header?: Uint8Array): void {
  const cipher = createCipheriv(ALGORITHM, key, nonceOf(counter));
  if (header !== undefined) cipher.setAAD(header);
  target.set(cipher.update(bytes));
  cipher.final();
  target.set(cipher.getAuthTag(), bytes.length);
}

/** Decrypts a ciphertext and its tag into a new buffer. Returns `null` if authentication fails. */
export function decrypt(key: CipherKey, counter: number, sealed: Uint8Array, header?: Uint8Array): Buffer | null {
  const end = sealed.length - TAG_BYTES;
  if (end < 0) return null;
  const decipher = createDecipheriv(ALGORITHM, key, nonceOf(counter));
  if (header !== undefined) decipher.setAAD(header);
  decipher.setAuthTag(sealed.subarray(end));
  const bytes = decipher.update(sealed.subarray(0, end));
  try {
    decipher.final();
    return bytes;
  } catch {
    return null;
  }
}

function nonceOf(counter: number): Buffer {
  nonce.writeUIntBE(counter, nonce.length - COUNTER_BYTES, COUNTER_BYTES);
  return nonce;
}
