import { checkFunction } from '../core/options.js';
import { warnOnce } from '../core/report.js';
import { bitsOf, hashKey32, toKey, type Key, type KeyHash, type KeyLike } from './key.js';

/** Gives 32 unsigned bits for any key that a lookup takes. */
export type LookupHash = (key: KeyLike) => number;

/** If this many different numbers have one hash, the function probably reads only text. */
const SAMPLES = 3;

/**
 * Checks the option `hash`, and adapts it for lookups. A user's function gets a number unchanged, since its text may
 * have another hash, and stored keys would move. Only a function that refuses the number gets the text.
 *
 * @throws InvalidOptionError
 */
export function lookupHash(hash: KeyHash): LookupHash {
  if (hash === hashKey32) return hashKey32;
  checkFunction('hash', hash, 'a function that returns a number for a key, such as hashKey32');
  const samples = new Map<KeyLike, number>();
  return (key) => {
    if (typeof key === 'string' || typeof key === 'object') return bitsOf(hash(key));
    const bits = hashNumber(hash, key);
    if (samples.size < SAMPLES) warnIfAllEqual(samples.set(key, bits));
    return bits;
  };
}

function hashNumber(hash: KeyHash, key: KeyLike): number {
  try {
    return bitsOf(hash(key as Key));
  } catch {
    return bitsOf(hash(toKey(key)));
  }
}

function warnIfAllEqual(samples: ReadonlyMap<KeyLike, number>): void {
  if (samples.size === SAMPLES && new Set(samples.values()).size === 1)
    warnOnce('numbers', 'invalid-option', () => 'hash gives one result for different numbers; pass String(key)');
}
