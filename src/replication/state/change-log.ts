import { QuorateError } from '../../base/core/errors.js';
import type { Collection } from './collections/collection.js';

/** So many notes of the last command stay until the next one writes over them. More could hold much that was replaced. */
const KEPT_NOTES = 30;

/** What the command under way has changed, so that it can be taken back. One for all collections of a state. */
export class ChangeLog {
  /** Collection, key and what was there before, one after the other: an object for each change would cost more than the change. */
  #notes: unknown[] = [];
  /** How many of them belong to this command: to empty an array for each command would cost more than the change. */
  #noted = 0;
  #isOpen = false;

  /** A command begins: from here on collections may be changed. */
  begin(): void {
    this.#isOpen = true;
  }

  /** The command has ended well. */
  keep(): void {
    this.#isOpen = false;
    if (this.#noted > KEPT_NOTES) this.#notes = [];
    this.#noted = 0;
  }

  /** Takes back all that the command has changed, and ends it. */
  takeBack(): void {
    const notes = this.#notes;
    for (let at = this.#noted - 3; at >= 0; at -= 3) (notes[at] as Collection).undo(notes[at + 1], notes[at + 2]);
    this.keep();
  }

  /** What is by now in the places that were changed, with the place of each collection in this list. */
  effects(collections: readonly Collection[]): unknown[] {
    const notes = this.#notes;
    return Array.from({ length: this.#noted / 3 }, (_, i) => {
      const [collection, key] = [notes[3 * i] as Collection, notes[3 * i + 1]];
      return [collections.indexOf(collection), key, collection.current(key) ?? null];
    });
  }

  /** @throws QuorateError with code `read-only` when no command is under way */
  requireOpen(): void {
    if (this.#isOpen) return;
    const remedy = 'change collections in a command, before it returns: queries and async code only read them';
    throw new QuorateError('read-only', `no command is under way; ${remedy}`);
  }

  /** A collection has changed something; what is loaded from a snapshot is never taken back. */
  note(collection: Collection, key: unknown, before: unknown): void {
    if (!this.#isOpen) return;
    const notes = this.#notes;
    notes[this.#noted++] = collection;
    notes[this.#noted++] = key;
    notes[this.#noted++] = before;
  }
}
