import { assertInvariant } from '../../core/invariant.ts';
import { entryBytes, entriesBytes, type Entry } from './entry.ts';

/**
 * The log as a machine sees it. Plain data.
 *
 * Entries that a snapshot covers are dropped. Older entries that are applied and durable may be in the journal only.
 * The term of every entry is always known: the state keeps the index at which each term begins.
 *
 * @group Machine
 */
export interface LogState {
  /** The last index that the snapshot covers; 0 without a snapshot. */
  snapshotIndex: number;
  snapshotTerm: number;
  /** The index of the first entry in the journal; at most `snapshotIndex + 1`. */
  firstIndex: number;
  /** The term of the entry before `firstIndex`, which an append of the first entry names. Unknown after a restart. */
  termBeforeFirst?: number | undefined;
  lastIndex: number;
  /** The index of the first command in the log; 0 for none. Only meaningful while there is no snapshot. */
  commandsFrom?: number;
  /** Where each term begins, in ascending order: entries from `index` on have `term`, until the next term begins. */
  terms: TermStart[];
  /** The tail of the log, in memory; its last element has index `lastIndex`. */
  entries: Entry[];
  /** The size of `entries`, as measured by `entryBytes`. */
  bytes: number;
  /** How many bytes of entries may stay in memory once they are also in the journal. */
  memoryBytes: number;
}

/** Where a term begins in the log. */
export interface TermStart {
  readonly index: number;
  readonly term: number;
}

/** An empty log that will keep up to `memoryBytes` of entries in memory. */
export function emptyLog(memoryBytes: number): LogState {
  return {
    snapshotIndex: 0,
    snapshotTerm: 0,
    firstIndex: 1,
    lastIndex: 0,
    commandsFrom: 0,
    terms: [],
    entries: [],
    bytes: 0,
    memoryBytes,
  };
}

/** The log right after a snapshot has replaced all entries. */
export function logAfterSnapshot(log: LogState, index: number, term: number): LogState {
  return {
    ...emptyLog(log.memoryBytes),
    snapshotIndex: index,
    snapshotTerm: term,
    firstIndex: index + 1,
    lastIndex: index,
  };
}

/** Whether no command was ever in the log. */
export function neverHadCommands({ snapshotIndex, commandsFrom }: LogState): boolean {
  return snapshotIndex === 0 && commandsFrom === 0;
}

/** The index of the first entry in memory; `lastIndex + 1` if no entry is in memory. */
export function firstIndexInMemory(log: LogState): number {
  return log.lastIndex - log.entries.length + 1;
}

/** The entry at `index`, which must be in memory. */
export function entryAt(log: LogState, index: number): Entry {
  return log.entries[index - firstIndexInMemory(log)]!;
}

/** The term of the entry at `index`; 0 for index 0; `undefined` where no entry is known. */
export function termAt(log: LogState, index: number): number | undefined {
  if (index === log.snapshotIndex) return log.snapshotTerm;
  if (index === 0) return 0;
  if (index === log.firstIndex - 1) return log.termBeforeFirst;
  if (index < log.firstIndex || index > log.lastIndex) return undefined;
  for (let i = log.terms.length - 1; i >= 0; i--) {
    if (log.terms[i]!.index <= index) return log.terms[i]!.term;
  }
  return undefined;
}

/** The term of the last entry, or the snapshot's term if the log has no entries. */
export function lastTerm(log: LogState): number {
  return log.terms.at(-1)?.term ?? log.snapshotTerm;
}

/** The first index of `term` that is still in the log; the snapshot's index if no entry has that term. */
export function firstIndexOfTerm(log: LogState, term: number): number {
  return log.terms.find((start) => start.term === term)?.index ?? log.snapshotIndex;
}

/** The last index with that term; `undefined` when the log has none. */
export function lastIndexOfTerm(log: LogState, term: number): number | undefined {
  const position = log.terms.findIndex((start) => start.term === term);
  if (position >= 0) return (log.terms[position + 1]?.index ?? log.lastIndex + 1) - 1;
  return term === log.snapshotTerm && log.snapshotIndex > 0 ? log.snapshotIndex : undefined;
}

/** Appends an entry, whose index must be `lastIndex + 1`. */
export function appendEntry(log: LogState, entry: Entry): void {
  assertInvariant(entry.index === log.lastIndex + 1, 'the log has no gap');
  if (lastTerm(log) !== entry.term || log.terms.length === 0) log.terms.push({ index: entry.index, term: entry.term });
  if (log.commandsFrom === 0 && entry.type === 'command') log.commandsFrom = entry.index;
  log.entries.push(entry);
  log.lastIndex = entry.index;
  log.bytes += entryBytes(entry);
}

/** Removes the entry at `index` and all later entries. */
export function truncateFrom(log: LogState, index: number): void {
  const removed = log.entries.splice(Math.max(0, index - firstIndexInMemory(log)));
  log.bytes -= entriesBytes(removed);
  log.lastIndex = index - 1;
  if (log.commandsFrom! >= index) log.commandsFrom = 0;
  while (log.terms.length > 0 && log.terms.at(-1)!.index >= index) log.terms.pop();
}

/** Forgets the entries below `firstIndex`, after a snapshot that covers up to `index`. */
export function compact(log: LogState, index: number, firstIndex: number): void {
  log.termBeforeFirst = termAt(log, firstIndex - 1);
  log.snapshotTerm = termAt(log, index)!;
  log.snapshotIndex = index;
  log.firstIndex = firstIndex;
  evict(log, firstIndex - 1);
  const term = termAt(log, firstIndex);
  const later = log.terms.filter((start) => start.index > firstIndex);
  log.terms = term === undefined ? [] : [{ index: firstIndex, term }, ...later];
}

/**
 * Evicts entries up to `upTo` if the log in memory exceeds `memoryBytes`. Shrinks to half of the limit at once, so that
 * the amortized cost per entry is constant.
 */
export function evictIfOverLimit(log: LogState, upTo: number): void {
  if (log.bytes > log.memoryBytes) evict(log, upTo, log.memoryBytes / 2);
}

/** Evicts entries up to `upTo` from memory, oldest first, until at most `bytes` remain. */
export function evict(log: LogState, upTo: number, bytes = 0): void {
  const first = firstIndexInMemory(log);
  let count = 0;
  for (; first + count <= upTo && log.bytes > bytes; count++) log.bytes -= entryBytes(log.entries[count]!);
  log.entries.splice(0, count);
}

/** The entries in memory from `from` to `to` that fit into `maxBytes`, but at least one entry. */
export function sliceEntries(log: LogState, from: number, to: number, maxBytes: number): Entry[] {
  if (from === to) return [entryAt(log, from)]; // fast path for entries that arrive one at a time
  const start = from - firstIndexInMemory(log);
  const limit = to - firstIndexInMemory(log) + 1;
  let bytes = 0;
  let end = start;
  while (end < limit) {
    bytes += entryBytes(log.entries[end]!);
    if (bytes > maxBytes && end > start) break;
    end++;
  }
  return log.entries.slice(start, end);
}
