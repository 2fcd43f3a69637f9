import { bytesOf } from './key.js';
import { mix32, scrambled, withWord, wordAt } from './mix.js';

const ZERO = 0x30;
const NINE = 0x39;
/** Spare bytes for the digits, and for reading a whole word past their end. */
const ROOM = 24;

/**
 * Computes `hashKey32(prefix + i)` for each i from 0 to `count - 1`. Much faster than separate calls: the prefix is
 * hashed once, and the digits are incremented in place.
 */
export function hashNumbered(text: string, count: number): Uint32Array {
  const hashes = new Uint32Array(count);
  const beginning = bytesOf(text);
  const start = beginning.length;
  const bytes = new Uint8Array(start + ROOM);
  bytes.set(beginning);
  const fixed = start - (start % 4);
  let state = 0;
  for (let at = 0; at < fixed; at += 4) state = withWord(state, wordAt(bytes, at));

  bytes[start] = ZERO;
  for (let number = 0, end = start + 1; number < count; number++) {
    let hash = state;
    let at = fixed;
    for (; at + 4 <= end; at += 4) hash = withWord(hash, wordAt(bytes, at));
    hash ^= scrambled(wordAt(bytes, at)); // the bytes after the end are 0, so they do not affect the hash
    hashes[number] = mix32(hash ^ end);
    end = countOn(bytes, start, end);
  }
  return hashes;
}

/** Increments the decimal number in `bytes` from `start` to `end`. Returns its new end offset. */
function countOn(bytes: Uint8Array, start: number, end: number): number {
  let at = end - 1;
  while (at >= start && bytes[at] === NINE) bytes[at--] = ZERO;
  if (at >= start) {
    bytes[at]!++;
    return end;
  }
  bytes[start] = ZERO + 1;
  bytes[end] = ZERO;
  return end + 1;
}
