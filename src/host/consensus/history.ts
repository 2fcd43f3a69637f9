import { count, parseFields, parseList } from '../../core/fields.ts';

/*
 * Detects a snapshot that contradicts this member's log. A snapshot from another member replaces the log, but has no
 * entries to compare with it. So the snapshot's header lists the index at which each recent term began, and a member
 * refuses the snapshot if that list gives a committed entry a different term.
 */

/** An index, and the term or ballot in which its entry was first proposed. */
export interface EntryOrigin {
  readonly index: number;
  readonly term: string;
}

/** The first index of each recent term of a committed log, ascending. The terms of earlier entries are unknown. */
export type TermHistory = readonly EntryOrigin[];

const MAX_TERMS = 256;

/** Records a committed entry. Must be called for the first entry of each term; calls for other entries are optional. */
export function extendHistory(history: TermHistory, entry: EntryOrigin): TermHistory {
  const last = history.at(-1);
  if (last !== undefined && (entry.index <= last.index || entry.term === last.term)) return history;
  return [...history, entry].slice(-MAX_TERMS);
}

/** The term of the entry at `index`; `undefined` if the history begins later. */
export function termIn(history: TermHistory, index: number): string | undefined {
  return history.findLast((start) => start.index <= index)?.term;
}

/** Whether the snapshot's history shows a term other than `term` at `index`. */
export function snapshotConflicts(
  snapshot: { readonly index: number; readonly history?: TermHistory },
  index: number,
  term: string | undefined,
): boolean {
  return term !== undefined && index <= snapshot.index && (termIn(snapshot.history ?? [], index) ?? term) !== term;
}

/** Parses an untrusted value. Returns `undefined` if it is not valid. */
export function parseOrigin(value: unknown): EntryOrigin | undefined {
  return parseFields<EntryOrigin>(value, {
    index: count,
    term: (term) => (typeof term === 'string' ? term : undefined),
  });
}

/** Parses the `history` field of an untrusted header. Returns an empty object if the field is missing or invalid. */
export function parseHistoryField(header: unknown): { readonly history?: TermHistory } {
  const history = parseList((header as { history?: unknown }).history, parseOrigin);
  return history === undefined ? {} : { history };
}
