import { crc32 } from '../../base/core/crc32.js';
import { encoder } from '../../base/core/utf8.js';

/** A short substitute for a string that is only compared for equality. This is a stored format. */
export function checksumOf(text: string): string {
  return `${text.length}:${crc32(encoder.encode(text))}`;
}
