import library from 'murmurhash3js-revisited';
import { isBytes } from '../core/bytes.js';
import { InvalidOptionError } from '../core/errors.js';
import { checkFunction } from '../core/options.js';
import { encoder } from '../core/utf8.js';

const murmur = library as typeof library & { inputValidation: boolean };

/** A key: a string, hashed as UTF-8, or bytes. */
export type Key = string | Uint8Array;

/**
 * A hash function for keys. It returns an integer from 0 to 2^32 - 1, which must be the same everywhere for the same
 * key and seed.
 */
export type KeyHash = (key: Key, seed?: number) => number;

/** @throws InvalidOptionError for what is not a function */
export function checkHash(hash: KeyHash): KeyHash {
  return checkFunction('hash', hash, 'a function that returns a number for a key, such as hashKey32');
}

/**
 * The 32 bits of a hash.
 *
 * @throws InvalidOptionError for anything but a number: a hash without `return` would place all keys on one node
 */
export function bitsOf(hash: number): number {
  const bits = hash >>> 0;
  if (bits !== 0 || typeof hash === 'number' || !Number.isNaN(Number(hash))) return bits;
  throw new InvalidOptionError(
    'the result of hash',
    hash,
    'a whole number from 0 to 2^32 - 1, like the result of hashKey32',
  );
}

const BUFFER_BYTES = 1024;
const buffer = new Uint8Array(BUFFER_BYTES);
/** By length, the view of that many bytes of the buffer, made once: `subarray` allocates. */
const views: Uint8Array[] = [];

/**
 * A 32-bit hash of a key: MurmurHash3 x86_32 of its UTF-8, the same in every language.
 *
 * Not for secrets, nor for keys that an attacker chooses: collisions are easy to make. Among 77,000 random keys two collide
 * with a probability of one half; {@link hashKey128} avoids that. Lone surrogates hash as U+FFFD. O(length).
 *
 * @param seed - each seed gives a different hash function. @defaultValue 0
 * @throws InvalidOptionError for anything but a string or bytes
 */
export function hashKey32(key: Key, seed = 0): number {
  const bytes = bytesOf(key);
  const { inputValidation } = murmur;
  murmur.inputValidation = false; // it would look at each byte; other users of the package keep their setting
  const hash = murmur.x86.hash32(bytes, seed >>> 0);
  murmur.inputValidation = inputValidation;
  return hash;
}

/**
 * A 128-bit hash of a key: MurmurHash3 x64_128 of its UTF-8, as 32 hexadecimal digits. Has no accidental collisions, and
 * takes about twenty times as long as {@link hashKey32}.
 *
 * @param seed - each seed gives a different hash function. @defaultValue 0
 */
export function hashKey128(key: Key, seed = 0): string {
  return murmur.x64.hash128(bytesOf(key), seed >>> 0);
}

/** Up to this length characters are copied one by one; beyond it the call of the encoder costs less. */
const COPIED_LENGTH = 24;

/** The bytes of a key. Those of a short string are valid until the next call. */
export function bytesOf(key: Key): Uint8Array {
  if (typeof key !== 'string') return checkKey(key);
  if (key.length > COPIED_LENGTH) return encoded(key);
  for (let i = 0; i < key.length; i++) {
    const unit = key.charCodeAt(i);
    if (unit > 0x7f) return encoded(key);
    buffer[i] = unit;
  }
  return view(key.length);
}

function checkKey(key: Uint8Array): Uint8Array {
  if (isBytes(key)) return key;
  throw new InvalidOptionError('key', key, 'a string or bytes');
}

function encoded(key: string): Uint8Array {
  // One unit of UTF-16 takes three bytes at most.
  return key.length * 3 > BUFFER_BYTES ? encoder.encode(key) : view(encoder.encodeInto(key, buffer).written);
}

function view(length: number): Uint8Array {
  return (views[length] ??= buffer.subarray(0, length));
}
