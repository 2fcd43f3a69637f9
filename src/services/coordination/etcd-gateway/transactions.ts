import { QuorateError } from '../../../core/errors.ts';
import { unavailableError } from '../../../engines/client/errors.ts';
import type { StoreCalls } from '../embedded/access.ts';
import type { KeyRow } from '../embedded/read.ts';
import { FIRST_REVISION, ROW_FIELDS, type Head } from '../embedded/rows.ts';
import {
  MAX_OPERATIONS,
  satisfies,
  type Comparison,
  type Operation,
  type OperationResult,
  type Transaction,
  type TransactionResult,
} from '../embedded/transaction.ts';
import type { CoordinationStore } from '../store.ts';
import { backOffAfter } from '../waits.ts';
import { checkTransaction } from './checks.ts';

/*
 * Runs etcd transactions on the embedded store. Transactions in the store's log differ from etcd's in three ways, which
 * cannot change because members of all versions must apply the log identically. Nested comparisons see the
 * transaction's earlier writes, and so do reads at a revision. Lease ids are compared as strings.
 *
 * For an affected transaction, the gateway first reads to find which branches it takes (its path). It then submits
 * those steps on the condition that the path is unchanged.
 */

/** How many times a transaction is attempted if concurrent writes keep changing which branches it takes. */
const MAX_ATTEMPTS = 20;

/** Runs a transaction as etcd does. */
export async function runTransaction(
  store: CoordinationStore,
  calls: StoreCalls,
  transaction: Transaction,
): Promise<TransactionResult> {
  checkTransaction(transaction);
  if (canRunDirectly(transaction)) return calls.transact(transaction);
  for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt++) {
    const conditions: Comparison[] = [];
    const result = await runPath(calls, await resolvePath(calls, transaction, conditions), conditions);
    if (result !== null) return result;
    await backOffAfter(store, attempt, undefined);
  }
  const why = `the keys that the transaction compares changed ${MAX_ATTEMPTS} times while it ran; send it again`;
  throw unavailableError(store.engine, why, { outcome: 'failed' });
}

/**
 * Returns the compaction revision as etcd reports it. That revision can still be read and watched: only earlier changes
 * are gone.
 */
export function compactionRevision({ compacted }: Pick<Head, 'compacted'>): number {
  return compacted === FIRST_REVISION ? 0 : compacted + 1;
}

/**
 * Checks that a revision can be read: it must exist, and must not be compacted.
 *
 * @throws QuorateError with code `compacted` or `future-revision`
 */
export function checkReadable(head: Head, revision: number): void {
  if (revision > head.revision) throw new QuorateError('future-revision', `the last revision is ${head.revision}`);
  if (revision < compactionRevision(head)) throw new QuorateError('compacted', `revision ${revision} is compacted`);
}

/** Whether a comparison applies `<` or `>` to lease ids. `what` is the compared field, and `is` the operator. */
function isLeaseOrdering({ what, is }: Comparison): boolean {
  return what === 'lease' && (is === '<' || is === '>');
}

function revisionOf(step: Operation): number | undefined {
  return step.type === 'range' ? step.request.revision : undefined;
}

/** Whether the transaction has the same semantics in the store's log as in etcd. */
function canRunDirectly({ compare, success, failure }: Transaction, isAfterWrite = false): boolean {
  if (compare.some((comparison) => isAfterWrite || isLeaseOrdering(comparison))) return false;
  return [success, failure].every((steps) =>
    steps.every((step, index) => {
      if (step.type !== 'transaction') return revisionOf(step) === undefined;
      return canRunDirectly(
        step.transaction,
        isAfterWrite || steps.slice(0, index).some(({ type }) => type !== 'range'),
      );
    }),
  );
}

/** The branches that a transaction takes. */
interface BranchPath {
  readonly succeeded: boolean;
  readonly steps: readonly (Operation | BranchPath)[];
}

/**
 * Finds the branches that a transaction would take now.
 *
 * @param conditions - collects comparisons that hold as long as the path is unchanged
 */
async function resolvePath(calls: StoreCalls, transaction: Transaction, conditions: Comparison[]): Promise<BranchPath> {
  let succeeded = true;
  for (const comparison of transaction.compare) succeeded &&= await evaluateComparison(calls, comparison, conditions);
  const steps: (Operation | BranchPath)[] = [];
  for (const step of succeeded ? transaction.success : transaction.failure) {
    steps.push(step.type === 'transaction' ? await resolvePath(calls, step.transaction, conditions) : step);
  }
  return { succeeded, steps };
}

