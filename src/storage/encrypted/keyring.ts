/**
 * Holds the user's encryption keys. Data is never encrypted with these directly: HKDF derives a working key from a
 * user's key, a random salt and a purpose (records or checkpoints).
 */
import { hkdfSync, randomBytes } from 'node:crypto';
import { checkBytes, copyBytes } from '../../core/bytes.ts';
import { InvalidOptionError, QuorateError } from '../../core/errors.ts';
import { checkBoolean, checkList } from '../../core/options.ts';

/** The size of an AES-256 key. */
export const KEY_BYTES = 32;
/** The size of the key id stored with encrypted data. */
export const KEY_ID_BYTES = 4;
/**
 * The size of the salt. Each time the journal is opened, a new key is derived from a fresh salt, so the nonce counter
 * can safely restart at 0.
 */
export const SALT_BYTES = 12;

/**
 * The cache size for derived keys. Each restart adds a key, so this exceeds the expected number of restarts between two
 * checkpoints.
 */
const MAX_DERIVED = 64;

/** A single-purpose key, derived from a user's key and a salt. */
export interface DerivedKey {
  /** The id of the user's key, followed by the salt. Stored so that the key can be derived again. */
  readonly head: Uint8Array;
  readonly key: Buffer;
}

/**
 * The id of a key, as shown by errors and `keysInUse`: 8 hexadecimal digits that do not reveal the key.
 *
 * @throws InvalidOptionError if the key is not 32 bytes long
 */
export function keyId(key: Uint8Array): string {
  return idOf(checkKey('key', key)).toString('hex');
}

/** Options for encrypting and decrypting a journal. */
export interface EncryptionOptions {
  /** Keys of 32 random bytes each. The first key encrypts new data; all keys are used to decrypt. */
  readonly keys: readonly Uint8Array[];
  /**
   * Whether to read unencrypted data too. Use it while you migrate an unencrypted journal. Anyone who can write to the
   * disk can then forge records. Data that was encrypted with a missing key is still refused, with `journal-key`.
   *
   * @defaultValue `false`: reading unencrypted data is an error
   */
  readonly acceptPlain?: boolean;
}

/** The encryption keys that the user supplied. */
export class Keyring {
  readonly acceptPlain: boolean;
  readonly #keys: ReadonlyMap<string, Uint8Array>;
  readonly #newest: Buffer;
  readonly #derivedKeys = new Map<string, Buffer>();

  /** @throws InvalidOptionError if `keys` is empty, or holds an invalid key */
  constructor(options: EncryptionOptions) {
    const { keys, acceptPlain = false } = options;
    this.acceptPlain = checkBoolean('acceptPlain', acceptPlain);
    const checked = checkList('keys', keys, 'keys').map((key) => copyBytes(checkKey('keys', key)));
    const [newest] = checked;
    if (newest === undefined) throw new InvalidOptionError('keys', '[]', 'one or more keys, the newest first');
    this.#keys = new Map(checked.map((key) => [latin1(idOf(key)), key]));
    this.#newest = idOf(newest);
  }

  /** The id of the key that encrypts new data. */
  get newestId(): string {
    return this.#newest.toString('hex');
  }

  /** Derives a key for encrypting new data. */
  derive(purpose: string): DerivedKey {
    const head = Buffer.concat([this.#newest, randomBytes(SALT_BYTES)]);
    return { head, key: this.find(purpose, head) };
  }

  /** Whether the keyring has the key that `head` names. */
  has(head: Uint8Array): boolean {
    return this.#keys.has(latin1(head.subarray(0, KEY_ID_BYTES)));
  }

  /**
   * Returns the derived key for the data that begins with `head`.
   *
   * @throws QuorateError with code `journal-key` if the keyring lacks the key that `head` names
   */
  find(purpose: string, head: Uint8Array): Buffer {
    const name = purpose + latin1(head);
    const cached = this.#derivedKeys.get(name);
    if (cached !== undefined) return cached;
    const key = this.#keys.get(name.slice(purpose.length, purpose.length + KEY_ID_BYTES));
    if (key === undefined) throw this.#missingKeyError(head);
    const derived = Buffer.from(hkdfSync('sha256', key, head.subarray(KEY_ID_BYTES), purpose, KEY_BYTES));
    if (this.#derivedKeys.size === MAX_DERIVED) this.#derivedKeys.clear();
    this.#derivedKeys.set(name, derived);
    return derived;
  }

  #missingKeyError(head: Uint8Array): QuorateError {
    const id = head.subarray(0, KEY_ID_BYTES).toHex();
    const availableIds = [...this.#keys.values()].map(keyId).join(', ');
    const message = `The journal needs the key ${id}, but was given only ${availableIds}: add the missing key after the newest key, and keep it while keysInUse() lists it`;
    return new QuorateError('journal-key', message);
  }
}

/** Converts bytes to a string with one character per byte. */
function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
}

function idOf(key: Uint8Array): Buffer {
  return Buffer.from(hkdfSync('sha256', key, '', 'quorate key id', KEY_ID_BYTES));
}

function checkKey(name: string, key: Uint8Array): Uint8Array {
  if (checkBytes(name, key).length === KEY_BYTES) return key;
  throw new InvalidOptionError(name, `${key.length} bytes`, `keys of ${KEY_BYTES} random bytes`);
}
