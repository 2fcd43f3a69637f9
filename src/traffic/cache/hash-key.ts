/** Mixes an integer so that each input bit affects all 32 output bits. */
export function mix(bits: number): number {
  let hash = Math.imul(bits ^ (bits >>> 16), 0x7feb_352d);
  hash = Math.imul(hash ^ (hash >>> 15), 0x846c_a68b);
  return (hash ^ (hash >>> 16)) >>> 0;
}

/** Hashes a string to an unsigned 32-bit integer. Different seeds give independent hashes. Not cryptographic. */
export function hashText(text: string, seed: number): number {
  let hash = mix(seed ^ text.length);
  for (let i = 0; i < text.length; i++) {
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x9e37_79b1);
    hash ^= hash >>> 15;
  }
  return mix(hash);
}
