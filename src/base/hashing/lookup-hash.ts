import { checkFunction } from '../core/options.js';
import { unlessThrown } from '../core/returned.js';
import { bitsOf, hashKey32, toKey, type Key, type KeyHash, type KeyLike } from './key.js';

/** Hashes any lookup key to an unsigned 32-bit integer. */
export type LookupHash = (key: KeyLike) => number;

/**
 * Numbers for probing a custom hash function. They span all magnitudes, since a function may read only the high digits.
 */
const SAMPLES = [1, 2, 1003, 1_000_003, 1e12 + 39, 2 ** 53 - 111];

/** Checks the option `hash`, and adapts it for lookups. @throws InvalidOptionError */
export function lookupHash(hash: KeyHash): LookupHash {
  if (hash === hashKey32) return hashKey32;
  checkFunction('hash', hash, 'a function that returns a number for a key, such as hashKey32');
  let ofNumber: LookupHash | undefined;
  let ofBigint: LookupHash | undefined;
  return (key) => {
    if (typeof key === 'number') return (ofNumber ??= numericHash(hash, SAMPLES))(key);
    if (typeof key === 'bigint') return (ofBigint ??= numericHash(hash, SAMPLES.map(BigInt)))(key);
    return bitsOf(hash(key));
  };
}

/**
 * Numeric keys are normally hashed as strings. Compatibility: a custom function that distinguishes raw numbers receives
 * them unconverted, unless it throws, because stored keys were placed that way.
 */
function numericHash(hash: KeyHash, samples: readonly KeyLike[]): LookupHash {
  const ofString: LookupHash = (key) => bitsOf(hash(toKey(key)));
  const results = new Set<number>();
  const tellsApart = samples.some((sample) => unlessThrown(() => results.add(hash(sample as Key) >>> 0).size > 1));
  return tellsApart ? (key) => unlessThrown(() => bitsOf(hash(key as Key))) ?? ofString(key) : ofString;
}
