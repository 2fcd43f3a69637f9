/** The encryption keys of the gossip transport, which can be rotated while the cluster runs. */
import { createHmac } from 'node:crypto';
import { InvalidOptionError, OverloadedError } from '../../core/errors.ts';
import { trimSecret, checkSecret, checkSecrets, type Secret } from '../secrets.ts';

/** How many keys may be accepted at once: the current key, the next key, and some that old members may still use. */
const MAX_KEYS = 8;

/** The length of an id in bytes. */
export const KEY_ID_BYTES = 4;

/**
 * A domain separation label, so that keys derived here differ from those that other protocols derive from the same
 * secret.
 */
const PURPOSE = 'quorate/transport/gossip 1';

/** The public information about a key. */
export interface KeyStatus {
  /** Eight hexadecimal digits derived from the secret, without revealing it. The same on all members. */
  readonly id: string;
  /** Whether this node encrypts with this key. The node accepts all its other keys as well. */
  readonly isPrimary: boolean;
}

/** A key of the keyring, ready for use. */
export interface Key {
  readonly id: string;
  /** 32 bytes, from which a separate key is derived for each sender. */
  readonly material: Uint8Array;
}

/**
 * The keys of one node. The node encrypts with the first key and accepts all of them. To rotate a key without downtime,
 * `add` the new key on all nodes, then `use` it on all, then `remove` the old key on all. Each change applies from the
 * next message.
 *
 * Changes are not stored. A restarted member has the keys from its options, so update those too.
 */
export interface Keyring {
  /** Lists all keys, starting with the key that encrypts. */
  status(): KeyStatus[];
  /**
   * Accepts one more key. Adding a key twice is harmless.
   *
   * @returns the id of the key
   * @throws InvalidOptionError if the key is shorter than 16 bytes; OverloadedError if there are 8 keys already
   */
  add(secret: Secret): string;
  /**
   * Encrypts with this key from now on. Add it on all members first: those without it cannot read this node's messages.
   *
   * @throws InvalidOptionError when there is no such key
   */
  use(id: string): void;
  /**
   * Stops accepting this key. An unknown id is ignored.
   *
   * @throws InvalidOptionError if this node encrypts with that key
   */
  remove(id: string): void;
}

/** The implementation of {@link Keyring}, which also gives access to the key material. */
export class GossipKeyring implements Keyring {
  #keys: Key[];

  /**
   * @param secrets - the first secret is used for encryption
   * @throws InvalidOptionError
   */
  constructor(secrets: Secret | readonly Secret[]) {
    const keys = checkSecrets(secrets, MAX_KEYS).map(deriveKey);
    this.#keys = [...new Map(keys.map((key) => [key.id, key])).values()];
  }

  /** The key that encrypts. */
  get primary(): Key {
    return this.#keys[0]!;
  }

  status(): KeyStatus[] {
    return this.#keys.map(({ id }, index) => ({ id, isPrimary: index === 0 }));
  }

  /** The key with that id; `undefined` when there is none. */
  find(id: string): Key | undefined {
    return this.#keys.find((key) => key.id === id);
  }

  add(secret: Secret): string {
    const key = deriveKey(secret);
    if (this.find(key.id) !== undefined) return key.id;
    if (this.#keys.length >= MAX_KEYS) {
      throw new OverloadedError('the keyring', `${MAX_KEYS} keys, so remove those that are not in use`);
    }
    this.#keys.push(key);
    return key.id;
  }

  use(id: string): void {
    const key = this.find(id);
    if (key === undefined) {
      const knownIds = this.#keys.map((other) => other.id).join(', ');
      throw new InvalidOptionError('id', id, `the id of a key that was added: ${knownIds}`);
    }
    this.#keys = [key, ...this.#keys.filter((other) => other !== key)];
  }

  remove(id: string): void {
    if (id === this.primary.id)
      throw new InvalidOptionError('id', id, 'a key that is not in use; call use() with another key first');
    this.#keys = this.#keys.filter((key) => key.id !== id);
  }
}

function deriveKey(secret: unknown): Key {
  const trimmed = trimSecret(checkSecret(secret));
  const derive = (label: string): Buffer => createHmac('sha256', trimmed).update(`${PURPOSE} ${label}`).digest();
  return { id: derive('id').toString('hex', 0, KEY_ID_BYTES), material: derive('key') };
}
