/**
 * Erases the records that a change of encryption has left behind. A protection (a key, or none) is retired when no live
 * record or checkpoint has it. Its records may share a segment with live records, so that segment is replaced by a copy
 * in which their data is overwritten. The frames keep their positions and headers, so recovery is unaffected.
 */
import { join } from 'node:path';
import type { BatchWriter } from './batch-writer.ts';
import { corruption } from './errors.ts';
import type { OpenFile } from './file-layer.ts';
import type { GroupState } from './group-state.ts';
import { METADATA_NAME, TEMPORARY_SUFFIX, writeMetadata } from './metadata.ts';
import { ERASED_BYTE, KEY_PREFIX_BYTES, protectionAt, type ProtectedRange } from './protection.ts';
import { isNeeded } from './reclaim.ts';
import { encodeFrame, type Frame } from './record-format.ts';
import { RecordScanner } from './record-scanner.ts';
import { encodeSegmentHeader, Segment } from './segment.ts';
import type { JournalState } from './store.ts';

/** The free space that a copy must leave for the appends that run meanwhile. */
const SPARE_BYTES = 8 << 20;

/** A range without live records. It has its own `end`, because an append may extend `source` meanwhile. */
export interface DeadRange extends Readonly<ProtectedRange> {
  readonly group: GroupState;
  readonly source: ProtectedRange;
}

/**
 * Erases all records with a retired protection. Must not run concurrently with `reclaim`.
 *
 * Never rejects: no stored data depends on a copy, so the next call retries after an error such as a full disk.
 *
 * @returns the ranges that may still be on the disk
 */
export async function eraseRetired(journal: JournalState, batches: BatchWriter): Promise<DeadRange[]> {
  const retired = await findRetired(journal);
  if (retired.length > 0 && !(await erase(journal, batches, retired).catch(() => false))) return retired;
  for (const { source, end } of retired) source.base = end;
  const stored = journal.segments.filter(({ stub, pendingPaths }) => !stub || pendingPaths !== undefined);
  for (const group of journal.groups.values()) {
    group.ranges = group.ranges.filter((range) => stored.some((segment) => overlap(segment, range)));
  }
  return [];
}

/** Returns the ranges of all retired protections. Changes no file. */
export async function findRetired(journal: JournalState): Promise<DeadRange[]> {
  const live = new Set<number>();
  const dead: DeadRange[] = [];
  for (const group of journal.groups.values()) {
    for (const range of group.ranges) {
      if (live.has(range.protection) || isNeeded([group], range)) live.add(range.protection);
      else dead.push({ ...range, group, source: range });
    }
  }
  const retired = new Set(dead.map(({ protection }) => protection).filter((protection) => !live.has(protection)));
  for (const { checkpoint } of journal.groups.values()) {
    if (retired.size === 0) break;
    // If a checkpoint is unreadable, its protection counts as retired. That is safe, since only dead records are erased.
    await checkpoint?.protection().then(
      (protection) => retired.delete(protection),
      () => undefined,
    );
  }
  return dead.filter(({ protection }) => retired.has(protection));
}

/** The protection of a checkpoint that could not be removed. A file that cannot be read counts as unencrypted. */
export async function protectionOfFile({ fileLayer }: JournalState, path: string): Promise<number> {
  const prefix = new Uint8Array(KEY_PREFIX_BYTES);
  const read = (file: OpenFile): Promise<number> => file.read(prefix, 0).finally(() => file.close());
  await Promise.allSettled([fileLayer.open(path, 'read').then(read)]);
  return protectionAt(prefix, 0);
}

/** Resolves to whether all records in the ranges are gone. */
async function erase(journal: JournalState, batches: BatchWriter, ranges: readonly DeadRange[]): Promise<boolean> {
  const { fileLayer, directory, failure } = journal;
  if (failure !== undefined) return false;
  const segments = journal.segments.filter((segment) => ranges.some((range) => overlap(segment, range)));
  const files = segments.filter(({ stub }) => !stub);
  // A copy must not take the last free space, because a failed append stops the journal.
  const neededBytes = files.reduce((most, { fileBytes }) => Math.max(most, fileBytes + SPARE_BYTES), 0);
  if (((await fileLayer.freeBytes?.(directory)) ?? Infinity) < neededBytes) return false;
  const isErased = matchFrames(ranges);
  // A new metadata file makes a backup that is opening the files start again. Otherwise the backup could have an erased
  // entry, but lack the newer segment with the entry that replaced it.
  await writeMetadata(fileLayer, join(directory, METADATA_NAME), journal.currentMetadata());
  for (const segment of files) {
    if (segment === journal.segments.at(-1)) await batches.endSegment(segment);
    await replaceByCopy(journal, segment, isErased);
  }
  await journal.changeFiles(() => fileLayer.syncDirectory(directory, 'stub-directory'));
  return segments.every(({ pendingPaths }) => pendingPaths === undefined);
}

/** Creates a test for whether a frame lies in one of the ranges. It must be given the frames in their order on disk. */
function matchFrames(ranges: readonly DeadRange[]): (frame: Frame) => boolean {
  const remainingByGroup = new Map<string, DeadRange[]>(ranges.map(({ group }) => [group.name, []]));
  for (const range of [...ranges].reverse()) remainingByGroup.get(range.group.name)!.push(range);
  return ({ group, position }) => {
    const remaining = remainingByGroup.get(group) ?? [];
    while (remaining.length > 0 && remaining.at(-1)!.end <= position) remaining.pop();
    return remaining.length > 0 && remaining.at(-1)!.base <= position;
  };
}

/** Replaces a segment that receives no more frames. Both files have the same live records, so either may survive. */
async function replaceByCopy(journal: JournalState, old: Segment, isErased: (frame: Frame) => boolean): Promise<void> {
  const { fileLayer, segments } = journal;
  const temporaryPath = old.path + TEMPORARY_SUFFIX;
  const copy = new Segment(old.path, old, await fileLayer.open(temporaryPath, 'create'));
  copy.ended = Promise.resolve();
  try {
    await copyFrames(journal, old, copy.file, isErased);
    await copy.file.sync('stub-file');
    segments[segments.indexOf(old)] = copy;
    await old.release(); // Windows cannot replace an open file
    await fileLayer.rename(temporaryPath, old.path);
  } catch (error) {
    await Promise.allSettled([segments.includes(copy) ? null : copy.release(), fileLayer.remove(temporaryPath)]);
    throw error;
  }
}

async function copyFrames(
  { salt, metadata }: JournalState,
  from: Segment,
  to: OpenFile,
  isErased: (frame: Frame) => boolean,
): Promise<void> {
  const scanner = new RecordScanner(from, { from: from.base, end: from.end, salt });
  let pending = [encodeSegmentHeader(metadata.format, from.base)];
  for (let offset = 0; ;) {
    const next = scanner.next();
    if (next === 'invalid') throw corruption(from.path, from.offsetOf(scanner.position), 'a record is damaged');
    if (typeof next === 'object') {
      const [record, frame] = [scanner.record(next), Buffer.allocUnsafe(next.size)];
      if (isErased(next)) record.data.fill(ERASED_BYTE);
      encodeFrame(frame, 0, record, { position: next.position, batchStart: next.batchStart, salt });
      pending.push(frame);
      continue;
    }
    if (pending.length > 0) await to.write(Buffer.concat(pending), offset);
    if (next === 'end') return;
    [pending, offset] = [[], from.offsetOf(scanner.position)];
    await scanner.fill();
  }
}

function overlap(segment: Segment, range: Readonly<ProtectedRange>): boolean {
  return Math.max(segment.base, range.base) < Math.min(segment.end, range.end);
}
