import { createHash } from 'node:crypto';
import type { NodesLike } from './consistent-hash.ts';
import { KetamaRing } from './ketama.ts';

/**
 * Returns the MD5 hash of bytes, for `KetamaRing`. Do not use it for security: collisions are easy to create. Throws if
 * OpenSSL has no MD5, as in FIPS mode.
 */
export function md5(bytes: Uint8Array): Uint8Array {
  return createHash('md5').update(bytes).digest();
}

/** A {@link KetamaRing} with Node.js's MD5 implementation. @throws InvalidOptionError */
export function ketamaRing(nodes: NodesLike = []): KetamaRing {
  return new KetamaRing(nodes, { md5 });
}
