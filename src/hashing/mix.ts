/** The odd number closest to 2^32 divided by the golden ratio. Its multiples are spread evenly over 32 bits. */
const GOLDEN = 0x9e37_79b9;

/**
 * The MurmurHash3 finalizer, fmix32: a 32-bit bijection in which each input bit flips about half of the output bits.
 * Uses only integer operations, so it is portable.
 */
export function mix32(value: number): number {
  let h = value ^ (value >>> 16);
  h = Math.imul(h, 0x85eb_ca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2_ae35);
  return (h ^ (h >>> 16)) >>> 0;
}

/** Derives the `n`th hash from a key's hash, as if the key had been hashed with another seed. */
export function derive32(hash: number, n: number): number {
  return mix32(hash + Math.imul(n, GOLDEN));
}

// The steps of MurmurHash3 x86_32.

/** Scrambles a 32-bit input word before it is mixed into the state. */
export function scrambleWord(word: number): number {
  const product = Math.imul(word, 0xcc9e_2d51);
  return Math.imul((product << 15) | (product >>> 17), 0x1b87_3593);
}

/** Mixes one 32-bit word into the hash state, and returns the new state. */
export function mixWord(state: number, word: number): number {
  const mixed = state ^ scrambleWord(word);
  return (Math.imul((mixed << 13) | (mixed >>> 19), 5) + 0xe654_6b64) | 0;
}

/** Reads a little-endian 32-bit word. */
export function wordAt(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
}

/**
 * Returns distinct nodes for a key in order of preference, for algorithms that compute only the first node. It rehashes
 * the key a limited number of times, then fills up from `all`. The limit does not depend on `wanted`, so a shorter
 * result is a prefix of a longer one.
 *
 * @param wanted - at least 1, at most `count`
 * @param count - the total number of nodes
 */
export function rankByRehashing<Node>(
  hash: number,
  wanted: number,
  count: number,
  nodeOf: (hash: number) => Node,
  all: () => readonly Node[],
): Iterable<Node> {
  const found = new Set([nodeOf(hash)]);
  // With equal shares, this many attempts miss a given node with probability e^-4.
  const attempts = 4 * count + 16;
  for (let attempt = 1; attempt <= attempts && found.size < wanted; attempt++)
    found.add(nodeOf(derive32(hash, attempt)));
  if (found.size === wanted) return found;
  const nodes = all();
  for (let step = 0; found.size < wanted; step++) found.add(nodes[(hash + step) % count]!);
  return found;
}
