import { describeValue, QuorateError } from './errors.ts';

/** The key of an entry in a collection. Numbers sort before strings. Strings sort by UTF-16 code unit, as with `<`. */
export type Key = string | number;

/**
 * Validates a key, and returns it as it will be after encoding: -0 becomes 0, and a lone surrogate becomes U+FFFD.
 *
 * @throws QuorateError with code `invalid-key`
 */
export function checkKey<K extends Key>(key: K): K {
  if (typeof key === 'string') return key.toWellFormed() as K;
  if (Number.isFinite(key)) return (key === 0 ? 0 : key) as K; // normalize -0
  throw new QuorateError('invalid-key', `the key is ${describeValue(key)}; it must be a string or a finite number`);
}
