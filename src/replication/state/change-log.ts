import { QuorateError } from '../../base/core/errors.js';
import { warnOnce } from '../../base/core/report.js';
import type { Collection } from './collections/collection.js';
import type { Range, StateKey } from './collections/keys.js';
import { Loans, type Lender } from './loans.js';
import { copyOf, hasBytes } from './seal.js';
import type { WriteGuard } from './write-guard.js';

/**
 * Changes of collections in their order, five values for each: the collection, the place and what was there for its `undo`, the key and
 * the new value for its `redo`. An object for each change would cost more than the change.
 */
export type Notes = readonly unknown[];

const NOTE = 5;

/** So many values of the last command stay until the next one writes over them. More could hold much that was replaced. */
const KEPT_VALUES = 10 * NOTE;

/** Gets a change. The key is `undefined` in collections that have none, the value where something was removed. */
export type ChangeVisitor = (collection: Collection, key: StateKey | undefined, value: unknown) => void;

/** Is told what a query reads. */
export interface Reads {
  key(collection: Collection, key: StateKey): void;
  range(collection: Collection, range: Range<StateKey>): void;
  all(collection: Collection): void;
}

/** What commands have changed, so that it can be taken back, and made again. One for all collections of a state. */
export class ChangeLog {
  /** Set while the query of a watch runs. */
  reads: Reads | null = null;
  /** Set while a call of the log runs: it must do what it always did, and that may be to change stored bytes in place. */
  sharesBytes = false;
  /** For warnings about commands that are also given in production. A replica sends them to its `log`. */
  warnOnce = warnOnce;
  #notes: unknown[] = [];
  /** How many of them count: to empty an array for each command would cost more than the change. */
  #noted = 0;
  /** Where those of the last command begin. */
  #begun = 0;
  #isOpen = false;
  /** Of the command under way, once it has read bytes. */
  #loans: Loans | null = null;
  #guard: WriteGuard | undefined;

  /** Whether a command is under way. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** A command begins: from here on collections may be changed. */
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

  /** Runs a step of a command. If it throws, its changes are taken back, since the command may catch the error. */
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

  /** Takes back all that the last command has changed. */
  takeBack(): void {
    undo(this.#notes, this.#begun, this.#noted);
    this.#noted = this.#begun;
  }

  /** Goes through the changes of the last command. */
  visitLast(visitor: ChangeVisitor): void {
    visit(this.#notes, visitor, this.#begun, this.#noted);
  }

  /** What is by now under the keys that were changed, with the place of each collection in this list. */
  effects(collections: readonly Collection[]): unknown[] {
    return Array.from({ length: this.#noted / NOTE }, (_, at) => {
      const [collection, place, , key] = this.#notes.slice(NOTE * at, NOTE * (at + 1)) as [Collection, ...unknown[]];
      const named = collection.redo === undefined ? place : key; // a snapshot does not keep the places of maps and queues
      return [collections.indexOf(collection), named ?? null, collection.current(named) ?? null];
    });
  }

  /** Returns the changes of all commands since the last call, and forgets them. */
  take(): Notes {
    const notes = this.#notes.slice(0, this.#noted);
    this.keep();
    return notes;
  }

  /** The changes so far stay for good. */
  keep(): void {
    this.#isOpen = false;
    if (this.#notes.length > KEPT_VALUES) this.#notes = [];
    this.#noted = this.#begun = 0;
  }

  /** @throws QuorateError with code `read-only` when no command is under way */
  requireOpen(): void {
    if (this.#isOpen) return;
    const remedy = 'change collections in a command, before it returns: queries and async code only read them';
    throw new QuorateError('read-only', `no command is under way; ${remedy}`);
  }

  /** A collection has changed something. Outside of a command, as when it loads a snapshot, that is never taken back. */
  note(collection: Collection, place: unknown, before: unknown, key?: StateKey, value?: unknown): void {
    if (!this.#isOpen) return;
    const notes = this.#notes;
    notes[this.#noted++] = collection;
    notes[this.#noted++] = place;
    notes[this.#noted++] = before;
    notes[this.#noted++] = key;
    notes[this.#noted++] = value;
  }

  /** A stored value, for a function of the user. */
  lend<V>(value: V, lender?: Lender, place?: unknown): V {
    if (this.sharesBytes) return value;
    const lent = hasBytes(value) ? this.#withOwnBytes(value, lender, place) : value;
    return this.#guard === undefined ? lent : this.#guard.guarded(lent);
  }

  #withOwnBytes<V extends object>(value: V, lender: Lender | undefined, place: unknown): V {
    if (!this.#isOpen || lender === undefined) return copyOf(value);
    return (this.#loans ??= new Loans()).lend(value, lender, place);
  }

  /** Stores the bytes that the command under way has changed in place. Returns whether there were any. */
  writeBack(): boolean {
    return this.#loans?.writeBack() ?? false;
  }
}

/** Takes changes back, the last one first. */
export function undo(notes: Notes, begin = 0, end = notes.length): void {
  for (let at = end - NOTE; at >= begin; at -= NOTE) (notes[at] as Collection).undo(notes[at + 1], notes[at + 2]);
}

/** Goes through changes in their order. */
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

/** Makes a change. */
export const redo: ChangeVisitor = (collection, key, value) => collection.redo!(key, value);

/** Adds a change that was made elsewhere: it can be made here, and not taken back. */
export function addChange(notes: unknown[], collection: Collection, key: StateKey | undefined, value: unknown): void {
  notes.push(collection, undefined, undefined, key, value);
}
