/** Status page support for saga coordinators and two-phase commit nodes. */
import type { Clock } from '../../../core/clock.ts';
import { INTERNALS } from '../../../core/copies.ts';
import type { CommitNode } from '../../../services/transaction/commit/node.ts';
import type { Coordinator } from '../../../services/transaction/coordinator/coordinator.ts';
import { listStuckFirst } from '../../../services/transaction/coordinator/operator.ts';
import type { TransactionCount } from '../../../services/transaction/store/store.ts';
import type { Part, PartArgument } from '../part.ts';
import { toTransactionRow, transactionViews, type TransactionRow } from '../views/transactions.ts';
import { formatWarning, EngineReader, type EngineView } from './engine-reader.ts';
import { hasMethods, liveUnlessFailed, type Kind } from './kind.ts';

/** How many stuck transactions are shown, and how many of the oldest. */
const MAX_SHOWN = 20;

/** How long a due transaction may wait for a coordinator without a warning. */
const MAX_OVERDUE_MS = 60_000;

/** The open transactions in the store of a coordinator. */
export interface TransactionsView extends EngineView {
  readonly counts: readonly TransactionCount[];
  /** Stuck transactions first, then the oldest. Input and output are omitted because they may be private. */
  readonly transactions: readonly TransactionRow[];
}

type TransactionsData = Omit<TransactionsView, keyof EngineView>;

const id: PartArgument = { type: 'text', description: 'the id of the transaction' };
const reason: PartArgument = { type: 'text', description: 'the reason, for waiting callers and for the record' };

/** Inspection support for a saga `Coordinator`. */
export const transactionsKind: Kind = {
  kind: 'transactions',
  extend(part, clock) {
    const { operator } = part as Partial<Coordinator>;
    if (!hasMethods<Coordinator['operator']>(operator, 'retry', 'abort', 'settle')) return null;
    const reader = createReader(operator, clock);
    const store = operator[INTERNALS]?.store;
    const refreshAfter = async (change: Promise<void>): Promise<void> => {
      await change;
      reader.endCooldown();
    };
    return {
      ...(hasMethods<Coordinator['operator']>(operator, 'count', 'list') && {
        status: async () => ({ store: await reader.status(), ...((await (part as Part).status()) as object) }),
        verdict: () => reader.verdict(),
      }),
      ...(store && { views: transactionViews(store) }),
      commands: {
        retry: {
          description: 'Retries a waiting transaction now.',
          args: { id },
          run: (args) => refreshAfter(operator.retry(args['id'] as string)),
        },
        abort: {
          description: 'Aborts a transaction: its steps are undone.',
          args: { id, reason },
          run: (args) => refreshAfter(operator.abort(args['id'] as string, args['reason'] as string)),
        },
        settle: {
          description:
            'Marks a transaction as finished, with no further attempts. Do its remaining steps by hand first.',
          args: { id },
          run: (args) => refreshAfter(operator.settle(args['id'] as string)),
        },
      },
    };
  },
};

function createReader(operator: Coordinator['operator'], clock: Clock): EngineReader<TransactionsData> {
  const read = async (): Promise<TransactionsData> => ({
    counts: await operator.count(),
    transactions: (await listStuckFirst(operator, MAX_SHOWN)).map(toTransactionRow),
  });
  const empty = { counts: [], transactions: [] };
  const healthyVerdict = 'No transaction needs attention.';
  return new EngineReader({ label: 'transactions', engine: 'the store', empty, read, warnings, healthyVerdict }, clock);
}

function warnings({ counts }: TransactionsData): string[] {
  const stuck = counts.filter((count) => count.stuck > 0).map(({ name }) => name);
  const overdue = counts.filter(({ overdueMs }) => overdueMs > MAX_OVERDUE_MS).map(({ name }) => name);
  return [
    ...formatWarning('saga', stuck, 'has transactions that need attention', 'have transactions that need attention'),
    ...formatWarning('saga', overdue, 'waits for a coordinator', 'wait for a coordinator'),
  ];
}

/** Inspection support for an atomic commit `CommitNode`. */
export const commitKind: Kind = {
  kind: 'commit',
  extend(part) {
    if (!hasMethods<CommitNode>(part, 'settle', 'settlements', 'status')) return null;
    return {
      checks: { live: liveUnlessFailed(part) },
      commands: {
        settle: {
          description: 'Commits or aborts a transaction on this node only. Other nodes may decide differently.',
          args: {
            id,
            decision: { type: 'text', description: 'commit or abort', choices: () => ['commit', 'abort'] },
            reason,
          },
          run: (args) =>
            part.settle(
              args['id'] as string,
              args['decision'] === 'commit' ? 'committed' : 'aborted',
              args['reason'] as string,
            ),
        },
      },
    };
  },
};
