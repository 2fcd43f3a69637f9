/**
 * Recovery, which runs each time a file journal is opened. It loads the newest checkpoint of each group (log), then
 * scans the segment files and indexes their frames (encoded records). A checkpoint's boundary is the position up to
 * which it replaces records.
 */
import { basename, join } from 'node:path';
import { Lifetime } from '../../core/waiting/index.ts';
import { checkpointPath, openCheckpoint, parseCheckpointName } from './checkpoint-file.ts';
import { isTornWrite, hasUnwrittenBytes } from './damage.ts';
import { corruption, missingFile } from './errors.ts';
import type { GroupState } from './group-state.ts';
import { METADATA_NAME } from './metadata.ts';
import { addToRanges } from './protection.ts';
import type { Frame } from './record-format.ts';
import { RecordScanner } from './record-scanner.ts';
import {
  decodeSegmentHeader,
  encodeSegmentHeader,
  Segment,
  SEGMENT_HEADER_BYTES,
  segmentBase,
  segmentPath,
} from './segment.ts';
import type { JournalState } from './store.ts';

const COPY_BYTES = 1024 * 1024;

/**
 * Rebuilds the in-memory state from a journal's files, truncates a torn last write, and removes the `unfinished` files.
 * No file changes until the whole journal has been validated.
 *
 * If a process crashed before its fsync, the data read here may exist only in the page cache. It is about to be treated
 * as durable, so it is synced first: the directory before superseded files are removed, and the last batch before any
 * caller reads it.
 */
export async function recover(
  journal: JournalState,
  names: readonly string[],
  unfinished: readonly string[] = [],
): Promise<void> {
  await journal.fileLayer.syncDirectory(journal.directory, 'recovered-directory');
  const superseded = [...(await loadCheckpoints(journal, names)), ...(await loadSegments(journal, names))];
  const last = journal.segments.at(-1);
  let batchStart = 0;
  for (const segment of journal.segments) {
    if (!segment.stub) batchStart = await loadFrames(journal, segment, segment === last);
  }
  for (const group of journal.groups.values()) checkGroupComplete(journal, group);
  await checkEnd(journal);
  for (const name of [...unfinished, ...superseded]) await journal.fileLayer.remove(join(journal.directory, name));
  if (last?.stub === false) await repairTail(last, batchStart, journal.metadata.format);
}

/** Whether a file belongs to the journal. Other files in the directory are left alone. */
export function isJournalFile(name: string): boolean {
  return name === METADATA_NAME || segmentBase(name) !== undefined || parseCheckpointName(name) !== undefined;
}

/**
 * Whether a file holds stream records that checkpoints refer to. The journal ignores such files, but backups include
 * them.
 */
export function isAttached(name: string): boolean {
  return name.endsWith('.records');
}

/** Loads the newest checkpoint of each group. Returns the file names of superseded checkpoints, for removal. */
async function loadCheckpoints(journal: JournalState, names: readonly string[]): Promise<string[]> {
  const newest = new Map<string, { readonly name: string; readonly sequence: number }>();
  const superseded: string[] = [];
  for (const name of names) {
    const parsed = parseCheckpointName(name);
    if (parsed === undefined) continue;
    const other = newest.get(parsed.group);
    const isNewer = other === undefined || other.sequence < parsed.sequence;
    if (isNewer) newest.set(parsed.group, { name, sequence: parsed.sequence });
    const older = isNewer ? other?.name : name;
    if (older !== undefined) superseded.push(older);
  }
  requireCheckpoints(journal, newest);
  for (const { name } of newest.values()) {
    const checkpoint = await openCheckpoint(journal.fileLayer, join(journal.directory, name));
    const { first, last, next } = checkpoint.footer;
    const group = journal.group(checkpoint.footer.group);
    group.checkpoint = checkpoint;
    group.entries.reserve(first, last);
    group.next = next ?? Infinity;
  }
  return superseded;
}

/** Checks that each checkpoint listed in the metadata, or a newer one, still exists. */
function requireCheckpoints(journal: JournalState, newest: ReadonlyMap<string, { readonly sequence: number }>): void {
  for (const [group, sequence] of Object.entries(journal.metadata.checkpoints)) {
    const path = checkpointPath(journal.directory, group, sequence);
    const found = newest.get(parseCheckpointName(basename(path))?.group ?? '');
    if (found !== undefined && found.sequence >= sequence) continue;
    throw missingFile(path, `group ${group} had this checkpoint, and neither it nor a newer one is there`);
  }
}

