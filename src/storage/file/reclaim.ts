/**
 * Frees disk space after a checkpoint. All groups (logs) of a journal share its segment files, so a segment can be
 * removed only when no group has live records in it.
 */
import type { GroupState } from './group-state.ts';
import { TEMPORARY_SUFFIX } from './metadata.ts';
import { encodeSegmentHeader, Segment } from './segment.ts';
import type { JournalState } from './store.ts';

/** A segment is sparse if less than this share of its bytes is still needed. */
const SPARSE_SHARE = 1 / 4;

/** A group is asked for a checkpoint once its records prevent this many sparse segments from being freed. */
const MIN_PINNED_SEGMENTS = 4;

/**
 * Frees the segments that no group needs, by replacing each run of adjacent segments with one stub (a file with only a
 * header). The last segment is kept, because it is still being appended to.
 *
 * Only durable records count: an entry in flight has not replaced anything yet.
 */
export async function reclaim(journal: JournalState): Promise<void> {
  for (const run of unneededRuns(journal)) await replaceByStub(journal, run);
}

/**
 * After a checkpoint of one group, requests a checkpoint from each other group where that would free more bytes than it
 * writes. Otherwise each small write of a quiet group would keep a whole segment of a busy group on the disk.
 */
export function requestCheckpoints(journal: JournalState, checkpointedGroup: GroupState): void {
  checkpointedGroup.wantedCheckpoint = null;
  const groups = [...journal.groups.values()];
  if (groups.length === 1) return;
  const sparse = journal.segments.slice(0, -1).filter((segment) => isSparse(groups, segment));
  for (const group of groups) if (group !== checkpointedGroup) group.wantedCheckpoint = checkpointToFree(group, sparse);
}

function isSparse(groups: readonly GroupState[], { base, end }: Segment): boolean {
  let needed = 0;
  for (const { entries, unindexed } of groups)
    needed += entries.bytesBetween(base, end) + unindexed.bytesBetween(base, end);
  return needed < SPARSE_SHARE * (end - base);
}

/**
 * Returns the checkpoint request that would free the sparse segments holding this group's records, or `null` if it
 * would free too little.
 */
function checkpointToFree(group: GroupState, sparse: readonly Segment[]): GroupState['wantedCheckpoint'] {
  const pinned = sparse.filter((segment) => isNeeded([group], segment));
  const bytes = pinned.reduce((sum, segment) => sum + segment.fileBytes, 0);
  if (pinned.length < MIN_PINNED_SEGMENTS || bytes < (group.checkpoint?.footer.size ?? 0)) return null;
  return { keepFrom: group.entries.first + group.entries.countBefore(pinned.at(-1)!.end) };
}

/** Returns the runs of adjacent segments that hold no live records. */
function unneededRuns(journal: JournalState): Segment[][] {
  const runs: Segment[][] = [[]];
  for (const segment of journal.segments.slice(0, -1)) {
    if (segment.stub || !isNeeded(journal.groups.values(), segment)) runs.at(-1)!.push(segment);
    else runs.push([]);
  }
  // Skip a run that is already a single stub with no cleanup pending.
  return runs.filter(
    (run) => run.length > 1 || run.some(({ stub, pendingPaths }) => !stub || pendingPaths !== undefined),
  );
}

/** Whether any of the groups has a live record in a segment, or in another range of positions. */
export function isNeeded(groups: Iterable<GroupState>, segment: Pick<Segment, 'base' | 'end'>): boolean {
  for (const group of groups) {
    for (const table of [group.entries, group.unindexed]) {
      if (table.countBefore(segment.end) > table.countBefore(segment.base)) return true;
    }
  }
  return false;
}

/**
 * Replaces adjacent segments with one stub. The stub is renamed over the first segment, and the other segments are
 * removed only once that rename is durable. If a file is in use, the next call finishes the work.
 */
async function replaceByStub(journal: JournalState, run: readonly Segment[]): Promise<void> {
  const { fileLayer, directory } = journal;
  const [first, last] = [run[0]!, run.at(-1)!];
  const file = await fileLayer.open(first.path + TEMPORARY_SUFFIX, 'create');
  const stub = new Segment(first.path, { base: first.base, end: last.end, stub: true }, file);
  try {
    await file.write(encodeSegmentHeader(journal.metadata.format, first.base, last.end), 0);
    await file.sync('stub-file');
  } catch (error) {
    await Promise.allSettled([stub.release(), fileLayer.remove(first.path + TEMPORARY_SUFFIX)]);
    throw error;
  }
  const paths = run.flatMap(({ path, pendingPaths }) => pendingPaths ?? path);
  stub.pendingPaths = paths;
  journal.segments.splice(journal.segments.indexOf(first), run.length, stub);
  try {
    for (const segment of run) await segment.release(); // Windows cannot replace an open file
    await fileLayer.rename(first.path + TEMPORARY_SUFFIX, first.path);
  } catch (error) {
    await Promise.allSettled([fileLayer.remove(first.path + TEMPORARY_SUFFIX)]);
    throw error;
  }
  if (paths.length > 1) await fileLayer.syncDirectory(directory, 'stub-directory');
  for (const path of paths.slice(1)) await fileLayer.remove(path);
  stub.pendingPaths = undefined;
}
