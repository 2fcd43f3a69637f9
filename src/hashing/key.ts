/** Key types, and the default hash functions for keys (MurmurHash3). */
import library from 'murmurhash3js-revisited';
import { isBytes } from '../core/bytes.ts';
import { InvalidOptionError } from '../core/errors.ts';
import { encoder } from '../core/utf8.ts';

const murmur = library as typeof library & { inputValidation: boolean };

/** A key: a string, hashed as UTF-8, or bytes. */
export type Key = string | Uint8Array;

/** What a lookup takes: a {@link Key}, or a finite number or a bigint. `42`, `42n` and `'42'` are the same key. */
export type KeyLike = Key | number | bigint;

/** Converts a numeric key to a string. */
export function toKey(key: KeyLike): Key {
  return typeof key === 'bigint' || Number.isFinite(key) ? String(key) : (key as Key);
}

/**
 * A hash function for keys. It returns an integer from 0 to 2^32 - 1, which must be the same everywhere for the same
 * key and seed. A numeric key arrives as a string.
 */
export type KeyHash = (key: Key, seed?: number) => number;

/**
 * Checks the result of a custom hash function, and returns its low 32 bits. Anything but an integer of up to 64 bits
 * could become 0, and so place all keys on one node.
 *
 * @throws InvalidOptionError
 */
export function checkHash(value: number): number {
  if (Number.isInteger(value) && Math.abs(value) <= 2 ** 64) return value >>> 0;
  const remedy = typeof value === 'bigint' ? ', not a bigint; use Number(BigInt.asUintN(32, value))' : '';
  throw new InvalidOptionError('the result of hash', value, `a whole number from 0 to 2^32 - 1${remedy}`);
}

/** Checks a seed, which may be signed as in Java, and returns it unsigned. */
function checkSeed(seed: number): number {
  if (Number.isInteger(seed) && seed >= -(2 ** 31) && seed < 2 ** 32) return seed >>> 0;
  throw new InvalidOptionError('seed', seed, 'a whole number of 32 bits; seed >>> 0 converts it');
}

const SCRATCH_BYTES = 1024;
/** A reusable buffer for the bytes of short string keys, so that hashing them allocates nothing. */
const scratch = new Uint8Array(SCRATCH_BYTES);
/** Cached views of `scratch`, by length, since `subarray` allocates. */
const views: Uint8Array[] = [];

/**
 * A 32-bit hash of a key: MurmurHash3 x86_32 of its UTF-8 bytes, the same in every language.
 *
 * Not for secrets, nor for keys that an attacker chooses: collisions are easy to make. Among 77,000 random keys two
 * collide with a probability of one half; {@link hashKey128} avoids that. Lone surrogates hash as U+FFFD. O(length).
 *
 * @param seed - a 32-bit integer; each gives a different hash function. Default: 0
 * @throws InvalidOptionError for an invalid key or seed
 */
export function hashKey32(key: KeyLike, seed = 0): number {
  return hashBytes32(bytesOf(key), seed === 0 ? 0 : checkSeed(seed));
}

/** Like {@link hashKey32}, without the checks of a user's key and seed, which then stay out of bundles. @internal */
export function hashBytes32(bytes: Uint8Array, bits = 0): number {
  const { inputValidation } = murmur;
  murmur.inputValidation = false; // validation would scan every byte; restored below for other users of the package
  const hash = murmur.x86.hash32(bytes, bits);
  murmur.inputValidation = inputValidation;
  return hash;
}

/**
 * A 128-bit hash of a key: MurmurHash3 x64_128 of its UTF-8 bytes, as 32 hexadecimal digits. Has no accidental
 * collisions, and takes about twenty times as long as {@link hashKey32}.
 *
 * @param seed - a 32-bit integer; each gives a different hash function. Default: 0
 */
export function hashKey128(key: KeyLike, seed = 0): string {
  return murmur.x64.hash128(bytesOf(key), checkSeed(seed));
}

/** Up to this length, copying characters in a loop is faster than calling the encoder. */
const MAX_LOOP_LENGTH = 24;

/** The bytes of a key. For a short string, the result is a shared buffer that is valid until the next call. */
export function bytesOf(key: KeyLike): Uint8Array {
  if (typeof key !== 'string') return bytesOfNonString(key);
  if (key.length > MAX_LOOP_LENGTH) return encodeKey(key);
  for (let i = 0; i < key.length; i++) {
    const unit = key.charCodeAt(i);
    if (unit > 0x7f) return encodeKey(key);
    scratch[i] = unit;
  }
  return scratchView(key.length);
}

function bytesOfNonString(key: Exclude<KeyLike, string>): Uint8Array {
  if (isBytes(key)) return key;
  const text = toKey(key);
  if (typeof text === 'string') return bytesOf(text);
  throw new InvalidOptionError('key', key, 'a string or bytes, or a finite number');
}

function encodeKey(key: string): Uint8Array {
  // One UTF-16 code unit takes at most three bytes.
  return key.length * 3 > SCRATCH_BYTES ? encoder.encode(key) : scratchView(encoder.encodeInto(key, scratch).written);
}

function scratchView(length: number): Uint8Array {
  return (views[length] ??= scratch.subarray(0, length));
}
