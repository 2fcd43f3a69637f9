/**
 * The primary runs commands before their changes (an "update") are committed. This file tracks those speculative
 * changes, so that they can be hidden from readers, and rolled back if the update is lost.
 */
import { changesOf, redo, undo, visit, type ChangeLog, type ChangeList } from '../change-log.ts';
import type { Collection } from '../collections/collection.ts';
import type { UpdatePart, Update } from './update.ts';

/** A local update that is not committed yet. */
export interface PendingUpdate extends Pick<UpdatePart, 'epoch' | 'sequence'> {
  readonly update: Update;
  /** The recorded changes, for undo and redo. */
  changes: ChangeList;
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
  readonly #pending: PendingUpdate[] = [];
  /** The changes that `hideOnly` has undone, while all other changes are visible. */
  readonly #hiddenByCollection = new Map<Collection, ChangeList>();
  #isShown = false;

  constructor(changes: ChangeLog) {
    this.#changes = changes;
  }

  get isEmpty(): boolean {
    return this.#pending.length === 0;
  }

  /** Applies the uncommitted changes to the collections. */
  show(): void {
    this.#showHiddenCollections();
    if (this.#isShown) return;
    this.#isShown = true;
    for (const pending of this.#pending) {
      this.#changes.during(() => visit(pending.changes, redo));
      pending.changes = this.#changes.take();
    }
  }

  /** Undoes the uncommitted changes, so that the collections hold only committed data. */
  hide(): void {
    this.#showHiddenCollections();
    if (!this.#isShown) return;
    this.#isShown = false;
    for (let at = this.#pending.length - 1; at >= 0; at--) undo(this.#pending[at]!.changes);
  }

  /** Like `hide`, for some collections only. Cheaper if they have few of the changes. */
  hideOnly(collections: readonly Collection[]): void {
    for (const collection of this.#isShown ? collections : []) {
      if (this.#hiddenByCollection.has(collection)) continue;
      const changes = this.#pending.flatMap((pending) => changesOf(pending.changes, collection));
      undo(changes);
      this.#hiddenByCollection.set(collection, changes);
    }
  }

  #showHiddenCollections(): void {
    if (this.#hiddenByCollection.size === 0) return;
    for (const changes of this.#hiddenByCollection.values()) visit(changes, redo);
    this.#hiddenByCollection.clear();
  }

  /** Adds an update whose changes were just made. */
  add(pending: PendingUpdate): void {
    this.#pending.push(pending);
  }

  /**
   * Called when the last part of an update is committed. If it is the oldest pending update, makes its changes
   * permanent and returns it.
   */
  confirm({ epoch, sequence }: UpdatePart): PendingUpdate | null {
    const [first] = this.#pending;
    if (first?.epoch !== epoch || first.sequence !== sequence) return null;
    this.#showHiddenCollections();
    this.#pending.shift();
    if (!this.#isShown) visit(first.changes, redo);
    return first;
  }

  /** Discards the updates that have a part at or after `sequence`; by default, all updates. */
  drop(reason: unknown, sequence = 0): void {
    this.hide();
    const from = this.#pending.findIndex((pending) => pending.sequence >= sequence);
    if (from >= 0) for (const { dropped } of this.#pending.splice(from)) dropped(reason);
  }
}
