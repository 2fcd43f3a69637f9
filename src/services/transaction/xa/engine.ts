import { InvalidOptionError, QuorateError } from '../../../base/core/errors.js';
import { unlessThrown } from '../../../base/core/returned.js';
import type { Query } from '../../../io/sql/query.js';
import type { BranchBounds } from './kept-connections.js';

/** A setting of PostgreSQL that is `on` in a transaction that will be prepared. */
export const IN_XA = 'quorate.xa';

/** Identifies a prepared branch. */
export interface BranchId {
  readonly coordinator: string;
  readonly transaction: string;
  readonly branch: string;
}

/** A branch that waits in a database for the decision. It keeps its locks. */
export interface PreparedBranch extends BranchId {
  /** The database's name for the branch, in the form that SQL statements accept. */
  readonly name: string;
  /**
   * The branch's age, in milliseconds by the database's clock. PostgreSQL counts from when the branch was prepared;
   * MariaDB and MySQL count from when it began.
   */
  readonly ageMs: number;
  /** The tables in which the branch holds locks; `null` for MariaDB and MySQL, which do not report them. */
  readonly tables: readonly string[] | null;
}

/** Prepared transactions in the words of a database. */
export interface XaEngine {
  /**
   * @param lockTimeoutMs - how long its statements wait for locks
   * @throws InvalidOptionError when the names are too long for the database
   */
  bounds(id: BranchId, lockTimeoutMs: number): BranchBounds;
  /**
   * Commits it or rolls it back.
   *
   * @param isOwn - whether this is the connection that prepared it
   * @returns whether it was there
   */
  end(query: Query, id: BranchId, decision: 'commit' | 'abort', isOwn: boolean): Promise<boolean>;
  /** Lists those of this package. */
  list(query: Query): Promise<PreparedBranch[]>;
}

/** Readable for operators, without quotes and colons. @throws InvalidOptionError */
export function encode(option: string, name: string): string {
  if (/\p{Surrogate}/u.test(name)) throw new InvalidOptionError(option, name, 'a string without lone surrogates');
  return name.replace(/[^ -~]|[%':\\]/gu, (character) => (character === "'" ? '%27' : encodeURIComponent(character)));
}

/** The name in what {@link encode} made; other text as it is. */
export function decode(text: string): string {
  return unlessThrown(() => decodeURIComponent(text)) ?? text;
}

/** The work of a branch was to begin a second time, before the end of the first time. */
export function alreadyPrepared({ transaction, branch }: BranchId): QuorateError {
  const message = `branch ${branch} of transaction ${transaction} is still running, or was prepared by an earlier call; cancel the transaction`;
  return new QuorateError('branch-prepared', message, { outcome: 'unknown' }); // it must be cancelled
}
