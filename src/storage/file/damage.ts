/**
 * Tells a torn write from corruption when recovery finds invalid bytes in the journal's last segment file. Records are
 * stored as frames, and are written in batches with one fsync each. Every frame records where its batch starts.
 */
import { claimedDistance, claimedSize, FRAME_HEADER_BYTES, type Frame } from './record-format.ts';
import { RecordScanner, type ScanRange } from './record-scanner.ts';
import type { Segment } from './segment.ts';

const WINDOW_BYTES = 1024 * 1024;

/** Disks write sectors of at least this size as a whole. */
const SECTOR_BYTES = 512;

/**
 * Classifies the invalid bytes at `range.from`. Only a torn write, left by a crash, may be truncated. Anything else is
 * corruption of durable data, or a record format that this version does not know.
 *
 * - A valid frame of a later batch follows: corruption, because a batch is written only after all earlier data is
 *   durable.
 * - Valid frames of the same batch follow: a torn write if a sector reads as zeros, because the pages of one write may
 *   reach the disk in any order.
 * - No valid frame follows: a torn write if part of the first frame is missing, unless a following header refers to a
 *   later batch.
 *
 * Scans every byte offset, because the length in a damaged frame cannot be trusted. O(rest of the file).
 */
export async function isTornWrite(segment: Segment, range: ScanRange): Promise<boolean> {
  const from = segment.offsetOf(range.from);
  let first: Frame | undefined;
  for await (const frame of validFrames(segment, range)) {
    if (frame.batchStart > range.from) return false;
    first ??= frame;
  }
  if (first !== undefined) {
    return hasZeroedSector(segment, from, segment.offsetOf(first.position), segment.offsetOf(first.batchStart));
  }
  let size = 0;
  for await (const claimed of claimedFrames(segment, range)) {
    if (claimed.batchStart > range.from) return false;
    size ||= claimed.size;
  }
  return hasUnwrittenBytes(segment, from, from + (size || FRAME_HEADER_BYTES));
}

/**
 * Whether part of a byte range in the last file was never written: the file is too short, a sector reads as zeros, or
 * the file is all zeros from some point in the range.
 */
export async function hasUnwrittenBytes(segment: Segment, from: number, to: number): Promise<boolean> {
  const size = await segment.file.size();
  return to > size || (await hasZeroedSector(segment, from, to, from)) || (await isBlank(segment, to - 1, size));
}

/** All valid frames from a position on, wherever they begin. */
async function* validFrames(segment: Segment, range: ScanRange): AsyncIterable<Frame> {
  let from = range.from;
  while (from < range.end) {
    const scanner = new RecordScanner(segment, { ...range, from });
    for (let next = scanner.next(); next !== 'invalid' && next !== 'end'; next = scanner.next()) {
      if (next === 'need-more') await scanner.fill();
      else yield next;
    }
    from = await nextCandidate(segment, scanner.position + 1, range.end);
  }
}

/** The first position at or after `from` with a frame header that states that same position; `end` if there is none. */
async function nextCandidate(segment: Segment, from: number, end: number): Promise<number> {
  const window = Buffer.allocUnsafeSlow(Math.min(WINDOW_BYTES, Math.max(0, end - from)));
  let position = from;
  while (position + FRAME_HEADER_BYTES <= end) {
    const candidates = (await segment.read(window, segment.offsetOf(position))) - FRAME_HEADER_BYTES + 1;
    if (candidates <= 0) break;
    for (let offset = 0; offset < candidates; offset += 1) {
      if (claimedSize(window, offset, position + offset) > 0) return position + offset;
    }
    position += candidates;
  }
  return end;
}

/** Walks frame headers using their unverified lengths, even though the frames are invalid. */
async function* claimedFrames(
  segment: Segment,
  { from, end }: ScanRange,
): AsyncIterable<Pick<Frame, 'batchStart' | 'size'>> {
  const header = Buffer.alloc(FRAME_HEADER_BYTES);
  for (let position = from; position + FRAME_HEADER_BYTES <= end;) {
    await segment.read(header, segment.offsetOf(position));
    const size = claimedSize(header, 0, position);
    if (size === 0) return;
    yield { batchStart: position - claimedDistance(header), size };
    position += size;
  }
}

/**
 * Whether a sector that overlaps the range reads as zeros, ignoring bytes before `batchOffset`, where the batch starts.
 */
async function hasZeroedSector(segment: Segment, from: number, to: number, batchOffset: number): Promise<boolean> {
  const sector = Buffer.alloc(SECTOR_BYTES);
  for (let start = Math.floor(from / SECTOR_BYTES) * SECTOR_BYTES; start < to; start += SECTOR_BYTES) {
    const read = await segment.read(sector, start);
    if (sector.subarray(Math.max(0, batchOffset - start), read).every((byte) => byte === 0)) return true;
  }
  return false;
}

/** Whether the file contains only zeros from offset `from` to its end. */
async function isBlank(segment: Segment, from: number, size: number): Promise<boolean> {
  const window = Buffer.allocUnsafeSlow(Math.min(WINDOW_BYTES, size - from));
  for (let offset = from; offset < size; offset += window.length) {
    const read = await segment.read(window, offset);
    if (window.subarray(0, read).some((byte) => byte !== 0)) return false;
  }
  return true;
}
