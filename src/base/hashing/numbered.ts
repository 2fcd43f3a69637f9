import { bytesOf } from './key.js';
import { mix32, scrambled, withWord, wordAt } from './mix.js';

const ZERO = 0x30;
const NINE = 0x39;
/** Spare bytes for the digits, and for reading a whole word past their end. */
const ROOM = 24;

/**
 * `hashKey32` of a text with 0, 1 ... `count` - 1 written behind it. Many times as fast as one by one: what does not
 * change is hashed once, and the digits are counted on in place.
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
    hash ^= scrambled(wordAt(bytes, at)); // what is behind the end is 0, and changes nothing
    hashes[number] = mix32(hash ^ end);
    end = countOn(bytes, start, end);
  }
  return hashes;
}

/** Adds 1 to the number whose digits are at these places. Returns where it ends now. */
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
