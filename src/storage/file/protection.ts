/**
 * Tracks how the stored records are protected, so that a change of encryption leaves no old records behind. A
 * protection is the id of the key that encrypted the data, as a number, or {@link PLAIN}.
 */
import { SEALED } from '../../core/sealed.ts';

/** The protection of unencrypted data. */
const PLAIN = -1;

/** The protection of a record that has no content: it is empty, or was erased. */
const BLANK = -2;

/** The byte that fills the data of an erased record. No format of this library begins with two of them. */
export const ERASED_BYTE = 0xc1;

/** The size of the prefix of encrypted data that names its key. */
export const KEY_PREFIX_BYTES = 6;

/** The offset of the highest byte of an encrypted record's nonce counter, which is 0 for the first 2^40 records. */
const COUNTER_OFFSET = 18;

/** Consecutive records of one group with the same protection. Records of other groups may lie between them. */
export interface ProtectedRange {
  readonly protection: number;
  /** The position of the first record. */
  base: number;
  /** The position after the last record. */
  end: number;
}

/** The protection that the {@link KEY_PREFIX_BYTES} at `start` name. */
export function protectionAt(bytes: Uint8Array, start: number): number {
  if (bytes[start] !== SEALED[0] || bytes[start + 1] !== SEALED[1]) return PLAIN;
  return ((bytes[start + 2]! << 24) | (bytes[start + 3]! << 16) | (bytes[start + 4]! << 8) | bytes[start + 5]!) >>> 0;
}

/** The protection of the record data from `start` to `end`. The counter tells it from most other binary data. */
export function protectionOfRecord(bytes: Uint8Array, start: number, end: number): number {
  let at = start;
  while (at < end && bytes[at] === ERASED_BYTE) at++;
  if (at === end) return BLANK;
  return start + COUNTER_OFFSET < end && bytes[start + COUNTER_OFFSET] === 0 ? protectionAt(bytes, start) : PLAIN;
}

/** Adds a durable record to the ranges of its group. */
export function addToRanges(ranges: ProtectedRange[], protection: number, position: number, size: number): void {
  if (protection === BLANK) return;
  const last = ranges.at(-1);
  if (last?.protection === protection) last.end = position + size;
  else ranges.push({ protection, base: position, end: position + size });
}

/** The name of a protection in `keysInUse`. */
export function nameOfProtection(protection: number): string {
  return protection === PLAIN ? 'plain' : protection.toString(16).padStart(8, '0');
}
