/** How a transaction ends. All participants get the same decision. */
export type CommitDecision = 'committed' | 'aborted';

/**
 * A participant's answer to `prepare`. `yes`: it can still commit or abort, even after a crash. `no`: it cannot commit,
 * so the transaction aborts. `read-only`: it changed nothing, has released its locks, and does not need the decision.
 */
export type Vote = 'yes' | 'no' | 'read-only';

/**
 * The outcome at a participant that did not wait for the decision, such as a database in which an operator ended a
 * prepared transaction by hand.
 */
export type HeuristicOutcome = CommitDecision | 'mixed';

/**
 * A resource that takes part in transactions: a database, a queue, a set of files. A transaction has the same name on
 * all participants. Your program delivers the work to the resource. A restart must discard all work that was not
 * prepared.
 *
 * Each function may be called again for the same transaction, even after it succeeded, and must then do nothing. The
 * calls for one transaction come one after the other.
 */
export interface Participant {
  /**
   * Makes the work of a transaction durable, so that it can still be either committed or aborted, and returns a vote.
   * Return `no` for an unknown transaction. A thrown error counts as `no`.
   */
  prepare(transaction: string): Vote | Promise<Vote>;
  /**
   * Commits a prepared transaction. Treat an unknown transaction as already committed, and succeed. If this method
   * throws, it is retried until it succeeds.
   *
   * @returns the actual outcome if an operator already ended the work; otherwise nothing
   */
  commit(transaction: string): Ending | Promise<Ending>;
  /**
   * Aborts a transaction, whether it is prepared, unprepared or unknown. Retries and the return value are as for
   * `commit`.
   */
  abort(transaction: string): Ending | Promise<Ending>;
  /**
   * Lists the transactions that are prepared and have not ended. Called once when the node opens; the node then aborts
   * those for which it never voted. Omit this method if nothing stays prepared when the process ends.
   */
  prepared?(): Iterable<string> | Promise<Iterable<string>>;
}

/**
 * The return value of `commit` and `abort` of a {@link Participant}: nothing, or the actual outcome if the work had
 * already been ended another way.
 *
 * Results other than `'committed'`, `'aborted'` and `'mixed'` are ignored.
 */
export type Ending = HeuristicOutcome | void;
