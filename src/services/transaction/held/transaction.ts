import { isQuorateError, QuorateError } from '../../../base/core/errors.js';
import { reasonOf } from '../../../base/core/reason.js';
import { deferred } from '../../../base/waiting/index.js';
import type { Database } from '../../../io/sql/database.js';
import type { Query } from '../../../io/sql/query.js';
import { limitWaits } from '../finish.js';

type Ending = 'commit' | 'abort';

/** A transaction that stays open after its work until it is told how to end. */
export class HeldTransaction<Result> {
  /** What the work returned. */
  readonly result: Promise<Result>;
  /** How it ended. Rejects when its work failed, or COMMIT did. */
  readonly ended: Promise<Ending>;
  #ending: Ending | null = null;
  readonly #decided = deferred();

  constructor(database: Database, lockTimeoutMs: number, work: (query: Query) => Result | Promise<Result>) {
    const waits = limitWaits[database.dialect === 'postgres' ? 'postgres' : 'mysql'];
    const finished = deferred<Result>();
    let result: Result;
    const transaction = database.transaction(async (query) => void (result = await work(query)), {
      indivisible: true,
      async begin(query) {
        await query('BEGIN');
        await waits.begin(query, lockTimeoutMs);
      },
      end: async (query) => {
        if (this.#ending === 'abort')
          throw new QuorateError('branch-ended', 'the branch was cancelled during its work');
        finished.resolve(result);
        await this.#decided.promise;
        await (this.#ending === 'commit' ? commit(query) : query('ROLLBACK').catch(() => {}));
        await waits.end(query);
      },
      async undo(query) {
        await query('ROLLBACK').catch(() => {});
        await waits.end(query);
      },
    });
    this.ended = transaction.then(() => this.#ending!);
    this.ended.catch(finished.reject);
    this.result = finished.promise;
  }

  /** Ends it; the first call counts. Resolves with how it ended. */
  end(ending: Ending): Promise<Ending> {
    this.#ending ??= ending;
    this.#decided.resolve();
    return this.ended;
  }
}

/** An error means that the work is gone: unlike that of a statement, it must not have the work done again. */
async function commit(query: Query): Promise<void> {
  try {
    await query('COMMIT');
  } catch (error) {
    if (isQuorateError(error)) throw error; // the connection ended: the fence will tell
    const message = `the database refused COMMIT, so the changes of the branch are lost: ${reasonOf(error)}; make them again by hand`;
    throw new QuorateError('branch-lost', message, { cause: error });
  }
}
