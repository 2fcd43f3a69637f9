import zlib from 'node:zlib';
import { crc32 as portable } from '../../../base/core/crc32.ts';

/**
 * Computes a CRC-32 with `zlib.crc32`, which is several times faster than this library's portable implementation. Falls
 * back to the portable implementation on Node.js 21, 22.0 and 22.1, which lack `zlib.crc32`.
 */
export const crc32: (bytes: Uint8Array, previous?: number) => number = (zlib as Partial<typeof zlib>).crc32 ?? portable;
