import { hashKey32, type KeyHash } from 'quorate/hashing';
import xxhash from 'xxhash-wasm';

/**
 * The available hash functions. `xxhash` shows how to plug in a custom hash whose compiled code must be loaded first.
 */
export const hashes: Readonly<Record<string, () => Promise<KeyHash>>> = {
  murmur3: async () => hashKey32,
  xxhash: async () => {
    const compiled = await xxhash();
    return (key, seed) => (typeof key === 'string' ? compiled.h32(key, seed) : compiled.h32Raw(key, seed));
  },
};
