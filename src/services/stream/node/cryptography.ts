import { randomBytes } from 'node:crypto';
import { isInstance } from '../../../core/copies.ts';
import { EncryptedJournal } from '../../../storage/encrypted/encrypted-journal.ts';
import { KEY_BYTES, Keyring } from '../../../storage/encrypted/keyring.ts';
import { RecordCipher } from '../../../storage/encrypted/record-cipher.ts';
import type { Cryptography } from '../embedded/data-keys.ts';

/** Encrypts the records of streams with the journal's cipher. */
export const nodeCryptography: Cryptography = {
  newKey: () => randomBytes(KEY_BYTES),
  cipherOf: (keys) => new RecordCipher(new Keyring({ keys })),
  keyIdOf: (journal) => (isInstance(journal, EncryptedJournal) ? journal.newestKeyId : undefined),
};
