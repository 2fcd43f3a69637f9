/**
 * The change history of the embedded store. For each recent revision it records which keys changed and their previous
 * rows, so that watches can catch up and reads can see an earlier revision.
 */
import { NumberMap } from '../../../core/collections/number-map.ts';
import type { CollectionKind } from '../../../replication/state/collections/collection.ts';
import type { Row } from './rows.ts';

/** The changes of one revision, as a flat list of pairs: the key, then its previous row (`null` if the key is new). */
export type Changes = readonly (string | Row | null)[];

/** The read-only view of a {@link History} that queries get. */
export interface HistoryReader {
  /** The number of retained revisions. */
  readonly size: number;
  /** Returns the changes of a revision, or `undefined` if it is not retained. */
  get(revision: number): Changes | undefined;
  /** Returns the size in bytes of a retained revision. */
  bytesOf(revision: number): number;
}

/** The changes of the most recent revisions. */
export interface History extends HistoryReader {
  /** Adds a revision, whose rows are frozen. Returns the size of the revision in bytes. */
  add(revision: number, changes: Changes): number;
  /** Removes a revision, which must be in the history. Returns the size of the revision in bytes. */
  forget(revision: number): number;
}

/** The overhead per row, in addition to its key and value. */
export const ROW_BYTES = 100;

/**
 * Declares the collection of the replicated state that holds the {@link Changes} of recent revisions. In snapshots it
 * is written as an `orderedMap` of `StoredChanges`, which every release can read. In memory it shares the row objects
 * instead of copying them.
 */
export function history(): CollectionKind<History, HistoryReader> {
  return { kind: 'orderedMap', create: (log) => new RecentChanges(log) };
}

/**
 * The undo log of the running command. Its `note` method records a previous value, so that a failed command can be
 * rolled back.
 */
type UndoLog = Parameters<CollectionKind['create']>[0];
type Collection = ReturnType<CollectionKind['create']>;

/**
 * The changes of one revision. Most revisions change one key, and are stored as one object instead of three, so that
 * the garbage collector has less to copy.
 */
class Revision {
  readonly number: number;
  /** The revision's size. It is computed once, because revisiting old rows would dominate the cost of a write. */
  readonly bytes: number;
  /** The key, if only one changed (its previous row is in `#before`). Otherwise the list of changes. */
  readonly #changed: string | Changes;
  readonly #before: Row | null;

  constructor(number: number, changes: Changes) {
    const [key, before] = changes;
    const isSingle = changes.length === 2 && typeof key === 'string';
    this.number = number;
    this.bytes = bytesOf(changes);
    this.#changed = isSingle ? key : changes;
    this.#before = isSingle ? (before as Row | null) : null;
  }

  get changes(): Changes {
    return typeof this.#changed === 'string' ? [this.#changed, this.#before] : this.#changed;
  }
}

class RecentChanges implements History, Collection {
  readonly #undoLog: UndoLog;
  readonly #revisions = new NumberMap<Revision>();

  constructor(log: UndoLog) {
    this.#undoLog = log;
  }

  get size(): number {
    return this.#revisions.size;
  }

  get(revision: number): Changes | undefined {
    return this.#revisions.get(revision)?.changes;
  }

  bytesOf(revision: number): number {
    return this.#revisions.get(revision)!.bytes;
  }

  add(revision: number, changes: Changes): number {
    this.#undoLog.requireOpen();
    this.#undoLog.note(this, revision, undefined);
    const added = new Revision(revision, changes);
    this.#revisions.set(revision, added);
    return added.bytes;
  }

  forget(revision: number): number {
    this.#undoLog.requireOpen();
    const before = this.#revisions.get(revision)!;
    this.#undoLog.note(this, revision, before);
    this.#revisions.delete(revision);
    return before.bytes;
  }

  undo(revision: number, before: Revision | undefined): void {
    if (before === undefined) this.#revisions.delete(revision);
    else this.#revisions.set(revision, before);
  }

  /** Returns the records in revision order, even after rollbacks. */
  records(): Iterable<readonly unknown[]> {
    return recordsOf(this.#revisions.values());
  }

  load([revision, parts]: [number, StoredChanges]): void {
    this.#revisions.set(revision, new Revision(revision, deserialize(parts)));
  }
}

function* recordsOf(revisions: readonly Revision[]): Generator<readonly unknown[]> {
  for (const { number, changes } of revisions) yield [number, serialize(changes)];
}

function bytesOf(changes: Changes): number {
  let bytes = 0;
  for (let index = 0; index < changes.length; index += 2) {
    bytes += (changes[index] as string).length + ((changes[index + 1] as Row | null)?.[0].length ?? 0) + ROW_BYTES;
  }
  return bytes;
}

/**
 * The snapshot format, with six values per change: the key and the five fields of its previous row. The first field is
 * `null` if there was no row.
 */
type StoredChanges = readonly (string | number | null)[];

/** The number of fields in a row. */
const FIELDS_PER_ROW = 5;
const NO_ROW = [null, 0, 0, 0, ''] as const;

function serialize(changes: Changes): StoredChanges {
  return changes.flatMap((part, index) => (index % 2 === 0 ? (part as string) : ((part as Row | null) ?? NO_ROW)));
}

function deserialize(parts: StoredChanges): Changes {
  const changes: (string | Row | null)[] = [];
  for (let index = 0; index < parts.length; index += 1 + FIELDS_PER_ROW) {
    const row = parts.slice(index + 1, index + 1 + FIELDS_PER_ROW);
    changes.push(parts[index] as string, row[0] === null ? null : (Object.freeze(row) as unknown as Row));
  }
  return changes;
}
