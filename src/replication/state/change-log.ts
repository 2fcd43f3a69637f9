import { QuorateError } from '../../base/core/errors.js';
import { warnOnce } from '../../base/core/report.js';
import type { Collection } from './collections/collection.js';
import type { Range, StateKey } from './collections/keys.js';
import { Loans, type Lender } from './loans.js';
import { copyOf, hasBytes } from './seal.js';
import type { WriteGuard } from './write-guard.js';

/**
 * An ordered list of changes, flattened to five values each: the collection, the position and old value for `undo`, and
 * the key and new value for `redo`. Allocating an object per change would cost more than the change itself.
 */
export type Notes = readonly unknown[];

const NOTE = 5;

/** A buffer up to this length is reused by the next command. A longer buffer could keep many replaced values alive. */
const KEPT_VALUES = 10 * NOTE;

/** Receives a change. The key is `undefined` for collections without keys; the value is `undefined` for a removal. */
export type ChangeVisitor = (collection: Collection, key: StateKey | undefined, value: unknown) => void;

/** Records the keys and ranges that a query reads. */
export interface Reads {
  key(collection: Collection, key: StateKey): void;
  range(collection: Collection, range: Range<StateKey>): void;
  all(collection: Collection): void;
}

/** The undo and redo log of commands, shared by all collections of a state. */
export class ChangeLog {
  /** Set while the query of a watch runs. */
  reads: Reads | null = null;
  /**
   * Set while a command from a log of calls runs. Its replay must not change, and it may modify stored bytes in place.
   */
  sharesBytes = false;
  /** Emits the warnings about commands that stay enabled in production. A replica sends them to its `log`. */
  warnOnce = warnOnce;
  #notes: unknown[] = [];
  /** The used length of the buffer. Clearing the array for each command would cost more than the change. */
  #noted = 0;
  /** The offset of the last command's first change. */
  #begun = 0;
  #isOpen = false;
  /** The byte arrays copied for the running command; `null` until it reads bytes. */
  #loans: Loans | null = null;
  #guard: WriteGuard | undefined;

  /** Whether a command is running. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Begins a command, which makes the collections writable. */
  begin(): void {
    this.#isOpen = true;
    this.#begun = this.#noted;
  }

  /** Runs a command. */
  during<Result>(command: () => Result, guard?: WriteGuard): Result {
    this.begin();
    this.#guard = guard;
    try {
      return command();
    } finally {
      this.#isOpen = false;
      this.#loans = null;
      this.#guard = undefined;
    }
  }

  /** Runs a step of a command. If it throws, its changes are rolled back, since the command may catch the error. */
  atomically<Result>(step: () => Result): Result {
    this.requireOpen();
    const begun = this.#noted;
    try {
      return step();
    } catch (error) {
      undo(this.#notes, begun, this.#noted);
      this.#noted = begun;
      throw error;
    }
  }

  /** Rolls back the changes of the last command. */
  takeBack(): void {
    undo(this.#notes, this.#begun, this.#noted);
    this.#noted = this.#begun;
  }

  /** Visits the changes of the last command. */
  visitLast(visitor: ChangeVisitor): void {
    visit(this.#notes, visitor, this.#begun, this.#noted);
  }

  /** The current value of each changed key, with the index of its collection in `collections`. */
  effects(collections: readonly Collection[]): unknown[] {
    return Array.from({ length: this.#noted / NOTE }, (_, at) => {
      const [collection, place, , key] = this.#notes.slice(NOTE * at, NOTE * (at + 1)) as [Collection, ...unknown[]];
      const named = collection.redo === undefined ? place : key; // internal positions in maps and queues do not survive a snapshot
      return [collections.indexOf(collection), named ?? null, collection.current(named) ?? null];
    });
  }

  /** Returns the changes of all commands since the last call, and forgets them. */
  take(): Notes {
    const notes = this.#notes.slice(0, this.#noted);
    this.keep();
    return notes;
  }

  /** Commits the recorded changes, so they can no longer be rolled back. */
  keep(): void {
    this.#isOpen = false;
    if (this.#notes.length > KEPT_VALUES) this.#notes = [];
    this.#noted = this.#begun = 0;
  }

  /** @throws QuorateError with code `read-only` when no command is running */
  requireOpen(): void {
    if (this.#isOpen) return;
    const remedy = 'change collections in a command, before it returns: queries and async code only read them';
    throw new QuorateError('read-only', `no command is under way; ${remedy}`);
  }

  /**
   * Records a change. Changes outside a command, such as loading a snapshot, are never rolled back and are not
   * recorded.
   */
  note(collection: Collection, place: unknown, before: unknown, key?: StateKey, value?: unknown): void {
    if (!this.#isOpen) return;
    const notes = this.#notes;
    notes[this.#noted++] = collection;
    notes[this.#noted++] = place;
    notes[this.#noted++] = before;
    notes[this.#noted++] = key;
    notes[this.#noted++] = value;
  }

  /** Prepares a stored value for user code: copies its byte arrays, and applies the write guard. */
  lend<V>(value: V, lender?: Lender, place?: unknown): V {
    if (this.sharesBytes) return value;
    const lent = hasBytes(value) ? this.#withOwnBytes(value, lender, place) : value;
    return this.#guard === undefined ? lent : this.#guard.guarded(lent);
  }

  #withOwnBytes<V extends object>(value: V, lender: Lender | undefined, place: unknown): V {
    if (!this.#isOpen || lender === undefined) return copyOf(value);
    return (this.#loans ??= new Loans()).lend(value, lender, place);
  }

  /** Stores the bytes that the running command has changed in place. Returns whether there were any. */
  writeBack(): boolean {
    return this.#loans?.writeBack() ?? false;
  }
}

/** Rolls back changes, newest first. */
export function undo(notes: Notes, begin = 0, end = notes.length): void {
  for (let at = end - NOTE; at >= begin; at -= NOTE) (notes[at] as Collection).undo(notes[at + 1], notes[at + 2]);
}

/** Visits changes in order. */
export function visit(notes: Notes, visitor: ChangeVisitor, begin = 0, end = notes.length): void {
  for (let at = begin; at < end; at += NOTE) {
    visitor(notes[at] as Collection, notes[at + 3] as StateKey | undefined, notes[at + 4]);
  }
}

/** The changes of one collection. */
export function changesOf(notes: Notes, collection: Collection): Notes {
  const found: unknown[] = [];
  for (let at = 0; at < notes.length; at += NOTE)
    if (notes[at] === collection) found.push(...notes.slice(at, at + NOTE));
  return found;
}

/** Applies a change. */
export const redo: ChangeVisitor = (collection, key, value) => collection.redo!(key, value);

/** Appends a change from another member. It can be redone, but not undone. */
export function addChange(notes: unknown[], collection: Collection, key: StateKey | undefined, value: unknown): void {
  notes.push(collection, undefined, undefined, key, value);
}
