import { mix32, scrambleWord, mixWord } from './mix.ts';

/**
 * Computes the MurmurHash3 value `hashKey32(head + tail, seed) | 0` for ASCII strings. It avoids concatenating and
 * encoding the strings, which takes several times as long as hashing them.
 */
export function hashAscii(head: string, tail: string, seed: number): number {
  let hash = seed | 0;
  let at = 0;
  for (; at + 4 <= head.length; at += 4) {
    const low = head.charCodeAt(at) | (head.charCodeAt(at + 1) << 8);
    hash = mixWord(hash, low | (head.charCodeAt(at + 2) << 16) | (head.charCodeAt(at + 3) << 24));
  }
  // Pack the rest of `head` and all of `tail` into 32-bit words, one character at a time.
  let block = 0;
  for (; at < head.length + tail.length; at++) {
    block |= (at < head.length ? head.charCodeAt(at) : tail.charCodeAt(at - head.length)) << (8 * (at % 4));
    if (at % 4 < 3) continue;
    hash = mixWord(hash, block);
    block = 0;
  }
  return mix32(hash ^ scrambleWord(block) ^ at) | 0;
}
