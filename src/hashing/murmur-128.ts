import murmur from 'murmurhash3js-revisited';

/**
 * MurmurHash3 x64_128, as 32 hexadecimal digits.
 *
 * In a file of its own, which the build keeps apart, since whoever imports the library has all of it in the bundle.
 */
export function murmur128(bytes: Uint8Array, seed: number): string {
  return murmur.x64.hash128(bytes, seed);
}
