import type { ChangeLog } from '../change-log.ts';
import type { Expiries } from './expiry.ts';

/** The internal operations of a collection: rollback, replication and snapshots. */
export interface Collection {
  /** Rolls back a change recorded in the `ChangeLog`. `before` is the previous value. */
  undo(key: unknown, before: unknown): void;
  /**
   * Applies a change that a `ChangeLog` recorded, on this member or on another. The value is deep-frozen, or
   * `undefined` for a removal. If any collection lacks this method, changes cannot be replicated, so every member runs
   * every command itself.
   */
  redo?(key: unknown, value: unknown): void;
  /** A snapshot of the contents, as records of a few values each. */
  records(): Iterable<readonly unknown[]>;
  /** Adds a record of {@link Collection.records} to a new collection. */
  load(record: readonly unknown[]): void;
  /** Finishes loading after the last record. Awaits `yieldToLoop` every few milliseconds to yield to the event loop. */
  loaded?(yieldToLoop: () => Promise<void>): Promise<void>;
}

/**
 * A kind of collection, to be given to `defineState`.
 *
 * @typeParam Writer - what commands see
 * @typeParam Reader - what queries see
 */
export interface CollectionKind<Writer = unknown, Reader = unknown> {
  /** The name of this kind in snapshots. */
  readonly kind: string;
  /** Creates an empty collection. */
  readonly create: (changes: ChangeLog, expiries?: Expiries) => Collection & Writer;
  /** Never set at run time: it only carries the type `Reader`. */
  readonly reader?: Reader;
}
