import { createHmac, createSecretKey, type KeyObject } from 'node:crypto';
import { decrypt, encrypt, TAG_BYTES } from '../aes-gcm.ts';
import type { Cipher, SessionKeys } from '../stream/cipher.ts';
import { LENGTH_BYTES, writeLength } from '../stream/frame.ts';

/** The most plaintext in one record. A record is decrypted only once it has arrived whole. */
const MAX_PLAINTEXT_BYTES = 1 << 16;

/** How many records one key protects. They hold at most 64 GiB, within the limit for AES-GCM in RFC 8446, 5.5. */
const RECORDS_PER_KEY = 1 << 20;

/**
 * Encrypts a connection as a sequence of records, as TLS 1.3 does. A record is a length, a ciphertext and a tag. Its
 * nonce is its sequence number, which is not sent, so a record that was replayed, dropped or moved fails to open.
 */
export class RecordCipher implements Cipher {
  readonly maxRecordBytes = MAX_PLAINTEXT_BYTES + TAG_BYTES;
  readonly #outgoing: Direction;
  readonly #incoming: Direction;

  constructor({ sending, receiving }: SessionKeys, recordsPerKey = RECORDS_PER_KEY) {
    this.#outgoing = new Direction(sending, recordsPerKey);
    this.#incoming = new Direction(receiving, recordsPerKey);
  }

  seal(bytes: Uint8Array): Uint8Array {
    const count = Math.ceil(bytes.length / MAX_PLAINTEXT_BYTES);
    const records = Buffer.allocUnsafe(bytes.length + count * (LENGTH_BYTES + TAG_BYTES));
    for (let from = 0, at = 0; from < bytes.length; from += MAX_PLAINTEXT_BYTES) {
      const part = bytes.subarray(from, from + MAX_PLAINTEXT_BYTES);
      const sequence = this.#outgoing.advance();
      at = writeLength(records, at, part.length + TAG_BYTES);
      encrypt(this.#outgoing.key, sequence, part, records.subarray(at));
      at += part.length + TAG_BYTES;
    }
    return records;
  }

  open(record: Uint8Array): Uint8Array | null {
    const sequence = this.#incoming.advance();
    return decrypt(this.#incoming.key, sequence, record);
  }
}

/** The key and sequence number of one direction of a connection. */
class Direction {
  key: KeyObject;
  readonly #recordsPerKey: number;
  #sequence = 0;

  constructor(key: Uint8Array, recordsPerKey: number) {
    this.key = createSecretKey(key);
    this.#recordsPerKey = recordsPerKey;
  }

  /** Returns the next record's sequence number. Replaces a key that is used up, at the same record on both sides. */
  advance(): number {
    if (this.#sequence > 0 && this.#sequence % this.#recordsPerKey === 0)
      this.key = createSecretKey(createHmac('sha256', this.key).update('quorate key update 1').digest());
    return this.#sequence++;
  }
}
