import type { Assignment } from '../engine.js';
import type { Note, Range } from './handover.js';

/**
 * How many skipped ranges a partition remembers. A restored database receives the records of older ranges after all.
 */
const MAX_SKIPS = 16;

/** A partition's position according to the engine. */
export type Told = Pick<Assignment, 'offset' | 'isCopy' | 'seek'>;

/** The offset at which a database resumes, and the ranges that it skips from there. */
export interface Resumption {
  readonly offset: number;
  readonly skips: readonly Range[];
}

/**
 * Returns the seek that no database has applied yet, if any. Without metadata, a seek counts as applied once the
 * engine's copy of the position has moved on.
 */
export function newSeekOf({ offset, isCopy, seek }: Told, note: Note): Assignment['seek'] {
  return seek === null || seek.id === note.seek || (isCopy && offset !== seek.offset) ? null : seek;
}

/**
 * Decides where a position row resumes. A seek moves a database only once. A database that is restored afterwards
 * resumes from its own position, and omits only the ranges that seeks have skipped.
 */
export function resume(row: { readonly offset: number; readonly seek: string }, told: Told, note: Note): Resumption {
  const limit = told.seek === null || told.seek.id === note.seek ? Infinity : told.seek.offset;
  const skips = (note.skips ?? []).map(([from, to]): Range => [from, Math.min(to, limit)]);
  const seek = newSeekOf(told, note);
  let { offset } = row;
  if (seek !== null && seek.id !== row.seek) {
    const { at = offset } = note;
    // A rolled-back row first catches up to the group's position before the seek.
    skips.push([at < seek.offset ? Math.max(offset, at) : offset, seek.offset]);
    offset = Math.min(offset, seek.offset);
  }
  if (!told.isCopy) offset = Math.max(offset, told.offset ?? 0); // consumers without a database have got this far
  for (const range of skips) if (isIn(range, offset)) offset = range[1];
  return { offset, skips: skips.filter(([from, to]) => from < to).slice(-MAX_SKIPS) };
}

export function isIn([from, to]: Range, offset: number): boolean {
  return from <= offset && offset < to;
}