/**
 * Opens the segments, which must be contiguous. Returns the file names of segments that a stub (a header-only file that
 * stands in for freed segments) has already replaced.
 */
async function loadSegments(journal: JournalState, names: readonly string[]): Promise<string[]> {
  const superseded: string[] = [];
  const bases = names.map(segmentBase).filter((base) => base !== undefined);
  bases.sort((a, b) => a - b);
  let expected = 0;
  for (const base of bases) {
    const path = segmentPath(journal.directory, base);
    const previous = journal.segments.at(-1);
    if (base < expected && previous?.stub === true) {
      superseded.push(basename(path));
      continue;
    }
    if (base !== expected) throw await brokenChainError(journal, previous, path, base);
    const segment = await openSegment(journal, base, base === bases.at(-1));
    journal.segments.push(segment);
    expected = segment.end;
  }
  return superseded;
}

/**
 * The error for segments that are not contiguous: the previous segment has the wrong length, or a segment is missing.
 */
async function brokenChainError(
  journal: JournalState,
  previous: Segment | undefined,
  path: string,
  base: number,
): Promise<Error> {
  const expected = previous?.end ?? 0;
  const missing = missingFile(segmentPath(journal.directory, expected), `the next segment there is ${basename(path)}`);
  if (previous === undefined) return missing;
  const scanner = new RecordScanner(previous, { from: previous.base, end: expected, salt: journal.salt });
  let next = previous.stub ? 'end' : scanner.next();
  while (next !== 'end' && next !== 'invalid') {
    if (next === 'need-more') await scanner.fill();
    next = scanner.next();
  }
  if (next === 'end' && base > expected) return missing;
  const offset = previous.stub ? 0 : previous.offsetOf(scanner.position);
  return corruption(previous.path, offset, `it does not end where ${basename(path)} begins`);
}

async function openSegment(journal: JournalState, base: number, isLast: boolean): Promise<Segment> {
  const path = segmentPath(journal.directory, base);
  const file = await journal.fileLayer.open(path, 'update', true);
  return Lifetime.closeOnFailure(file, async () => {
    const header = Buffer.alloc(SEGMENT_HEADER_BYTES);
    await file.read(header, 0);
    const stubEnd = decodeSegmentHeader(header, path, base);
    const isStub = stubEnd !== undefined && stubEnd >= 0;
    const end = isStub ? stubEnd : Math.max(base, base + (await file.size()) - SEGMENT_HEADER_BYTES);
    const segment = new Segment(path, { base, end, stub: isStub }, file);
    if (stubEnd === undefined) await dropTornHeader(journal, segment, isLast);
    return segment;
  });
}

/**
 * Handles an invalid segment header. If a crash tore the header of the last segment, the segment is emptied, including
 * the first batch, which was written with the header. Anything else throws as corruption.
 */
async function dropTornHeader(journal: JournalState, segment: Segment, isLast: boolean): Promise<void> {
  const range = { from: segment.base, end: segment.end, salt: journal.salt };
  const isTorn =
    isLast && (await hasUnwrittenBytes(segment, 0, SEGMENT_HEADER_BYTES)) && (await isTornWrite(segment, range));
  if (!isTorn) throw corruption(segment.path, 0, 'its header is damaged');
  segment.end = segment.base;
}

/** Indexes a segment's frames, and returns the start position of its last batch. */
async function loadFrames(journal: JournalState, segment: Segment, isLast: boolean): Promise<number> {
  const scanner = new RecordScanner(segment, { from: segment.base, end: segment.end, salt: journal.salt });
  let batchStart = segment.base;
  for (let next = scanner.next(); next !== 'end'; next = scanner.next()) {
    if (next === 'invalid') {
      await dropTornTail(journal, segment, scanner.position, isLast);
      break;
    } else if (next === 'need-more') {
      await scanner.fill();
    } else {
      indexFrame(journal, segment, next);
      batchStart = next.batchStart;
    }
  }
  return batchStart;
}

