import { claimedDistance, claimedSize, FRAME_HEADER_BYTES, type Frame } from './record-format.js';
import { RecordScanner, type ScanRange } from './record-scanner.js';
import type { Segment } from './segment.js';

const WINDOW_BYTES = 1024 * 1024;

/** Disks write sectors of at least this size as a whole. */
const SECTOR_BYTES = 512;

/**
 * Decides whether the bytes from `range.from` on, where no valid frame is, are what a crash left of the last write, or
 * something else: damage to what was durable, or records of a form that this version does not know. Only the former may be
 * cut off.
 *
 * - A valid frame behind whose batch began later: it was written after everything before its batch was durable, so this
 *   is damage.
 * - Valid frames of the same batch behind: the pages of one write may reach the disk in any order, and a sector that
 *   did not reads as zeros. With such a sector it is a torn write.
 * - No valid frame behind: a torn write when a part of the first frame is not there, unless a header behind it speaks of a
 *   later batch.
 *
 * Looks at every byte offset, because the length in a damaged frame says nothing. O(rest of the file).
 */
export async function isTornWrite(segment: Segment, range: ScanRange): Promise<boolean> {
  const from = segment.offsetOf(range.from);
  let first: Frame | undefined;
  for await (const frame of validFrames(segment, range)) {
    if (frame.batchStart > range.from) return false;
    first ??= frame;
  }
  if (first !== undefined) {
    return lacksSector(segment, from, segment.offsetOf(first.position), segment.offsetOf(first.batchStart));
  }
  let size = 0;
  for await (const claimed of claimedFrames(segment, range)) {
    if (claimed.batchStart > range.from) return false;
    size ||= claimed.size;
  }
  return lacksPart(segment, from, from + (size || FRAME_HEADER_BYTES));
}

/**
 * Whether some of the bytes from `from` to `to` of the last file were never written: the file ends before, a sector reads as
 * zeros, or only zeros follow from one of them on.
 */
export async function lacksPart(segment: Segment, from: number, to: number): Promise<boolean> {
  const size = await segment.file.size();
  return to > size || (await lacksSector(segment, from, to, from)) || (await isBlank(segment, to - 1, size));
}

/** All valid frames from a position on, wherever they begin. */
async function* validFrames(segment: Segment, range: ScanRange): AsyncIterable<Frame> {
  let from = range.from;
  while (from < range.end) {
    const scanner = new RecordScanner(segment, { ...range, from });
    for (let next = scanner.next(); next !== 'bad' && next !== 'end'; next = scanner.next()) {
      if (next === 'more') await scanner.fill();
      else yield next;
    }
    from = await nextCandidate(segment, scanner.position + 1, range.end);
  }
}

/** The first position from `from` on where a frame header claims to be at its place; `end` when none does. */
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

/** Follows the headers from a position on by what they claim, though their frames are not valid. */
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

/** Whether a sector that overlaps the bytes from `from` to `to` reads as zeros from `begin` on, where its batch began. */
async function lacksSector(segment: Segment, from: number, to: number, begin: number): Promise<boolean> {
  const sector = Buffer.alloc(SECTOR_BYTES);
  for (let start = Math.floor(from / SECTOR_BYTES) * SECTOR_BYTES; start < to; start += SECTOR_BYTES) {
    const read = await segment.read(sector, start);
    if (sector.subarray(Math.max(0, begin - start), read).every((byte) => byte === 0)) return true;
  }
  return false;
}

/** Whether a file has only zeros from a byte on. */
async function isBlank(segment: Segment, from: number, size: number): Promise<boolean> {
  const window = Buffer.allocUnsafeSlow(Math.min(WINDOW_BYTES, size - from));
  for (let offset = from; offset < size; offset += window.length) {
    const read = await segment.read(window, offset);
    if (window.subarray(0, read).some((byte) => byte !== 0)) return false;
  }
  return true;
}
