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

/** Reads a little-endian 32-bit word. */
export function wordAt(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
}

/**
 * Distinct places for a key in order of preference, for algorithms that compute only the first. It rehashes the key a
 * limited number of times, then fills up from `all`. The limit does not depend on `wanted`, so a longer result begins
 * with the shorter one.
 *
 * @param wanted - at least 1, at most `count`
 * @param count - how many places there are
 */
export function rehashed<Place>(
  hash: number,
  wanted: number,
  count: number,
  place: (hash: number) => Place,
  all: () => readonly Place[],
): Iterable<Place> {
  const found = new Set([place(hash)]);
  // So many draws miss a given place with probability e^-4 while shares are equal.
  const attempts = 4 * count + 16;
  for (let attempt = 1; attempt <= attempts && found.size < wanted; attempt++)
    found.add(place(derive32(hash, attempt)));
  if (found.size === wanted) return found;
  const places = all();
  for (let step = 0; found.size < wanted; step++) found.add(places[(hash + step) % count]!);
  return found;
}
