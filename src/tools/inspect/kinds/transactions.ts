import type { CommitNode } from '../../../services/transaction/commit/node.js';
import type { CommitDecision } from '../../../services/transaction/commit/participant.js';
import type { Coordinator } from '../../../services/transaction/coordinator/coordinator.js';
import type { PartArgument } from '../part.js';
import { hasMethods, liveUnlessFailed, type Kind } from './kind.js';

const id: PartArgument = { type: 'text', description: 'the id of the transaction' };
const reason: PartArgument = { type: 'text', description: 'why, for those who wait and for the record' };

/** Sagas: a `Coordinator`. */
export const transactionsKind: Kind = {
  kind: 'transactions',
  complete(part) {
    const { operator } = part as Partial<Coordinator>;
    if (!hasMethods<Coordinator['operator']>(operator, 'retry', 'abort', 'settle')) return null;
    return {
      commands: {
        retry: {
          description: 'Lets a transaction that waits for its next attempt go on at once.',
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
            'Ends a transaction as it was decided, without further attempts: you have done the rest by hand.',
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
          description: 'Ends the part of this node in a transaction by hand. Others may decide otherwise.',
          args: { id, decision: { type: 'text', description: 'the end', choices: () => ['commit', 'abort'] }, reason },
          run: (args) =>
            part.settle(args['id'] as string, args['decision'] as CommitDecision, args['reason'] as string),
        },
      },
    };
  },
};
