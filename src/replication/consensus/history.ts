import { count, parseFields, parseList } from './fields.js';

/*
 * Another member's snapshot replaces the log, and has no entries to compare with. So its header lists the terms that
 * it covers, and a member refuses it if that list contradicts a committed entry. Older versions ignore the list.
 */

/** An index, and the term or ballot in which its entry was first proposed. */
export interface Origin {
  readonly index: number;
  readonly term: string;
}

/** Where the latest terms of a committed log begin, ascending. It says nothing about entries before the first. */
export type History = readonly Origin[];

const MAX_TERMS = 256;

/** Adds a committed entry. The first entry of each term must be added, and others may be. */
export function extendHistory(history: History, entry: Origin): History {
  const last = history.at(-1);
  if (last !== undefined && (entry.index <= last.index || entry.term === last.term)) return history;
  return [...history, entry].slice(-MAX_TERMS);
}

/** The term of the entry at `index`; `undefined` if the history begins later. */
export function termIn(history: History, index: number): string | undefined {
  return history.findLast((start) => start.index <= index)?.term;
}

/** Whether a snapshot is known to cover another entry than the one of `term` at `index`. */
export function coversOther(
  snapshot: { readonly index: number; readonly history?: History },
  index: number,
  term: string | undefined,
): boolean {
  return term !== undefined && index <= snapshot.index && (termIn(snapshot.history ?? [], index) ?? term) !== term;
}

/** Parses an untrusted value. Returns `undefined` if it is not valid. */
export function parseOrigin(value: unknown): Origin | undefined {
  return parseFields<Origin>(value, { index: count, term: (term) => (typeof term === 'string' ? term : undefined) });
}

/** The field `history` of an untrusted header, if it has a valid one. */
export function historyField(header: unknown): { readonly history?: History } {
  const history = parseList((header as { history?: unknown }).history, parseOrigin);
  return history === undefined ? {} : { history };
}
