import { createCipheriv, createDecipheriv } from 'node:crypto';
import { allocateBytes } from '../../../base/core/bytes.js';
import type { JournalRecord } from '../../../base/core/journal.js';
import { SEALED } from '../../../base/core/sealed.js';
import { damaged, needsKey, NONCE_BYTES, TAG_BYTES } from './format.js';
import { KEY_ID_BYTES, SALT_BYTES, type DerivedKey, type Keyring } from './keyring.js';

const PURPOSE = 'quorate journal record';
const HEAD = SEALED.length;
const COUNTER = HEAD + KEY_ID_BYTES + SALT_BYTES;
/** The size of the nonce counter. At a million records per second it lasts nine years. */
const COUNTER_BYTES = 6;
const BODY = COUNTER + COUNTER_BYTES;

/** How many bytes longer a record is when it is encrypted. */
const RECORD_OVERHEAD = BODY + TAG_BYTES;

/**
 * Encrypts each record with a unique counter as its nonce, under a key derived for this instance. The group and index
 * are authenticated too, so a record moved to another index fails to decrypt.
 *
 * Layout: `SEALED`, key id, salt, counter, ciphertext, tag.
 */
export class RecordCipher {
  readonly #keys: Keyring;
  readonly #own: DerivedKey;
  readonly #nonce = Buffer.alloc(NONCE_BYTES);
  #sealed = 0;

  constructor(keys: Keyring) {
    this.#keys = keys;
    this.#own = keys.derive(PURPOSE);
  }

  seal(record: JournalRecord): JournalRecord {
    return this.#seal(record, this.#own, this.#sealed++);
  }

  /**
   * Reserves counter values for {@link sealReserved}, in this or another process. Each value may encrypt only one
   * record.
   */
  reserve(count: number): { readonly head: Uint8Array; readonly first: number } {
    const first = this.#sealed;
    this.#sealed += count;
    return { head: this.#own.head, first };
  }

  /** Encrypts with a reserved counter value. Every process that has the key produces the same bytes. */
  sealReserved(record: JournalRecord, head: Uint8Array, number: number): JournalRecord {
    return this.#seal(record, { head, key: this.#keys.find(PURPOSE, head) }, number);
  }

  #seal(record: JournalRecord, { head, key }: DerivedKey, number: number): JournalRecord {
    const { group, index, data } = record;
    const sealed = allocateBytes(data.length + RECORD_OVERHEAD);
    this.#nonce.writeUIntBE(number, 0, COUNTER_BYTES);
    sealed.set(SEALED);
    sealed.set(head, HEAD);
    sealed.set(this.#nonce.subarray(0, COUNTER_BYTES), COUNTER);
    const cipher = createCipheriv('aes-256-gcm', key, this.#nonce).setAAD(place(record));
    sealed.set(cipher.update(data), BODY);
    cipher.final();
    sealed.set(cipher.getAuthTag(), BODY + data.length);
    return { group, index, data: sealed };
  }

  /** @throws QuorateError with code `journal-key`, `journal-plain` or `journal-damaged` */
  open(record: JournalRecord): JournalRecord {
    const { group, index, data } = record;
    const what = `record ${index} of group ${group}`;
    // The counter starts with two zero bytes for the first four billion records after the journal is opened.
    const fitsLayout = data.length >= RECORD_OVERHEAD && data[COUNTER] === 0 && data[COUNTER + 1] === 0;
    if (!needsKey(data, this.#keys, what, fitsLayout)) return record;
    if (data.length < RECORD_OVERHEAD) throw damaged(what);
    const key = this.#keys.find(PURPOSE, data.subarray(HEAD, COUNTER));
    const nonce = Buffer.alloc(NONCE_BYTES);
    nonce.set(data.subarray(COUNTER, BODY));
    const decipher = createDecipheriv('aes-256-gcm', key, nonce).setAAD(place(record));
    decipher.setAuthTag(data.subarray(-TAG_BYTES));
    const opened = allocateBytes(data.length - RECORD_OVERHEAD);
    opened.set(decipher.update(data.subarray(BODY, -TAG_BYTES)));
    try {
      decipher.final();
    } catch (error) {
      throw damaged(what, error);
    }
    return { group, index, data: opened };
  }
}

function place({ group, index }: JournalRecord): Buffer {
  return Buffer.from(`${index} ${group}`, 'latin1');
}
