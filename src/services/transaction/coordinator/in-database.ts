/**
 * Saga steps (branches) that change a SQL database. A fence is a deduplication table in that database. Each operation
 * writes a row to it in the same transaction as its work, which detects repeated and reordered calls.
 */
import { isQuorateError } from '../../../core/errors.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { FinalError } from '../../../core/waiting/retry-decision.ts';
import { handlerTransaction, withinHandlerQuota } from '../../../engines/sql/handler-share.ts';
import type { Query } from '../../../engines/sql/query.ts';
import {
  asBuiltIn,
  callOf,
  markOperation,
  reusedIdError,
  type BranchContext,
  type RecallingBranch,
} from '../branch.ts';
import type { BranchFence, FenceAnswer, FencedOperation } from '../fence.ts';
import { encodeResult } from './results.ts';

/** What a branch does in a database. Each function runs in its own transaction. */
export interface DatabaseWork<Result> {
  /** Does the work, or reserves the resources that the work needs. */
  readonly run: (query: Query) => Result | Promise<Result>;
  /** Makes the work of `run` final. */
  readonly confirm?: (query: Query) => unknown;
  /** Undoes the work of `run`. Not called if `run` did nothing. */
  readonly cancel?: (query: Query) => unknown;
  /**
   * Calls `cancel` even if the database has no record of `run`. Use it for effects outside the database, which remain
   * when the transaction of `run` is rolled back.
   *
   * @defaultValue `false`
   */
  readonly alwaysCancel?: boolean;
}

/**
 * Creates a branch that changes a database exactly once, even if calls are repeated or reordered. Its result is stored
 * in the same transaction as its work.
 *
 * @param fence - a fence in the database that the branch changes
 */
export function inDatabase<Result>(fence: BranchFence, work: DatabaseWork<Result>): RecallingBranch<Result> {
  const { confirm, cancel, alwaysCancel = false } = work;
  checkOptionKeys('inDatabase', work, 'run confirm cancel alwaysCancel');
  const runAndCheck = (context: BranchContext) => async (query: Query) => {
    callOf(context).isFirst = false; // from now on the fence table may hold a row from this call, so a repeat no longer indicates a reused id
    const result = await work.run(query);
    encodeResult(context.branch, result, 'failed');
    // Roll back if the step has timed out and has no compensation, because nothing would undo a late commit.
    if (cancel === undefined && isQuorateError(context.signal?.reason, 'timeout')) context.signal.throwIfAborted();
    return result;
  };
  const runFenced = <Value>(context: BranchContext, name: 'run' | 'confirm', step: DatabaseWork<Value>['run']) =>
    withinHandlerQuota(
      fence.database,
      step,
      (tracked) => fence.run(operation(context, name), tracked),
      name === 'run' ? context : {},
    );
  const run = async (context: BranchContext): Promise<Result> =>
    resultOf(await runFenced(context, 'run', runAndCheck(context)), context);
  const branch: RecallingBranch<Result> = {
    run,
    recall: async (context) => ((await fence.settle(operation(context, 'run'))) ? [await run(context)] : null),
    // Nothing reads the result of `confirm`, so it is not stored.
    ...(confirm && {
      confirm: (context) => runFenced(context, 'confirm', async (query) => void (await confirm(query))),
    }),
    ...(cancel && {
      cancel: (context) =>
        handlerTransaction(fence.database, async (query) => {
          const verdict = await fence.enter(query, { ...operation(context, 'cancel'), undoes: 'run' });
          // `first`: the step ran and has not been compensated. `empty`: the fence has no row for the step.
          if (verdict === 'first' || (alwaysCancel && verdict === 'empty')) await cancel(query);
          else if (verdict === 'empty' && callOf(context).isAfterRun === true) throw missingFenceRowError(fence);
        }),
    }),
  };
  if (alwaysCancel && branch.cancel)
    markOperation((branch as { readonly cancel: object }).cancel, { isAlwaysCalled: true });
  return asBuiltIn(branch, 'inDatabase', {
    fence,
    run: (context, beforeCommit) =>
      handlerTransaction(
        fence.database,
        async (query) => {
          const answer = await fence.runIn(query, operation(context, 'run'), runAndCheck(context));
          await beforeCommit(query, resultOf(answer, context));
        },
        context,
      ),
  });
}

/**
 * The error for a compensation whose step ran, but has no row in the fence (the table that deduplicates a branch's
 * operations).
 */
function missingFenceRowError({ table }: BranchFence): FinalError {
  const remedy = 'if the step has changed, run the earlier function; if the fence was cleaned, undo it yourself';
  return new FinalError(`the step was done, but the fence ${table} has no row for it; ${remedy}`);
}

function operation({ transaction, branch }: BranchContext, name: string): FencedOperation {
  return { transaction, branch, operation: name };
}

/**
 * @throws FinalError if the step arrived after its compensation
 * @throws QuorateError with code `id-reused` if the fence row belongs to an earlier transaction with the same id
 */
function resultOf<Result>({ verdict, result }: FenceAnswer<Result>, context: BranchContext): Result {
  if (verdict === 'repeated' && callOf(context).isFirst === true) throw reusedIdError(context);
  if (verdict !== 'late') return result as Result;
  throw new FinalError('the step arrived after its undo');
}
