import { checkHash, hashKey32, toKey, type KeyHash, type KeyLike } from './key.ts';

/** Hashes any lookup key to an unsigned 32-bit integer. */
export type LookupHash = (key: KeyLike) => number;

/** Checks the option `hash`, and adapts it for lookups. @throws InvalidOptionError */
export function lookupHash(hash: KeyHash): LookupHash {
  if (hash === hashKey32) return hashKey32;
  return (key) => checkHash(hash(toKey(key)));
}
