import { bytesOf } from './key.ts';
import { mix32, scrambleWord, mixWord, wordAt } from './mix.ts';

const ZERO = 0x30;
const NINE = 0x39;
/**
 * Extra buffer space after the prefix: for the decimal counter, and for reading a whole 32-bit word past its last
 * digit.
 */
const SPARE_BYTES = 24;

/**
 * Computes the MurmurHash3 value `hashKey32(prefix + i)` for each i from 0 to `count - 1`. Much faster than separate
 * calls: the prefix is hashed once, and the digits are incremented in place.
 */
export function hashSequence(prefix: string, count: number): Uint32Array {
  const hashes = new Uint32Array(count);
  const prefixBytes = bytesOf(prefix);
  const start = prefixBytes.length;
  const bytes = new Uint8Array(start + SPARE_BYTES);
  bytes.set(prefixBytes);
  const alignedLength = start - (start % 4);
  let state = 0;
  for (let at = 0; at < alignedLength; at += 4) state = mixWord(state, wordAt(bytes, at));

  bytes[start] = ZERO;
  for (let number = 0, end = start + 1; number < count; number++) {
    let hash = state;
    let at = alignedLength;
    for (; at + 4 <= end; at += 4) hash = mixWord(hash, wordAt(bytes, at));
    hash ^= scrambleWord(wordAt(bytes, at)); // the bytes after the end are 0, so they do not affect the hash
    hashes[number] = mix32(hash ^ end);
    end = incrementDigits(bytes, start, end);
  }
  return hashes;
}

/** Increments the decimal number in `bytes` from `start` to `end`. Returns its new end offset. */
function incrementDigits(bytes: Uint8Array, start: number, end: number): number {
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
