/**
 * A `Journal` that wraps any other journal and encrypts its contents. Needs Node.js.
 *
 * @module storage/encrypted
 */
export { decryptReplay } from '../../storage/encrypted/decrypt.ts';
export { EncryptedJournal } from '../../storage/encrypted/encrypted-journal.ts';
export { readKeyFile } from '../../storage/encrypted/key-file.ts';
export { keyId, type EncryptionOptions } from '../../storage/encrypted/keyring.ts';