/**
 * Adds a frame to its group's index.
 *
 * Frames arrive in append order, but some are missing because their segments were freed, or because they were
 * overwritten while a checkpoint was being written. A missing entry was always obsolete: dropped by a checkpoint, or
 * overwritten by an entry at the same or a lower index. So an entry whose predecessor is missing is obsolete too, and
 * is skipped. Before a checkpoint's boundary, the last frame for each kept index wins.
 */
function indexFrame(journal: JournalState, segment: Segment, frame: Frame): void {
  const { index, position, size } = frame;
  const group = journal.group(frame.group);
  addToRanges(group.ranges, frame.protection, position, size);
  if (index === 0) {
    if (position >= group.boundary) group.unindexed.put(group.unindexed.last + 1, position, size);
  } else if (position < group.boundary) {
    const { first, last } = group.checkpoint!.footer;
    if (index >= first && index <= last) group.entries.fill(index, position, size);
  } else if (index <= group.next) {
    if (group.entries.accepts(index)) group.entries.put(index, position, size);
    group.next = index + 1;
  } else if (!journal.segments.some((other) => other.stub)) {
    throw corruption(segment.path, segment.offsetOf(position), `the entry before entry ${index} is missing`);
  }
}

async function dropTornTail(journal: JournalState, segment: Segment, position: number, isLast: boolean): Promise<void> {
  const range = { from: position, end: segment.end, salt: journal.salt };
  if (!isLast || !(await isTornWrite(segment, range))) {
    const problem = 'a record there is damaged or has an unknown format, and a crash cannot have caused this';
    throw corruption(segment.path, segment.offsetOf(position), problem);
  }
  segment.end = position;
}

/**
 * Truncates the file after the last batch, then rewrites and syncs that batch. After a failed fsync the OS may mark
 * pages clean that never reached the disk, so a sync alone would do nothing. Only the last batch can be affected, since
 * nothing is written after a failure.
 */
async function repairTail(segment: Segment, batchStart: number, format: number): Promise<void> {
  const end = segment.offsetOf(segment.end);
  if ((await segment.file.size()) !== end) await segment.file.truncate(end);
  if (segment.end === segment.base) await segment.file.write(encodeSegmentHeader(format, segment.base), 0);
  let offset = segment.offsetOf(batchStart);
  const chunk = Buffer.allocUnsafeSlow(Math.min(COPY_BYTES, end - offset));
  while (offset < end) {
    const part = chunk.subarray(0, end - offset);
    await segment.read(part, offset);
    await segment.file.write(part, offset);
    offset += part.length;
  }
  await segment.file.sync('recovered-tail');
}

/** Checks that the journal is at least as long as at its last clean close. A crash cannot lose those records. */
async function checkEnd({ metadata, segments, directory, end }: JournalState): Promise<void> {
  const { minEnd = 0, takenAt } = metadata;
  if (end >= minEnd) return;
  const when = takenAt === undefined ? 'it was last closed' : 'this backup was taken';
  const problem = `the journal ends at position ${end}, but reached ${minEnd} when ${when}`;
  const remedy = 'If no other copy exists, "quorate journal backup --accept-truncated" saves what is left';
  const next = segmentPath(directory, end);
  const last = segments.at(-1);
  if (last === undefined || last.stub) throw missingFile(next, `${problem}. ${remedy}`);
  const looksComplete = last.end > last.base && (await last.file.size()) === last.fileBytes;
  const why = looksComplete ? `was truncated, or ${basename(next)} is missing` : 'was truncated or damaged';
  throw corruption(last.path, last.fileBytes, `${problem}. This file ${why}. ${remedy}`);
}

/** Checks that the journal still has all records that a group's checkpoint relies on. */
function checkGroupComplete(journal: JournalState, group: GroupState): void {
  if (group.checkpoint === undefined) return;
  const { path, footer } = group.checkpoint;
  if (footer.boundary > journal.end) {
    const nextSegmentPath = segmentPath(journal.directory, journal.end);
    throw missingFile(nextSegmentPath, `${basename(path)} needs the records up to position ${footer.boundary}`);
  }
  const missing = group.entries.firstMissing();
  if (missing >= 0) throw corruption(path, 0, `it needs entry ${missing}, which is not in the journal`);
}
