import { changesOf, redo, undo, visit, type ChangeLog, type Notes } from '../change-log.js';
import type { Collection } from '../collections/collection.js';
import type { Part, Update } from './update.js';

/** A local update that is not committed yet. */
export interface Pending extends Pick<Part, 'epoch' | 'sequence'> {
  readonly update: Update;
  /** The recorded changes, for undo and redo. */
  notes: Notes;
  readonly committed: () => void;
  readonly dropped: (reason: unknown) => void;
}

/**
 * The uncommitted changes of a primary. They are visible to later commands, but hidden from queries and snapshots.
 * Hiding or showing them costs as much as making them, so it is done only on demand.
 */
export class Speculation {
  readonly #changes: ChangeLog;
  /** Oldest first. */
  readonly #pending: Pending[] = [];
  /** The changes that `hideOnly` has undone, while all other changes are visible. */
  readonly #hiddenParts = new Map<Collection, Notes>();
  #isShown = false;

  constructor(changes: ChangeLog) {
    this.#changes = changes;
  }

  get isEmpty(): boolean {
    return this.#pending.length === 0;
  }

  /** Applies the uncommitted changes to the collections. */
  show(): void {
    this.#showParts();
    if (this.#isShown) return;
    this.#isShown = true;
    for (const pending of this.#pending) {
      this.#changes.during(() => visit(pending.notes, redo));
      pending.notes = this.#changes.take();
    }
  }

  /** Undoes the uncommitted changes, so that the collections hold only committed data. */
  hide(): void {
    this.#showParts();
    if (!this.#isShown) return;
    this.#isShown = false;
    for (let at = this.#pending.length - 1; at >= 0; at--) undo(this.#pending[at]!.notes);
  }

  /** Like `hide`, for some collections only. Cheaper if they have few of the changes. */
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

  /**
   * Called when the last part of an update is committed. If it is the oldest pending update, makes its changes
   * permanent and returns it.
   */
  confirm({ epoch, sequence }: Part): Pending | null {
    const [first] = this.#pending;
    if (first?.epoch !== epoch || first.sequence !== sequence) return null;
    this.#showParts();
    this.#pending.shift();
    if (!this.#isShown) visit(first.notes, redo);
    return first;
  }

  /** Discards the updates that have a part at or after `sequence`; by default, all updates. */
  drop(reason: unknown, sequence = 0): void {
    this.hide();
    const from = this.#pending.findIndex((pending) => pending.sequence >= sequence);
    if (from >= 0) for (const { dropped } of this.#pending.splice(from)) dropped(reason);
  }
}
