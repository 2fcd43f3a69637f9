/**
 * Decides where an exactly-once consumer resumes a partition. It combines the position row in the user's database,
 * which may have been restored from a backup, with the offset and the last seek that the stream engine has.
 */
import type { Assignment } from '../engine.ts';
import type { CommitMetadata, OffsetRange } from './offset-committer.ts';

/**
 * How many skipped ranges a partition remembers. If the database is restored, the records in older ranges are delivered
 * instead of skipped.
 */
const MAX_SKIPS = 16;

/**
 * A partition's position according to the engine. `isCopy` is true if the offset only mirrors a position in the
 * consumer's database.
 */
export type EnginePosition = Pick<Assignment, 'offset' | 'isCopy' | 'seek'>;

/** The offset at which a database resumes, and the ranges that it skips from there. */
export interface ResumePoint {
  readonly offset: number;
  readonly skips: readonly OffsetRange[];
}

/**
 * Returns the engine's last seek if no consumer has applied it to the database yet; otherwise `null`. A seek counts as
 * applied if the commit metadata has its id, or if a consumer has since committed an offset other than its target.
 */
export function newSeekOf({ offset, isCopy, seek }: EnginePosition, metadata: CommitMetadata): Assignment['seek'] {
  return seek === null || seek.id === metadata.seek || (isCopy && offset !== seek.offset) ? null : seek;
}

/**
 * Decides where a position row resumes. A seek moves a database only once. A database that is restored afterwards
 * resumes from its own position, and omits only the ranges that seeks have skipped.
 */
export function resume(
  row: { readonly offset: number; readonly seek: string },
  position: EnginePosition,
  metadata: CommitMetadata,
): ResumePoint {
  // A new seek asks for all records from its target on, so earlier skipped ranges must end there.
  const limit = position.seek === null || position.seek.id === metadata.seek ? Infinity : position.seek.offset;
  const skips = (metadata.skips ?? []).map(([from, to]): OffsetRange => [from, Math.min(to, limit)]);
  const seek = newSeekOf(position, metadata);
  let { offset } = row;
  if (seek !== null && seek.id !== row.seek) {
    const { at: lastCommitted = offset } = metadata;
    // If a restore has moved the row behind its last committed offset, it first catches up to that offset, and only
    // then skips to the seek's target.
    skips.push([lastCommitted < seek.offset ? Math.max(offset, lastCommitted) : offset, seek.offset]);
    offset = Math.min(offset, seek.offset);
  }
  // If the engine's offset is not a copy, consumers without a database have already handled the records before it.
  if (!position.isCopy) offset = Math.max(offset, position.offset ?? 0);
  for (const range of skips) if (isInRange(range, offset)) offset = range[1];
  return { offset, skips: skips.filter(([from, to]) => from < to).slice(-MAX_SKIPS) };
}

export function isInRange([from, to]: OffsetRange, offset: number): boolean {
  return from <= offset && offset < to;
}
