/**
 * A `Journal` that wraps any other journal and encrypts its contents. Needs Node.js.
 *
 * @module storage/encrypted
 */
export { decryptReplay } from '../../io/storage/encrypted/decrypt.ts';
export { EncryptedJournal } from '../../io/storage/encrypted/encrypted-journal.ts';
export { readKeyFile } from '../../io/storage/encrypted/key-file.ts';
export { keyId, type EncryptionOptions } from '../../io/storage/encrypted/keyring.ts';
