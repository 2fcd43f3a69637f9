/** The odd number next to 2^32 divided by the golden ratio: its multiples are spread evenly over 32 bits. */
const GOLDEN = 0x9e37_79b9;

/**
 * The finalizer of MurmurHash3, fmix32: a bijection of 32 bits in which each bit of the input changes about half of those
 * of the output. Integers only, so the same everywhere.
 */
export function mix32(value: number): number {
  let h = value ^ (value >>> 16);
  h = Math.imul(h, 0x85eb_ca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2_ae35);
  return (h ^ (h >>> 16)) >>> 0;
}

/** Hash number `n` of those that are derived from one hash of a key, as if the key had been hashed with another seed. */
export function derive32(hash: number, n: number): number {
  return mix32(hash + Math.imul(n, GOLDEN));
}

// The steps of MurmurHash3 x86_32.

/** A word as it goes into the hash. */
export function scrambled(word: number): number {
  const product = Math.imul(word, 0xcc9e_2d51);
  return Math.imul((product << 15) | (product >>> 17), 0x1b87_3593);
}

/** The state after one more word. */
export function withWord(state: number, word: number): number {
  const mixed = state ^ scrambled(word);
  return (Math.imul((mixed << 13) | (mixed >>> 19), 5) + 0xe654_6b64) | 0;
}

/** The four bytes from a place on, the lowest first. */
export function wordAt(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
}