/**
 * Evaluates a comparison on the current rows, and adds conditions that fail if its result changes. In a comparison,
 * `what` is the field, `is` the operator, and `than` the operand.
 */
async function evaluateComparison(
  calls: StoreCalls,
  comparison: Comparison,
  conditions: Comparison[],
): Promise<boolean> {
  const { from, to, what } = comparison;
  const range = { from, ...(to !== undefined && { to }) };
  const { rows, revision } = await calls.range({ ...range, keysOnly: what !== 'value' });
  const isMet = (row: KeyRow[1] | undefined): boolean => {
    if (!isLeaseOrdering(comparison)) return satisfies(row, comparison);
    const [lease, operand] = [BigInt(row?.[ROW_FIELDS.lease] ?? ''), BigInt(comparison.than)];
    return comparison.is === '<' ? lease < operand : lease > operand;
  };
  const unchangedCondition = ([key, row]: KeyRow): Comparison => ({
    from: key,
    to: `${key}\0`,
    what: 'modified',
    is: '=',
    than: row[ROW_FIELDS.modified],
  });
  if (rows.length === 0) {
    conditions.push({ ...range, what: 'version', is: '=', than: 0 });
    return isMet(undefined);
  }
  const failingRow = rows.find(([, row]) => !isMet(row));
  if (failingRow !== undefined) conditions.push(unchangedCondition(failingRow));
  else if (!isLeaseOrdering(comparison)) conditions.push(comparison);
  else conditions.push(unchangedCondition(rows[0]!), { ...range, what: 'modified', is: '<', than: revision + 1 });
  return failingRow === undefined;
}

/**
 * Runs the steps of a path, starting with the reads at a revision. Returns `null`, with no effect, if a condition
 * fails.
 */
async function runPath(
  calls: StoreCalls,
  path: BranchPath,
  conditions: Comparison[],
): Promise<TransactionResult | null> {
  const allSteps = stepsOf(path);
  const historicalReads = allSteps.filter((step) => revisionOf(step) !== undefined);
  if (historicalReads.length > 0) {
    const head = await calls.head();
    for (const step of historicalReads) checkReadable(head, revisionOf(step)!);
  }
  const steps = [...historicalReads, ...allSteps.filter((step) => revisionOf(step) === undefined)];
  const answer = await calls.transact(buildGuarded(conditions, steps));
  const results = resultsOf(answer);
  if (results === null) return null;
  const byStep = new Map(steps.map((step, index) => [step, results[index]!]));
  const resultOf = ({ succeeded, steps: taken }: BranchPath): TransactionResult => ({
    succeeded,
    results: taken.map((step) =>
      'steps' in step ? { type: 'transaction', result: resultOf(step) } : byStep.get(step)!,
    ),
    revision: answer.revision,
  });
  return resultOf(path);
}

function stepsOf({ steps }: BranchPath): Operation[] {
  return steps.flatMap((step) => ('steps' in step ? stepsOf(step) : [step]));
}

/**
 * Builds a transaction that checks all conditions before any step. Nests transactions to stay within `MAX_OPERATIONS`.
 */
function buildGuarded(conditions: readonly Comparison[], steps: readonly Operation[]): Transaction {
  const [compare, overflow] = [conditions.slice(0, MAX_OPERATIONS), conditions.slice(MAX_OPERATIONS)];
  if (overflow.length === 0 && steps.length <= MAX_OPERATIONS) return { compare, success: steps, failure: [] };
  const size = overflow.length > 0 ? 0 : MAX_OPERATIONS - 1;
  const rest = { type: 'transaction', transaction: buildGuarded(overflow, steps.slice(size)) } as const;
  return { compare, success: [...steps.slice(0, size), rest], failure: [] };
}

/** Flattens the nested results of a transaction from `buildGuarded`. Returns `null` if a condition failed. */
function resultsOf({ succeeded, results }: TransactionResult): readonly OperationResult[] | null {
  if (!succeeded) return null;
  const last = results.at(-1);
  if (last?.type !== 'transaction') return results;
  const rest = resultsOf(last.result);
  return rest && [...results.slice(0, -1), ...rest];
}
