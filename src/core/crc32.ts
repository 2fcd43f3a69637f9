/** The lookup table for the CRC-32 of IEEE 802.3: reflected, with the polynomial 0xedb88320. */
const TABLE = /* @__PURE__ */ Uint32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0xedb88320 : crc >>> 1;
  return crc;
});

/**
 * Returns the CRC-32 checksum of zlib, gzip and Ethernet: a number from 0 to 2^32 - 1. Takes O(length) time, and uses a
 * table of one kilobyte.
 *
 * @param previous - the CRC-32 of the preceding bytes, to continue a checksum; 0 to start one
 */
export function crc32(bytes: ArrayLike<number>, previous = 0): number {
  let crc = ~previous;
  for (let i = 0; i < bytes.length; i++) crc = TABLE[(crc ^ bytes[i]!) & 255]! ^ (crc >>> 8);
  return ~crc >>> 0;
}

/** Like {@link crc32}, for the four bytes of a 32-bit number in little-endian order. */
export function crc32Word(word: number, previous = 0): number {
  let crc = ~previous ^ word;
  for (let i = 0; i < 4; i++) crc = TABLE[crc & 255]! ^ (crc >>> 8);
  return ~crc >>> 0;
}
