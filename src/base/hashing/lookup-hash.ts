import { checkFunction } from '../core/options.ts';
import { tryOrUndefined } from '../core/callback-results.ts';
import { toUint32, hashKey32, toKey, type Key, type KeyHash, type KeyLike } from './key.ts';

/** Hashes any lookup key to an unsigned 32-bit integer. */
export type LookupHash = (key: KeyLike) => number;

/**
 * Sample keys for testing whether a custom hash function handles numbers. They range from small to huge, since a
 * function may read only the high digits.
 */
const SAMPLES = [1, 2, 1003, 1_000_003, 1e12 + 39, 2 ** 53 - 111];

/** Checks the option `hash`, and adapts it for lookups. @throws InvalidOptionError */
export function lookupHash(hash: KeyHash): LookupHash {
  if (hash === hashKey32) return hashKey32;
  checkFunction('hash', hash, 'a function that returns a number for a key, such as hashKey32');
  let hashNumber: LookupHash | undefined;
  let hashBigint: LookupHash | undefined;
  return (key) => {
    if (typeof key === 'number') return (hashNumber ??= numericHash(hash, SAMPLES))(key);
    if (typeof key === 'bigint') return (hashBigint ??= numericHash(hash, SAMPLES.map(BigInt)))(key);
    return toUint32(hash(key));
  };
}

/**
 * Adapts a custom hash function to numeric keys, which are normally converted to strings first.
 *
 * Compatibility: if the function gives different results for the numbers in `samples`, it can hash numbers itself, and
 * converting them would move the user's existing keys to other nodes. Such a function receives the number, and receives
 * the string only if it throws.
 */
function numericHash(hash: KeyHash, samples: readonly KeyLike[]): LookupHash {
  const hashAsString: LookupHash = (key) => toUint32(hash(toKey(key)));
  const results = new Set<number>();
  const supportsNumbers = samples.some((sample) =>
    tryOrUndefined(() => results.add(hash(sample as Key) >>> 0).size > 1),
  );
  return supportsNumbers
    ? (key) => tryOrUndefined(() => toUint32(hash(key as Key))) ?? hashAsString(key)
    : hashAsString;
}
