import type { ChangeLog } from '../change-log.js';
import type { Expiries } from './expiry.js';

/** What a state does with each of its collections, besides what functions of the user do. */
export interface Collection {
  /** Takes back a change that was noted in the `ChangeLog`: `before` is what was there. */
  undo(key: unknown, before: unknown): void;
  /**
   * Makes a change that was noted in a `ChangeLog`, here or on another member. The value is sealed; `undefined` removes one. A state with
   * a collection that lacks this keeps calls in its log.
   */
  redo?(key: unknown, value: unknown): void;
  /** What is under a key that was noted as changed; `undefined` for nothing. */
  current(key: unknown): unknown;
  /** All that is in it as of this call, in records of a few values each. */
  records(): Iterable<readonly unknown[]>;
  /** Adds a record of {@link Collection.records} to a new collection. */
  load(record: readonly unknown[]): void;
  /** All records were added: does what is left, with a rest after each few milliseconds. */
  loaded?(rest: () => Promise<void>): Promise<void>;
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
