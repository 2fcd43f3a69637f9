import { describeValue, QuorateError } from './errors.js';

/** The key of an entry in a collection. Numbers sort before strings. Strings sort by UTF-16 code unit, as with `<`. */
export type Key = string | number;

/** A key that survives encoding as it is. @throws QuorateError with code `invalid-key` */
export function checkKey<K extends Key>(key: K): K {
  if (typeof key === 'string') return wellFormed(key) as K;
  if (Number.isFinite(key)) return (key === 0 ? 0 : key) as K; // not -0
  throw new QuorateError('invalid-key', `the key is ${describeValue(key)}; it must be a string or a finite number`);
}

/** What newer engines have, without going through the text where all its characters are Latin. */
interface ModernText {
  isWellFormed?(): boolean;
}

/** Half of a character of two units, which no encoding of texts has, becomes U+FFFD. */
export function wellFormed(text: string): string {
  if ((text as ModernText).isWellFormed?.() === true) return text;
  return text.replace(/\p{Surrogate}/gu, '\uFFFD');
}
