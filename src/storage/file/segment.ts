/** Segment files, which hold the records of a file journal. A frame is one encoded record. */
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import type { OpenFile } from './file-layer.ts';
import { checkFormat } from './format.ts';
import { SharedFile } from './shared-file.ts';

/**
 * A segment file begins with this header, little-endian: `QJSG`, the format, the position of the first frame (the base)
 * as a float64, the end position for a stub or else -1, and a CRC-32 of the preceding bytes.
 *
 * Positions count the bytes of all frames ever written, so a journal's segments are contiguous from position 0. Frames
 * that are no longer needed are replaced by a stub, a header without frames. That keeps the chain complete, so a file
 * that was removed by hand is detected.
 */
export const SEGMENT_HEADER_BYTES = 28;

/**
 * How many zero bytes are preallocated after the last segment's frames. Extending a file costs the file system an extra
 * write, while overwriting zeros does not.
 */
export const PREALLOCATED_BYTES = 64 * 1024;

const MAGIC = 0x47534a51;
const NAME = /^segment-(\d{16})$/;

/** A file of consecutive frames, or a stub that replaces removed frames. */
export class Segment extends SharedFile {
  /** Position of the first frame. */
  readonly base: number;
  /** The position after the last durable frame. */
  end: number;
  /** Whether the file is only a header that stands in for removed frames. */
  readonly stub: boolean;
  /** How far this journal instance has written the file, including zero padding; 0 if it has not written to it. */
  size = 0;
  /** For a stub: the paths of the files that it has yet to replace on the disk, starting with its own path. */
  pendingPaths: readonly string[] | undefined;
  /** Set if the segment takes no more frames although it is not full. Resolves when the next segment may begin. */
  ended: Promise<void> | undefined;

  constructor(path: string, range: Pick<Segment, 'base' | 'end' | 'stub'>, file: OpenFile) {
    super(path, file);
    this.base = range.base;
    this.end = range.end;
    this.stub = range.stub;
  }

  /** The size of the file, excluding zero padding. */
  get fileBytes(): number {
    return this.stub ? SEGMENT_HEADER_BYTES : this.offsetOf(this.end);
  }

  /** Truncates the zero padding. After a crash, recovery does this instead. */
  async trim(): Promise<void> {
    if (this.size > this.fileBytes) await this.file.truncate(this.fileBytes);
  }

  /** Converts a journal position to a file offset. */
  offsetOf(position: number): number {
    return SEGMENT_HEADER_BYTES + position - this.base;
  }
}

/** The path of the segment that begins at a position. */
export function segmentPath(directory: string, base: number): string {
  return join(directory, `segment-${String(base).padStart(16, '0')}`);
}

/** The position at which the segment of this name begins; undefined when it is not the name of a segment. */
export function segmentBase(name: string): number | undefined {
  const digits = NAME.exec(name)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** The header of a segment of a journal with that format; `stubEnd` makes it a stub. */
export function encodeSegmentHeader(format: number, base: number, stubEnd = -1): Buffer {
  const header = Buffer.alloc(SEGMENT_HEADER_BYTES);
  header.writeUInt32LE(MAGIC, 0);
  header.writeUInt32LE(format, 4);
  header.writeDoubleLE(base, 8);
  header.writeDoubleLE(stubEnd, 16);
  header.writeUInt32LE(crc32(header.subarray(0, 24)), 24);
  return header;
}

/**
 * Returns a stub's end position, -1 for a regular segment, or undefined if the header is invalid or has another base.
 *
 * @throws JournalError `journal-mismatch` when a later version wrote it
 */
export function decodeSegmentHeader(header: Buffer, path: string, base: number): number | undefined {
  const isHeader = header.readUInt32LE(24) === crc32(header.subarray(0, 24)) && header.readUInt32LE(0) === MAGIC;
  if (!isHeader) return undefined;
  checkFormat(path, header.readUInt32LE(4));
  return header.readDoubleLE(8) === base ? header.readDoubleLE(16) : undefined;
}
