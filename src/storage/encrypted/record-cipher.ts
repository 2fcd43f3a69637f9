/**
 * Encrypts (`seal`) and decrypts (`open`) journal records with AES-256-GCM. `SEALED` is the prefix that marks encrypted
 * data, and `head` is the key id followed by the salt.
 */
import { createCipheriv, createDecipheriv } from 'node:crypto';
import { allocateBytes } from '../../core/bytes.ts';
import type { JournalRecord } from '../../core/journal.ts';
import { SEALED } from '../../core/sealed.ts';
import { decryptionError, isEncrypted, NONCE_BYTES, TAG_BYTES } from './format.ts';
import { KEY_ID_BYTES, SALT_BYTES, type DerivedKey, type Keyring } from './keyring.ts';

const KEY_PURPOSE = 'quorate journal record';
const HEADER_OFFSET = SEALED.length;
const COUNTER_OFFSET = HEADER_OFFSET + KEY_ID_BYTES + SALT_BYTES;
/** The size of the nonce counter. At a million records per second it lasts nine years. */
const COUNTER_BYTES = 6;
const BODY_OFFSET = COUNTER_OFFSET + COUNTER_BYTES;

/** How many bytes longer a record is when it is encrypted. */
export const RECORD_OVERHEAD = BODY_OFFSET + TAG_BYTES;

/**
 * Encrypts each record with a unique counter as its nonce, under a key derived for this instance. The group and index
 * are authenticated too, so a record moved to another index fails to decrypt.
 *
 * Layout: `SEALED`, key id, salt, counter, ciphertext, tag.
 */
export class RecordCipher {
  readonly #keys: Keyring;
  readonly #writeKey: DerivedKey;
  readonly #nonce = Buffer.alloc(NONCE_BYTES);
  #nextCounter = 0;

  constructor(keys: Keyring) {
    this.#keys = keys;
    this.#writeKey = keys.derive(KEY_PURPOSE);
  }

  seal(record: JournalRecord): JournalRecord {
    return this.#seal(record, this.#writeKey, this.#nextCounter++);
  }

  /**
   * Reserves counter values for {@link sealReserved}, in this or another process. Each value may encrypt only one
   * record.
   */
  reserve(count: number): { readonly head: Uint8Array; readonly first: number } {
    const first = this.#nextCounter;
    this.#nextCounter += count;
    return { head: this.#writeKey.head, first };
  }

  /** Encrypts with a reserved counter value. Every process that has the key produces the same bytes. */
  sealReserved(record: JournalRecord, head: Uint8Array, counter: number): JournalRecord {
    return this.#seal(record, { head, key: this.#keys.find(KEY_PURPOSE, head) }, counter);
  }

  #seal(record: JournalRecord, { head, key }: DerivedKey, counter: number): JournalRecord {
    const { group, index, data } = record;
    const sealed = allocateBytes(data.length + RECORD_OVERHEAD);
    this.#nonce.writeUIntBE(counter, 0, COUNTER_BYTES);
    sealed.set(SEALED);
    sealed.set(head, HEADER_OFFSET);
    sealed.set(this.#nonce.subarray(0, COUNTER_BYTES), COUNTER_OFFSET);
    const cipher = createCipheriv('aes-256-gcm', key, this.#nonce).setAAD(associatedData(record));
    sealed.set(cipher.update(data), BODY_OFFSET);
    cipher.final();
    sealed.set(cipher.getAuthTag(), BODY_OFFSET + data.length);
    return { group, index, data: sealed };
  }

  /** Decrypts a record. @throws QuorateError with code `journal-key`, `journal-plain` or `journal-damaged` */
  open(record: JournalRecord): JournalRecord {
    const { group, index, data } = record;
    const label = `record ${index} of group ${group}`;
    // This helps to tell ciphertext from plaintext: the counter starts with two zero bytes for the first four billion
    // records after the journal is opened.
    const fitsLayout = data.length >= RECORD_OVERHEAD && data[COUNTER_OFFSET] === 0 && data[COUNTER_OFFSET + 1] === 0;
    if (!isEncrypted(data, this.#keys, label, fitsLayout)) return record;
    if (data.length < RECORD_OVERHEAD) throw decryptionError(label);
    const key = this.#keys.find(KEY_PURPOSE, data.subarray(HEADER_OFFSET, COUNTER_OFFSET));
    const nonce = Buffer.alloc(NONCE_BYTES);
    nonce.set(data.subarray(COUNTER_OFFSET, BODY_OFFSET));
    const decipher = createDecipheriv('aes-256-gcm', key, nonce).setAAD(associatedData(record));
    decipher.setAuthTag(data.subarray(-TAG_BYTES));
    const plaintext = allocateBytes(data.length - RECORD_OVERHEAD);
    plaintext.set(decipher.update(data.subarray(BODY_OFFSET, -TAG_BYTES)));
    try {
      decipher.final();
    } catch (error) {
      throw decryptionError(label, error);
    }
    return { group, index, data: plaintext };
  }
}

function associatedData({ group, index }: JournalRecord): Buffer {
  return Buffer.from(`${index} ${group}`, 'latin1');
}
