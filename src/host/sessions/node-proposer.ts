import { isQuorateError } from '../../core/errors.ts';
import { NotLeaderError, removedMemberError } from '../log/log-errors.ts';
import type { Proposer } from './retrying-call.ts';

/** The methods by which a proposer is recognized as a node of a log. */
interface NodeMethods<Result> {
  readonly changeMembers?: unknown;
  readonly proposeAnywhere?: Proposer<Result>['propose'];
  readonly isRemoved?: boolean;
}

const REMEDY = 'this log does not forward commands, so open the session on a LeaderRoute';

/**
 * Adapts a node of a log for a session; any other proposer is returned as it is. A follower forwards the commands,
 * which is safe because the log drops duplicates. A custom log or asynchronous primary-backup cannot forward, so its
 * follower refuses them, as a removed member does, where a retry would wait until it leads.
 */
export function forSession<Result>(proposer: Proposer<Result> & NodeMethods<Result>): Proposer<Result> {
  if (proposer.proposeAnywhere !== undefined) {
    const isFinal = (error: unknown): boolean => proposer.isRemoved === true && isQuorateError(error, 'not-leader');
    const propose: Proposer<Result>['propose'] = (command, options) =>
      proposer.isRemoved === true ? Promise.reject(removedMemberError()) : proposer.proposeAnywhere!(command, options);
    return { propose, isFinal };
  }
  if (proposer.changeMembers === undefined) return proposer;
  const explain = (error: unknown): never => {
    if (!namesLeader(error)) throw error;
    const explained = new NotLeaderError(error.leader, { outcome: error.outcome });
    explained.message += `; ${REMEDY}`;
    throw explained;
  };
  return { propose: (command, options) => proposer.propose(command, options).catch(explain), isFinal: namesLeader };
}

function namesLeader(error: unknown): error is NotLeaderError {
  return error instanceof NotLeaderError && error.leader !== null;
}
