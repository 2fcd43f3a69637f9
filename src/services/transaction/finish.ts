/**
 * Runs, commits and rolls back the branches whose work waits for the decision in an open or prepared database
 * transaction. The fence table has a row for each operation of a branch, and so shows how a branch ended after its
 * transaction is gone.
 */
import { QuorateError } from '../../core/errors.ts';
import { asOneCall } from '../../core/outcome.ts';
import { backOffMs, sleep } from '../../core/waiting/index.ts';
import { classifySqlError, isLockTimeout } from '../../engines/sql/errors.ts';
import type { Query } from '../../engines/sql/query.ts';
import type { BranchContext } from './branch.ts';
import type { BranchFence, FencedOperation, FenceVerdict } from './fence.ts';

/** The transaction id and branch name that identify a branch. */
export type BranchNames = Pick<BranchContext, 'transaction' | 'branch'>;

/** How long a call waits for a branch whose work still runs, in milliseconds. */
const BUSY_TIMEOUT_MS = 5000;

/** The backoff between checks of a busy branch. */
const BACK_OFF = { backoffMs: 5, maxBackoffMs: 500 };

const runOperationOf = ({ transaction, branch }: BranchNames): FencedOperation => ({
  transaction,
  branch,
  operation: 'run',
});

/** Describes a branch in an error message. */
export const nameOf = ({ transaction, branch }: BranchNames): string =>
  `branch ${branch} of transaction ${transaction}`;

/**
 * Runs the work of a branch whose database transaction stays open. It inserts the fence row first, so other calls for
 * the branch block.
 *
 * @throws whatever `work` throws
 * @throws QuorateError with code `branch-ended` if the branch was already cancelled or committed
 * @throws QuorateError with code `lock-timeout`. This may be a deadlock across two databases, which neither can detect;
 *   retrying does not help while the other branches hold their locks
 */
export async function runFenced<Result>(
  fence: BranchFence,
  query: Query,
  names: BranchNames,
  work: () => Result | Promise<Result>,
): Promise<Result> {
  try {
    const verdict = await fence.enter(query, runOperationOf(names));
    if (verdict === 'first') return await work();
    const state = verdict === 'late' ? 'cancelled before its work began' : 'committed earlier';
    throw new QuorateError('branch-ended', `${nameOf(names)} was ${state}; begin another transaction`);
  } catch (error) {
    throw isLockTimeout(error) ? lockTimeoutError(names, error) : error;
  }
}

/**
 * The error for a branch that stops waiting for a row lock, since it may hold a lock that the other transaction needs.
 */
export function lockTimeoutError(names: BranchNames, cause: unknown): QuorateError {
  const message = `${nameOf(names)} waited too long for a row that another transaction has changed; cancel this transaction, and begin another`;
  return new QuorateError('lock-timeout', message, { cause });
}

/** Limits how long the statements of a transaction wait for locks. */
export const lockTimeoutSql = {
  postgres: {
    begin: (query: Query, ms: number) => query(`SET LOCAL lock_timeout = ${ms}`),
    end: () => Promise.resolve(), // SET LOCAL ends with the transaction
  },
  mysql: {
    begin: (query: Query, ms: number) =>
      query(`SET @quorate_wait = @@innodb_lock_wait_timeout, innodb_lock_wait_timeout = ${Math.ceil(ms / 1000)}`),
    // Restores the previous timeout. Errors are ignored, because the connection may already be closed.
    end: (query: Query) => query('SET innodb_lock_wait_timeout = @quorate_wait').catch(() => {}),
  },
} as const;

/**
 * Commits or rolls back a branch. If the branch is not found, the fence shows how it ended.
 *
 * @param end - ends the branch, and resolves with whether it was found
 * @throws QuorateError with code `branch-lost` if it should commit, but was rolled back
 * @throws QuorateError with code `branch-committed` if it should roll back, but was committed
 * @throws QuorateError with code `branch-busy` if its work is still running
 */
export async function endBranch(
  fence: BranchFence,
  context: BranchContext,
  decision: 'commit' | 'abort',
  end: () => Promise<boolean>,
): Promise<void> {
  const { clock } = fence.database;
  const deadline = clock.now() + BUSY_TIMEOUT_MS;
  await asOneCall(context.signal, async (write) => {
    for (let failures = 1; ; failures++) {
      // A commit is complete here. A rollback must also be recorded in the fence table, or a delayed call could run the
      // branch again.
      const ending = end();
      if (await ending) {
        if (decision === 'commit') return;
        await write(ending);
      }
      const hasEnded = await (decision === 'commit' ? wasCommitted(fence, context) : blockRerun(fence, context));
      if (hasEnded) return;
      context.signal.throwIfAborted();
      if (clock.now() >= deadline) {
        throw new QuorateError('branch-busy', `the work of ${nameOf(context)} still runs; try again later`);
      }
      await sleep(clock, backOffMs(BACK_OFF, failures), context.signal);
    }
  });
}

/**
 * Checks in the fence table that a branch has committed, and throws if it was rolled back.
 *
 * @returns `false` while the branch is still open
 */
async function wasCommitted(fence: BranchFence, names: BranchNames): Promise<boolean> {
  const verdict = await tryEnterFence(fence, runOperationOf(names), []);
  if (verdict === null || verdict === 'repeated') return verdict !== null;
  const message = `${nameOf(names)} cannot be committed: it was rolled back, though the decision is to commit; do its work by hand`;
  throw new QuorateError('branch-lost', message);
}

/** Fences a rolled-back branch so that it cannot run again. @returns `false` while the branch is still open */
async function blockRerun(fence: BranchFence, names: BranchNames): Promise<boolean> {
  const cancel = { ...runOperationOf(names), operation: 'cancel', undoes: 'run' };
  const verdict = await tryEnterFence(fence, cancel, ['empty']);
  if (verdict !== 'first') return verdict !== null;
  const message = `${nameOf(names)} cannot be rolled back: it was committed, though the decision is to abort; undo its work by hand`;
  throw new QuorateError('branch-committed', message);
}

/**
 * Tries to insert an operation's fence row in a separate transaction, waiting only briefly for locks.
 *
 * @param commitOn - the verdicts for which the fence row is committed
 * @returns `null` while another transaction holds the row
 */
export async function tryEnterFence(
  fence: BranchFence,
  operation: FencedOperation,
  commitOn: readonly FenceVerdict[],
): Promise<FenceVerdict | null> {
  const lockTimeout = lockTimeoutSql[fence.database.dialect === 'postgres' ? 'postgres' : 'mysql'];
  return fence.database.connection(async (query) => {
    await query('BEGIN');
    try {
      await lockTimeout.begin(query, 100);
      const verdict = await fence.enter(query, operation);
      await query(commitOn.includes(verdict) ? 'COMMIT' : 'ROLLBACK');
      return verdict;
    } catch (error) {
      await query('ROLLBACK').catch(() => {});
      if (classifySqlError(error) === 'conflict') return null;
      throw error;
    } finally {
      await lockTimeout.end(query);
    }
  });
}
