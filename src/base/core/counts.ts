/** The maximum size of a varint. A safe integer has 53 bits, and each byte holds seven. */
export const MAX_VARINT_BYTES = 8;

/** A read position in a byte array. @group Inner */
export interface Cursor {
  at: number;
}

/**
 * Writes a non-negative safe integer, seven bits per byte, lowest first (LEB128). Returns the offset after the last
 * byte written.
 */
export function writeVarint(bytes: Uint8Array, at: number, value: number): number {
  let rest = value;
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
 * Reads an integer that {@link writeVarint} wrote, and moves the cursor past it. Returns -1 if the bytes are not a
 * valid varint.
 */
export function readVarint(bytes: Uint8Array, cursor: Cursor): number {
  let value = 0;
  let scale = 1;
  for (let i = 0; i < MAX_VARINT_BYTES; i++) {
    const byte = bytes[cursor.at++];
    if (byte === undefined) return -1;
    value += (byte & 0x7f) * scale;
    if (byte < 0x80) return Number.isSafeInteger(value) ? value : -1;
    scale *= 0x80;
  }
  return -1;
}
