import { crc32 } from '../../core/crc32.ts';
import { encoder } from '../../core/utf8.ts';

/**
 * Returns the length and CRC-32 of a string, to store in its place when only equality matters. Checksums are persisted,
 * so the format must not change.
 */
export function checksumOf(text: string): string {
  return `${text.length}:${crc32(encoder.encode(text))}`;
}
