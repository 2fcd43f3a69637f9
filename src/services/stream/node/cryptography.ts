import { randomBytes } from 'node:crypto';
import { EncryptedJournal } from '../../../io/storage/encrypted/encrypted-journal.js';
import { KEY_BYTES, Keyring } from '../../../io/storage/encrypted/keyring.js';
import { RecordCipher } from '../../../io/storage/encrypted/record-cipher.js';
import type { Cryptography } from '../embedded/data-keys.js';

/** Encrypts the records of streams with the journal's cipher. */
export const nodeCryptography: Cryptography = {
  newKey: () => randomBytes(KEY_BYTES),
  cipherOf: (keys) => new RecordCipher(new Keyring({ keys })),
  keyIdOf: (journal) => (journal instanceof EncryptedJournal ? journal.newestKeyId : undefined),
};
