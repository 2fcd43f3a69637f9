/** Encodes and decodes the records in the segment files of a file journal. */
import { crc32 } from 'node:zlib';
import type { JournalRecord } from '../../core/journal.ts';
import { protectionOfRecord } from './protection.ts';

/**
 * A record on the disk, a frame, little-endian:
 *
 * | bytes | what |
 * |---|---|
 * | 0-3 | CRC-32 of all that follows, begun with the salt of the journal |
 * | 4-7 | length of the data |
 * | 8-11 | distance back to the position of the first frame of the same write (the batch) |
 * | 12-19 | position of the frame in the journal, as a float64 |
 * | 20-27 | log index or 0, as a float64 |
 * | 28 | length of the group name |
 * | 29- | group name, then data |
 *
 * The position makes a frame recognisable wherever a search starts; the salt keeps data that looks like a frame from
 * being mistaken for one. A batch is written only after all earlier data is durable, so a valid frame proves that
 * everything before its batch had reached the disk.
 */
export const FRAME_HEADER_BYTES = 29;

/** The longest group name, in characters. */
const MAX_GROUP_LENGTH = 64;

/** The maximum data size of a record, which safely fits both the frame's length field and a single write. */
export const MAX_DATA_BYTES = 0x3fff_ffff;

/** The decoded header of a valid frame. */
export interface Frame {
  readonly position: number;
  /** Position of the first frame of the batch it was written with. */
  readonly batchStart: number;
  readonly index: number;
  readonly group: string;
  /** Size of the frame in bytes. */
  readonly size: number;
  /** The key that encrypted the data, if any; see protection.ts. */
  readonly protection: number;
}

/** The size of a record's frame in bytes. */
export function frameSize(record: JournalRecord): number {
  return FRAME_HEADER_BYTES + record.group.length + record.data.length;
}

/**
 * A scratch buffer for building frame headers with a `DataView`. The write methods of `Buffer` spend most of their time
 * checking arguments.
 */
const headerBuffer = /* @__PURE__ */ new ArrayBuffer(FRAME_HEADER_BYTES);
const headerBytes = /* @__PURE__ */ new Uint8Array(headerBuffer);
const headerView = /* @__PURE__ */ new DataView(headerBuffer);

/** Writes a frame at `offset` of `target`, which must be large enough; returns its size. */
export function encodeFrame(
  target: Buffer,
  offset: number,
  record: JournalRecord,
  location: { readonly position: number; readonly batchStart: number; readonly salt: number },
): number {
  const { group, index, data } = record;
  const size = frameSize(record);
  headerView.setUint32(4, data.length, true);
  headerView.setUint32(8, location.position - location.batchStart, true);
  headerView.setFloat64(12, location.position, true);
  headerView.setFloat64(20, index, true);
  headerBytes[28] = group.length;
  target.set(headerBytes, offset);
  for (let at = 0; at < group.length; at++) target[offset + FRAME_HEADER_BYTES + at] = group.charCodeAt(at);
  target.set(data, offset + FRAME_HEADER_BYTES + group.length);
  const checked = new Uint8Array(target.buffer, target.byteOffset + offset + 4, size - 4);
  target.writeUInt32LE(crc32(checked, location.salt), offset);
  return size;
}

/**
 * The size that a frame header claims, or 0 if the header is implausible. Needs {@link FRAME_HEADER_BYTES} at `offset`.
 */
export function claimedSize(source: Buffer, offset: number, position: number): number {
  const groupLength = source[offset + 28] ?? 0;
  const plausible =
    groupLength >= 1 && groupLength <= MAX_GROUP_LENGTH && source.readDoubleLE(offset + 12) === position;
  return plausible ? FRAME_HEADER_BYTES + groupLength + source.readUInt32LE(offset + 4) : 0;
}

/** The distance back to the start of the frame's batch, according to its unverified header. */
export function claimedDistance(header: Buffer): number {
  return header.readUInt32LE(8);
}

/** Decodes the frame of `size` bytes at `offset`. Returns undefined if its checksum does not match. */
export function decodeFrame(
  source: Buffer,
  offset: number,
  size: number,
  expected: { readonly position: number; readonly salt: number },
): Frame | undefined {
  const { position, salt } = expected;
  if (crc32(source.subarray(offset + 4, offset + size), salt) !== source.readUInt32LE(offset)) return undefined;
  const nameStart = offset + FRAME_HEADER_BYTES;
  const dataStart = nameStart + source.readUInt8(offset + 28);
  return {
    position,
    batchStart: position - source.readUInt32LE(offset + 8),
    index: source.readDoubleLE(offset + 20),
    group: source.toString('latin1', nameStart, dataStart),
    size,
    protection: protectionOfRecord(source, dataStart, offset + size),
  };
}

/** The record of a valid frame at `offset`. Its data shares the memory of `source`. */
export function recordOf(frame: Frame, source: Buffer, offset: number): JournalRecord {
  const start = offset + FRAME_HEADER_BYTES + frame.group.length;
  const data = new Uint8Array(source.buffer, source.byteOffset + start, offset + frame.size - start);
  return { group: frame.group, index: frame.index, data };
}
