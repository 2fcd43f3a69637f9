/** Helpers for the format of encrypted journal data, which begins with the marker `SEALED`, a key id and a salt. */
import { QuorateError } from '../../core/errors.ts';
import { isSealed, SEALED } from '../../core/sealed.ts';
import { KEY_ID_BYTES, SALT_BYTES, type Keyring } from './keyring.ts';

/** The size of an AES-GCM nonce. */
export const NONCE_BYTES = 12;
/** The size of an AES-GCM authentication tag. */
export const TAG_BYTES = 16;

/**
 * Whether data is encrypted. Returns false only if plaintext is accepted. Data that looks encrypted counts as encrypted
 * even if its key is unknown; otherwise a wrong key would return ciphertext as data.
 *
 * @param fitsLayout - whether the length and the fields after the salt are those of encrypted data
 * @throws QuorateError with code `journal-plain`
 */
export function isEncrypted(data: Uint8Array, keys: Keyring, label: string, fitsLayout: boolean): boolean {
  if (keys.acceptPlain) {
    const keyHeader = data.subarray(SEALED.length, SEALED.length + KEY_ID_BYTES + SALT_BYTES);
    return isSealed(data) && (keys.has(keyHeader) || (fitsLayout && looksRandom(keyHeader)));
  }
  if (isSealed(data)) return true;
  const remedy =
    'if the journal was used without encryption before, set the option acceptPlain, or --accept-plain, until all data is encrypted';
  throw new QuorateError('journal-plain', `The ${label} is not encrypted: ${remedy}`);
}

/**
 * Distinguishes a key id and salt from text or small numbers. Fewer than one in a million random headers fail this
 * test.
 */
function looksRandom(keyHeader: Uint8Array): boolean {
  const isText = /^[ -~]*$/.test(String.fromCharCode(...keyHeader));
  return !isText && new Set(keyHeader).size > keyHeader.length / 2;
}

/** The id of the key that encrypted the data, or `plain`. */
export function keyIdOf(data: Uint8Array): string {
  if (!isSealed(data)) return 'plain';
  return data.subarray(SEALED.length, SEALED.length + KEY_ID_BYTES).toHex();
}

/** The error for data that fails to decrypt. */
export function decryptionError(label: string, cause?: unknown): QuorateError {
  const message = `The ${label} cannot be decrypted with its key: it was changed, or swapped with other data. Treat the journal as damaged`;
  return new QuorateError('journal-damaged', message, { cause });
}
