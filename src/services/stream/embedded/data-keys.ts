/** Manages the keys that encrypt the record files of embedded streams. */
import { QuorateError } from '../../../core/errors.ts';
import type { Journal, JournalRecord } from '../../../core/journal.ts';

/**
 * The nonces for the records of one command. The leader reserves them, so that all members write the same ciphertext.
 */
export interface Nonces {
  /** The id of the data key, and the leader's salt. */
  readonly head: Uint8Array;
  readonly first: number;
}

/**
 * The subset of the journal's `RecordCipher` that streams use. It is declared again here, because that class needs
 * Node.js.
 */
export interface Cipher {
  reserve(count: number): Nonces;
  sealReserved(record: JournalRecord, head: Uint8Array, number: number): JournalRecord;
  open(record: JournalRecord): JournalRecord;
}

/** The platform's functions for encrypting records. */
export interface Cryptography {
  newKey(): Uint8Array;
  /** Creates a cipher from the data keys. @param keys - ordered from newest to oldest */
  cipherOf(keys: readonly Uint8Array[]): Cipher;
  /** The id of the key that encrypts new data of a journal; `undefined` for a plain journal. */
  keyIdOf(journal: Journal): string | undefined;
}

/**
 * A key that encrypts records, with its label. The label, `madeFor`, names the member and the journal key that the data
 * key was created for.
 */
export type DataKey = readonly [madeFor: string, key: Uint8Array];

/**
 * The keys that encrypt records. They are stored in the log and in snapshots, where each member's journal key protects
 * them. A key is added whenever a member has a new journal key. See decision 37.
 */
export class DataKeys {
  /** The keys by label, oldest first. */
  readonly #keys = new Map<string, Uint8Array>();
  readonly #cryptography: Cryptography | undefined;
  #cipher: Cipher | undefined;

  constructor(cryptography: Cryptography | undefined, saved: readonly DataKey[] = []) {
    this.#cryptography = cryptography;
    if (saved.length > 0) this.#addKeys(saved);
  }

  /** `undefined` until the first key is added. */
  get cipher(): Cipher | undefined {
    return this.#cipher;
  }

  has(label: string): boolean {
    return this.#keys.has(label);
  }

  /** Generates a new data key. @throws QuorateError with code `not-supported` */
  generate(): Uint8Array {
    return this.#platform().newKey();
  }

  /**
   * Adds a key, unless its label already has one: the existing key may have encrypted records.
   *
   * @throws as {@link generate}
   */
  add(label: string, key: Uint8Array): void {
    if (!this.has(label)) this.#addKeys([[label, key]]);
  }

  #addKeys(added: readonly DataKey[]): void {
    for (const [label, key] of added) this.#keys.set(label, Uint8Array.from(key));
    this.#cipher = this.#platform().cipherOf([...this.#keys.values()].reverse());
  }

  save(): DataKey[] {
    return [...this.#keys];
  }

  #platform(): Cryptography {
    if (this.#cryptography !== undefined) return this.#cryptography;
    const problem = 'a member has the option encryption, but openStreamsReplica cannot encrypt records';
    throw new QuorateError('not-supported', `${problem}; open all members with openStreams`);
  }
}
