/** How many bytes the largest count takes: 53 bits, seven in each. */
export const MAX_COUNT_BYTES = 8;

/** A read position in a byte array. @group Inner */
export interface Cursor {
  at: number;
}

/** Writes a safe integer from 0, seven bits in each byte, the lowest first (LEB128). Returns the place behind it. */
export function writeCount(bytes: Uint8Array, at: number, count: number): number {
  let rest = count;
  while (rest >= 0x80) {
    bytes[at++] = rest | 0x80; // its lowest bits; `%` would be a slow division for times and other large counts
    rest = Math.floor(rest / 0x80);
  }
  bytes[at++] = rest;
  return at;
}

/** Reads what {@link writeCount} wrote, and moves the cursor behind it; -1 when there is no count. */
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
