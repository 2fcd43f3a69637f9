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
  #isShown = false;

  constructor(changes: ChangeLog) {
    this.#changes = changes;
  }

  get isEmpty(): boolean {
    return this.#pending.length === 0;
  }

  /** From here on the collections hold all changes. */
  show(): void {
    if (this.#isShown) return;
    this.#isShown = true;
    for (const pending of this.#pending) {
      this.#changes.during(() => visit(pending.notes, redo));
      pending.notes = this.#changes.take();
    }
  }

  /** From here on the collections hold only what is committed. */
  hide(): void {
    if (!this.#isShown) return;
    this.#isShown = false;
    for (let at = this.#pending.length - 1; at >= 0; at--) undo(this.#pending[at]!.notes);
  }

  /** Runs `read` while some collections hold only what is committed. Cheaper than `hide` if they have few of the changes. */
  hiding<Result>(collections: readonly Collection[], read: () => Result): Result {
    const notes = this.#isShown ? this.#pending.flatMap((pending) => changesOf(pending.notes, collections)) : [];
    undo(notes);
    try {
      return read();
    } finally {
      visit(notes, redo);
    }
  }

  /** Adds an update whose changes were just made. */
  add(pending: Pending): void {
    this.#pending.push(pending);
  }

  /** The last part of an update is committed. If the update is the next one of this member, its changes stay, and it is returned. */
  confirm({ epoch, sequence }: Part): Pending | null {
    const [first] = this.#pending;
    if (first?.epoch !== epoch || first.sequence !== sequence) return null;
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
