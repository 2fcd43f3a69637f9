import { randomBytes } from 'node:crypto';
import { isInstance } from '../../../base/core/copies.js';
import { EncryptedJournal } from '../../../io/storage/encrypted/encrypted-journal.js';
import { KEY_BYTES, Keyring } from '../../../io/storage/encrypted/keyring.js';
import { RecordCipher } from '../../../io/storage/encrypted/record-cipher.js';
import type { Cryptography } from '../embedded/data-keys.js';

/** Encrypts the records of streams with the journal's cipher. */
export const nodeCryptography: Cryptography = {
  newKey: () => randomBytes(KEY_BYTES),
  cipherOf: (keys) => new RecordCipher(new Keyring({ keys })),
  keyIdOf: (journal) => (isInstance(journal, EncryptedJournal) ? journal.newestKeyId : undefined),
};
