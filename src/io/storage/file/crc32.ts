import zlib from 'node:zlib';
import { crc32 as portable } from '../../../base/core/crc32.js';

/**
 * CRC-32: the function of Node.js if there is one, because it is several times as fast as this library's. Node.js 21,
 * 22.0 and 22.1 lack it.
 */
export const crc32: (bytes: Uint8Array, previous?: number) => number = (zlib as Partial<typeof zlib>).crc32 ?? portable;
