import type { Assignment } from '../engine.js';
import type { Note, Range } from './handover.js';

/** How many skipped ranges a partition remembers. A restored database gets the records of older ones. */
const MAX_SKIPS = 16;

/** What the engine says of a partition. */
export type Told = Pick<Assignment, 'offset' | 'isCopy' | 'seek'>;

/** Where a database goes on, and which records it leaves out on its way. */
export interface Resumption {
  readonly offset: number;
  readonly skips: readonly Range[];
}

/** The seek that no database has applied yet. Without a note, a copy that has moved on shows that one has. */
export function newSeekOf({ offset, isCopy, seek }: Told, note: Note): Assignment['seek'] {
  return seek === null || seek.id === note.seek || (isCopy && offset !== seek.offset) ? null : seek;
}

/**
 * Decides where a row of positions goes on. A seek moves a database once. A database that is restored afterwards goes
 * on from its own position, and leaves out only the ranges that seeks have skipped.
 */
export function resume(row: { readonly offset: number; readonly seek: string }, told: Told, note: Note): Resumption {
  const limit = told.seek === null || told.seek.id === note.seek ? Infinity : told.seek.offset;
  const skips = (note.skips ?? []).map(([from, to]): Range => [from, Math.min(to, limit)]);
  const seek = newSeekOf(told, note);
  let { offset } = row;
  if (seek !== null && seek.id !== row.seek) {
    const { at = offset } = note;
    // A row that has gone back first catches up to where the group was.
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
