/**
 * The maximum encoded size of a count, which is a non-negative integer in variable-length encoding. A safe integer has
 * 53 bits, and each byte holds seven.
 */
export const MAX_COUNT_BYTES = 8;

/** A read position in a byte array. */
export interface Cursor {
  at: number;
}

/**
 * Writes a non-negative safe integer, seven bits per byte, lowest first (LEB128). Returns the offset after the last
 * byte written.
 */
export function writeCount(bytes: Uint8Array, at: number, count: number): number {
  let rest = count;
  while (rest >= 0x80) {
    // Sets the continuation bit. The array keeps only the low byte, so `% 0x80` is not needed; it would be slow for
    // large values such as timestamps.
    bytes[at++] = rest | 0x80;
    rest = Math.floor(rest / 0x80);
  }
  bytes[at++] = rest;
  return at;
}

/**
 * Reads an integer that {@link writeCount} wrote, and moves the cursor past it. Returns -1 if the bytes are not a valid
 * count.
 */
export function readCount(bytes: Uint8Array, cursor: Cursor): number {
  let count = 0;
  let scale = 1;
  for (let i = 0; i < MAX_COUNT_BYTES; i++) {
    const byte = bytes[cursor.at++];
    if (byte === undefined) return -1;
    count += (byte & 0x7f) * scale;
    if (byte < 0x80) return Number.isSafeInteger(count) ? count : -1;
    scale *= 0x80;
  }
  return -1;
}
