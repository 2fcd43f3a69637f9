/**
 * The interface to a database's two-phase commit (XA), with the helpers that its PostgreSQL and MySQL implementations
 * share.
 */
import { tryOrUndefined } from '../../../core/callback-results.ts';
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import type { Query } from '../../../engines/sql/query.ts';
import type { BranchBounds } from './pinned-connections.ts';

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

/** The database-specific statements for prepared transactions. */
export interface XaEngine {
  /**
   * Returns the functions that begin, prepare and roll back a branch's transaction.
   *
   * @param lockTimeoutMs - how long its statements wait for locks
   * @throws InvalidOptionError when the names are too long for the database
   */
  bounds(id: BranchId, lockTimeoutMs: number): BranchBounds;
  /**
   * Commits or rolls back a prepared branch.
   *
   * @param isOwn - whether this connection prepared the branch
   * @returns whether the branch was found
   */
  end(query: Query, id: BranchId, decision: 'commit' | 'abort', isOwn: boolean): Promise<boolean>;
  /** Lists the prepared branches that this package created. */
  list(query: Query): Promise<PreparedBranch[]>;
}

/** Percent-encodes quotes, colons and other unsafe characters, keeping the name readable. @throws InvalidOptionError */
export function encode(option: string, name: string): string {
  if (!name.isWellFormed()) throw new InvalidOptionError(option, name, 'a string without lone surrogates');
  return name.replace(/[^ -~]|[%':\\]/gu, (character) => (character === "'" ? '%27' : encodeURIComponent(character)));
}

/**
 * Splits off the counter that a saga appends to the name of a repeated step, such as ` ~10.1`. The counter grows while
 * the saga runs, so it must not count towards a length limit.
 */
export function splitCounter(branch: string): readonly [step: string, counter: string] {
  const counter = / ~[\d.]{1,15}$/.exec(branch)?.[0] ?? '';
  return [branch.slice(0, branch.length - counter.length), counter];
}

/** The reverse of {@link encode}. Returns a malformed string unchanged. */
export function decode(text: string): string {
  return tryOrUndefined(() => decodeURIComponent(text)) ?? text;
}

/** The error for a branch that is run again before its first run has ended. */
export function alreadyPreparedError({ transaction, branch }: BranchId): QuorateError {
  const message = `branch ${branch} of transaction ${transaction} is still running, or was prepared by an earlier call; cancel the transaction`;
  // `unknown` makes the coordinator cancel the branch.
  return new QuorateError('branch-prepared', message, { outcome: 'unknown' });
}
