import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { reasonOf } from '../../../core/reason.ts';
import type { Database } from '../../../engines/sql/database.ts';
import type { Query } from '../../../engines/sql/query.ts';
import { lockTimeoutSql } from '../finish.ts';

type Outcome = 'commit' | 'abort';

/** A database transaction that stays open after its work, until `end` commits it or rolls it back. */
export class HeldTransaction<Result> {
  /** The result of the work. */
  readonly result: Promise<Result>;
  /** Resolves with `commit` or `abort` when the transaction ends. Rejects if the work or COMMIT fails. */
  readonly ended: Promise<Outcome>;
  /** Whether the branch has promised the coordinator to wait for the decision. */
  hasVoted = false;
  #checkCanCommit: (() => Promise<unknown>) | null = null;
  #outcome: Outcome | null = null;
  readonly #decided = Promise.withResolvers<void>();

  constructor(database: Database, lockTimeoutMs: number, work: (query: Query) => Result | Promise<Result>) {
    const lockTimeout = lockTimeoutSql[database.dialect === 'postgres' ? 'postgres' : 'mysql'];
    const finished = Promise.withResolvers<Result>();
    let result: Result;
    const transaction = database.transaction(async (query) => void (result = await work(query)), {
      indivisible: true,
      async begin(query) {
        await query('BEGIN');
        await lockTimeout.begin(query, lockTimeoutMs);
      },
      end: async (query) => {
        if (this.#outcome === 'abort')
          throw new QuorateError('branch-ended', 'the branch was cancelled during its work');
        // The check that runs at voting time. It fails on a dead connection or a violated deferred constraint, which
        // would otherwise surface only at COMMIT, after the decision.
        this.#checkCanCommit = () =>
          query(database.dialect === 'postgres' ? 'SET CONSTRAINTS ALL IMMEDIATE' : 'SELECT 1');
        finished.resolve(result);
        await this.#decided.promise;
        await (this.#outcome === 'commit' ? commit(query) : query('ROLLBACK').catch(() => {}));
        await lockTimeout.end(query);
      },
      async undo(query) {
        await query('ROLLBACK').catch(() => {});
        await lockTimeout.end(query);
      },
    });
    this.ended = transaction.then(() => this.#outcome!);
    this.ended.catch(finished.reject);
    this.result = finished.promise;
  }

  /**
   * Resolves with whether the transaction still awaits the decision. Rejects if its connection has ended, or a
   * constraint fails.
   */
  async vote(): Promise<boolean> {
    if (this.#outcome !== null || this.#checkCanCommit === null) return false;
    this.hasVoted = true;
    await this.#checkCanCommit();
    return true;
  }

  /** Commits or rolls back. Only the first call decides; every call resolves with the actual outcome. */
  end(outcome: Outcome): Promise<Outcome> {
    this.#outcome ??= outcome;
    this.#decided.resolve();
    return this.ended;
  }
}

/** Commits. A failure means that the work is lost, and is wrapped so that it is not retried like a failed statement. */
async function commit(query: Query): Promise<void> {
  try {
    await query('COMMIT');
  } catch (error) {
    if (isQuorateError(error)) throw error; // the connection closed; the fence will show the outcome
    const message = `the database refused COMMIT, so the changes of the branch are lost: ${reasonOf(error)}; make them again by hand`;
    throw new QuorateError('branch-lost', message, { cause: error });
  }
}
