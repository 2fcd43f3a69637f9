/** Estimates the memory of a MessagePack value without decoding it. The hexadecimal constants are type bytes. */
import { BYTE_ARRAY_BYTES, NEW_SHAPE_BYTES, OBJECT_BYTES } from './heap-quota.ts';

/** The memory of an item or a property's value, in a list that may have grown by half. */
const SLOT_BYTES = 16;

/** The memory of a short string's header, or of a number that is not a small integer. */
const BOX_BYTES = 24;

/** The sizes of the values with the type bytes 0xca to 0xd3: floats and integers. */
const NUMBER_BYTES = [4, 8, 1, 2, 4, 8, 1, 2, 4, 8];

/** Where a value ends, and how much memory it needs once it is decoded. */
export interface ScannedValue {
  readonly end: number;
  readonly memoryBytes: number;
}

/**
 * Scans the value that begins at `start`. It stops early at malformed bytes, where a decoder stops too. Each entry of a
 * map counts as if it had a new name, because names are not compared.
 */
export function scanMessagePack(bytes: Uint8Array, start = 0): ScannedValue {
  let [offset, memoryBytes] = [start, 0];
  const readLength = (width: number): number => {
    let length = 0;
    for (let left = 1 << width; left > 0; left--) length = 256 * length + (bytes[offset++] ?? 0);
    return length;
  };
  for (let pending = 1; pending > 0 && offset < bytes.length; pending--) {
    const type = bytes[offset++]!;
    memoryBytes += SLOT_BYTES;
    if (type < 0x80 || type >= 0xe0 || (type >= 0xc0 && type <= 0xc3)) continue;
    if (type < 0x90 || type >= 0xde) {
      const entries = type < 0x90 ? type & 0x0f : readLength(type - 0xdd);
      pending += 2 * entries;
      memoryBytes += OBJECT_BYTES + NEW_SHAPE_BYTES * Math.min(entries, bytes.length - offset);
    } else if (type < 0xa0 || type >= 0xdc) {
      const items = type < 0xa0 ? type & 0x0f : readLength(type - 0xdb);
      pending += items;
      memoryBytes += items === 0 ? OBJECT_BYTES : 3 * OBJECT_BYTES; // the first item allocates space for 17
    } else if (type < 0xc0 || type >= 0xd9) {
      const length = type < 0xc0 ? type & 0x1f : readLength(type - 0xd9);
      memoryBytes += BOX_BYTES + 2 * Math.max(0, Math.min(length, bytes.length - offset));
      offset += length;
    } else if (type <= 0xc6) {
      const length = readLength(type - 0xc4);
      offset += length;
      memoryBytes += BYTE_ARRAY_BYTES;
    } else if (type >= 0xca && type <= 0xd3) {
      offset += NUMBER_BYTES[type - 0xca]!;
      memoryBytes += BOX_BYTES;
    } else break; // an extension type
  }
  return { end: offset, memoryBytes };
}
