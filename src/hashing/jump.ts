/**
 * Jump consistent hashing. The algorithm runs a 64-bit linear congruential generator, seeded with the key. For speed,
 * the generator is emulated with 32-bit integers.
 */
import { InvalidOptionError } from '../core/errors.ts';
import { checkNumber } from '../core/options.ts';
import { mix32 } from './mix.ts';

/** The valid bucket counts. It is a constant so that `jump` allocates nothing. */
const BUCKET_RANGE = { min: 1, max: 0x7fff_ffff };

/** The high 32 bits of the generator's multiplier, 2862933555777941757. */
const MULTIPLIER_HIGH = 0x27bb_2ee6;
/** The low 32 bits of the multiplier. */
const MULTIPLIER_LOW = 0x87b0_b0fd;
/** The upper 16 bits of `MULTIPLIER_LOW`. */
const MULTIPLIER_BITS_16_31 = 0x87b0;
/** The lower 16 bits of `MULTIPLIER_LOW`. */
const MULTIPLIER_BITS_0_15 = 0xb0fd;

/** Salt that derives the high half of a 64-bit key from a 32-bit hash. */
const HIGH_HALF_SALT = 0x6a09_e667;

/**
 * Jump consistent hash (Lamping & Veach 2014). Returns the bucket of a key, from 0 to `buckets - 1`, and agrees with
 * other implementations. Only the last bucket can be added or removed; to remove any bucket, use `MementoHash`.
 *
 * O(ln buckets), no memory.
 *
 * @param key - 64 bits: a bigint from -2^63 to 2^64 - 1, or a safe integer
 * @param buckets - from 1 to 2^31 - 1
 * @throws InvalidOptionError
 */
export function jump(key: bigint | number, buckets: number): number {
  checkNumber('buckets', buckets, BUCKET_RANGE);
  if (typeof key === 'bigint') {
    if (key < -(2n ** 63n) || key >= 2n ** 64n) throw new InvalidOptionError('key', key, 'an integer of 64 bits');
    return jumpHalves(Number(BigInt.asIntN(32, key >> 32n)), Number(BigInt.asIntN(32, key)), buckets);
  }
  if (!Number.isSafeInteger(key)) throw new InvalidOptionError('key', key, 'a bigint or a safe integer');
  return jumpHalves(Math.floor(key / 2 ** 32), key, buckets);
}

/** Expands a 32-bit hash to a 64-bit key, and returns its bucket. */
export function jumpOfHash(hash: number, buckets: number): number {
  return jumpHalves(mix32(hash ^ HIGH_HALF_SALT), hash, buckets);
}

/**
 * {@link jump} without validation, for a key in two 32-bit halves. Emulating 64-bit arithmetic is three times as fast
 * as bigints. Multiplication and division of doubles give the same bits on every platform, so the result is portable.
 */
function jumpHalves(high: number, low: number, buckets: number): number {
  let bucket = 0;
  for (let next = 0; next < buckets;) {
    bucket = next;
    // (high, low) = (high, low) * MULTIPLIER + 1. The 64-bit product of the low halves is built from four 32-bit
    // partial products.
    const low1 = low >>> 16;
    const low0 = low & 0xffff;
    const product00 = Math.imul(low0, MULTIPLIER_BITS_0_15);
    const carried = (Math.imul(low1, MULTIPLIER_BITS_0_15) + (product00 >>> 16)) >>> 0; // at most (2^16 - 1)^2 + 2^16 - 1: no overflow
    const middle = (Math.imul(low0, MULTIPLIER_BITS_16_31) + (carried & 0xffff)) >>> 0;
    const upper = Math.imul(low1, MULTIPLIER_BITS_16_31) + (carried >>> 16) + (middle >>> 16);
    const product = Math.imul(low, MULTIPLIER_LOW);
    high = (upper + Math.imul(low, MULTIPLIER_HIGH) + Math.imul(high, MULTIPLIER_LOW)) | 0;
    low = (product + 1) | 0;
    if (low === 0) high = (high + 1) | 0;
    // May reach 2^62 and be inexact, but such a value only ends the loop.
    next = Math.floor((bucket + 1) * (2 ** 31 / ((high >>> 1) + 1)));
  }
  return bucket;
}
