/** How a transaction ends: in all participants alike. */
export type CommitDecision = 'committed' | 'aborted';

/**
 * What a participant answers to `prepare`. `yes`: it can commit, and can abort, whatever happens to it. `no`: it cannot commit, so
 * the transaction aborts. `read-only`: it has changed nothing, has let its locks go, and does not want to know how it ends.
 */
export type Vote = 'yes' | 'no' | 'read-only';

/**
 * What became of the work of a participant that did not wait for the decision, such as a database in which an operator ended a
 * prepared transaction by hand.
 */
export type HeuristicOutcome = CommitDecision | 'mixed';

/**
 * A resource that takes part in transactions: a database, a queue, a set of files. A transaction has the same name on all of
 * them. How its work gets there is up to the program; what was not prepared before a restart must be gone after it.
 *
 * Each function may be called again for the same transaction, also after it succeeded, and must then do nothing. The calls for one
 * transaction come one after the other.
 */
export interface Participant {
  /**
   * Makes the work of a transaction durable, so that it can be committed and aborted, and votes. Votes `no` for a transaction that
   * it does not know. What it throws counts as `no`.
   */
  prepare(transaction: string): Vote | Promise<Vote>;
  /**
   * Commits a transaction that was prepared. One that it does not know was committed before: that is a success. What it throws is
   * no answer: the call is repeated until it succeeds.
   *
   * @returns what became of the work, if that was decided by other means; else nothing
   */
  commit(transaction: string): Ending | Promise<Ending>;
  /** Aborts a transaction, prepared or not, also one that it does not know. Otherwise as `commit`. */
  abort(transaction: string): Ending | Promise<Ending>;
  /**
   * The transactions that are prepared and have not ended, asked once when the node opens. Those for which it never voted are
   * aborted then. Leave it out if nothing stays prepared when the process ends.
   */
  prepared?(): Iterable<string> | Promise<Iterable<string>>;
}

/** What `commit` and `abort` of a {@link Participant} return: nothing, unless the work had ended by other means. */
export type Ending = HeuristicOutcome | void;
