/**
 * A `Journal` that wraps any other journal and encrypts its contents. Needs Node.js.
 *
 * @module storage/encrypted
 */
export { decryptReplay } from '../../io/storage/encrypted/decrypt.js';
export { EncryptedJournal } from '../../io/storage/encrypted/encrypted-journal.js';
export { readKeyFile } from '../../io/storage/encrypted/key-file.js';
export { keyId, type EncryptionOptions } from '../../io/storage/encrypted/keyring.js';
