import { changesOf, redo, undo, visit, type ChangeLog, type Notes } from '../change-log.js';
import type { Collection } from '../collections/collection.js';
import type { Part, Update } from './update.js';

/** An update that this member has made, and that is not committed yet. */
export interface Pending extends Pick<Part, 'epoch' | 'sequence'> {
  readonly update: Update;
  /** Takes its changes back. */
  notes: Notes;
  readonly committed: () => void;
  readonly dropped: (reason: unknown) => void;
}

/**
 * What the commands of a primary have changed ahead of the log. The collections show these changes to the next commands, and hide them from
 * queries and snapshots. To hide or show them costs as much as they did, and is done only when the other side has its turn.
 */
export class Speculation {
  readonly #changes: ChangeLog;
  /** The oldest first. */
  readonly #pending: Pending[] = [];
  /** The changes that `hideOnly` has taken back, while all others are shown. */
  readonly #hiddenParts = new Map<Collection, Notes>();
  #isShown = false;

  constructor(changes: ChangeLog) {
    this.#changes = changes;
  }

  get isEmpty(): boolean {
    return this.#pending.length === 0;
  }

  /** From here on the collections hold all changes. */
  show(): void {
    this.#showParts();
    if (this.#isShown) return;
    this.#isShown = true;
    for (const pending of this.#pending) {
      this.#changes.during(() => visit(pending.notes, redo));
      pending.notes = this.#changes.take();
    }
  }

  /** From here on the collections hold only what is committed. */
  hide(): void {
    this.#showParts();
    if (!this.#isShown) return;
    this.#isShown = false;
    for (let at = this.#pending.length - 1; at >= 0; at--) undo(this.#pending[at]!.notes);
  }

  /** From here on these collections hold only what is committed. Cheaper than `hide` if they have few of the changes. */
  hideOnly(collections: readonly Collection[]): void {
    for (const collection of this.#isShown ? collections : []) {
      if (this.#hiddenParts.has(collection)) continue;
      const notes = this.#pending.flatMap((pending) => changesOf(pending.notes, collection));
      undo(notes);
      this.#hiddenParts.set(collection, notes);
    }
  }

  #showParts(): void {
    if (this.#hiddenParts.size === 0) return;
    for (const notes of this.#hiddenParts.values()) visit(notes, redo);
    this.#hiddenParts.clear();
  }

  /** Adds an update whose changes were just made. */
  add(pending: Pending): void {
    this.#pending.push(pending);
  }

  /** The last part of an update is committed. If the update is the next one of this member, its changes stay, and it is returned. */
  confirm({ epoch, sequence }: Part): Pending | null {
    const [first] = this.#pending;
    if (first?.epoch !== epoch || first.sequence !== sequence) return null;
    this.#showParts();
    this.#pending.shift();
    if (!this.#isShown) visit(first.notes, redo);
    return first;
  }

  /** Gives up the updates that have a part from this sequence number on. Default: all */
  drop(reason: unknown, sequence = 0): void {
    this.hide();
    const from = this.#pending.findIndex((pending) => pending.sequence >= sequence);
    if (from >= 0) for (const { dropped } of this.#pending.splice(from)) dropped(reason);
  }
}
