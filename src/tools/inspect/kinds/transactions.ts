import type { CommitNode } from '../../../services/transaction/commit/node.js';
import type { Coordinator } from '../../../services/transaction/coordinator/coordinator.js';
import type { PartArgument } from '../part.js';
import { hasMethods, liveUnlessFailed, type Kind } from './kind.js';

const id: PartArgument = { type: 'text', description: 'the id of the transaction' };
const reason: PartArgument = { type: 'text', description: 'the reason, for waiting callers and for the record' };

/** Sagas: a `Coordinator`. */
export const transactionsKind: Kind = {
  kind: 'transactions',
  complete(part) {
    const { operator } = part as Partial<Coordinator>;
    if (!hasMethods<Coordinator['operator']>(operator, 'retry', 'abort', 'settle')) return null;
    return {
      commands: {
        retry: {
          description: 'Retries a waiting transaction now.',
          args: { id },
          run: (args) => operator.retry(args['id'] as string),
        },
        abort: {
          description: 'Aborts a transaction: its steps are undone.',
          args: { id, reason },
          run: (args) => operator.abort(args['id'] as string, args['reason'] as string),
        },
        settle: {
          description:
            'Marks a transaction as finished, with no further attempts. Do its remaining steps by hand first.',
          args: { id },
          run: (args) => operator.settle(args['id'] as string),
        },
      },
    };
  },
};

/** Atomic commitment: a `CommitNode`. */
export const commitKind: Kind = {
  kind: 'commit',
  complete(part) {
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
