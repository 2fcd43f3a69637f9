import { join } from 'node:path';
import { crc32 } from './crc32.js';
import type { OpenFile } from './file-layer.js';
import { checkFormat } from './format.js';
import { SharedFile } from './shared-file.js';

/**
 * A segment file begins with this header, little-endian: `QJSG`, format, position of the first frame (the base)
 * as a float64, and for a stub the position behind the frames it stands for, otherwise -1; then CRC-32 of all before.
 *
 * Positions count the bytes of all frames ever written, so the segments of a journal join without gaps from position 0.
 * Frames that nobody needs any more are replaced by a stub, a header without frames: the chain stays whole, and a file
 * that somebody removed by hand is noticed.
 */
export const SEGMENT_HEADER_BYTES = 28;

/**
 * How many zeros may be behind the frames of the last segment. They are written ahead: a write that lengthens a file costs
 * the file system a write of its own, and one over zeros does not.
 */
export const ZEROS_BYTES = 64 * 1024;

const MAGIC = 0x47534a51;
const NAME = /^segment-(\d{16})$/;

/** A file of frames that follow each other, or a stub in the place of some that are gone. */
export class Segment extends SharedFile {
  /** Position of the first frame. */
  readonly base: number;
  /** Position behind the last durable frame. */
  end: number;
  /** Whether it is a header only, standing for frames that were removed. */
  readonly stub: boolean;
  /** How far this journal has written the file, zeros behind the frames included; 0 when it has not. */
  size = 0;

  constructor(path: string, range: Pick<Segment, 'base' | 'end' | 'stub'>, file: OpenFile) {
    super(path, file);
    this.base = range.base;
    this.end = range.end;
    this.stub = range.stub;
  }

  /** The size of the file as far as it is in use. */
  get fileBytes(): number {
    return this.stub ? SEGMENT_HEADER_BYTES : this.offsetOf(this.end);
  }

  /** Cuts off the zeros behind the frames. A crash leaves them, and recovery does the same. */
  async trim(): Promise<void> {
    if (this.size > this.fileBytes) await this.file.truncate(this.fileBytes);
  }

  /** The byte in the file at which a position lies. */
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
 * Where a stub ends, -1 for a segment with frames, undefined when this is not a header with this base.
 *
 * @throws JournalError `journal-mismatch` when a later version wrote it
 */
export function decodeSegmentHeader(header: Buffer, path: string, base: number): number | undefined {
  const isHeader = header.readUInt32LE(24) === crc32(header.subarray(0, 24)) && header.readUInt32LE(0) === MAGIC;
  if (!isHeader) return undefined;
  checkFormat(path, header.readUInt32LE(4));
  return header.readDoubleLE(8) === base ? header.readDoubleLE(16) : undefined;
}
