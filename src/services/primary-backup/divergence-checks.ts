import type { NodeId } from '../../core/node-id.ts';
import type { DivergenceChecks } from '../../host/log/divergence-detector.ts';
import { lastTerm } from '../../raft/leader-log/log.ts';
import { isReplication, type LeaderLogMessage } from '../../raft/leader-log/messages.ts';
import { createDivergenceChecks } from '../../raft/leader-log/node/divergence-checks.ts';
import type { PrimaryBackupState } from './state.ts';

/**
 * Extends the divergence checks to detect two primaries in one epoch. A store that has lost writes can assign an epoch
 * twice, and the entries of both primaries then match by index and term.
 */
export function epochDivergenceChecks(state: PrimaryBackupState): DivergenceChecks<LeaderLogMessage> {
  const base = createDivergenceChecks(state);
  return {
    ...base,
    contradicts: (message, from) =>
      isSecondPrimary(state, message, from) ? state.log.lastIndex : base.contradicts(message, from),
  };
}

/**
 * Whether the sender replicates entries in an epoch for which this server already has another primary's entries. In
 * this protocol, `votedFor` stores the primary of the current epoch (`currentTerm`).
 */
function isSecondPrimary(
  { votedFor, currentTerm, log }: PrimaryBackupState,
  message: LeaderLogMessage,
  from: NodeId,
): boolean {
  if (votedFor === from || votedFor === null) return false;
  if (!isReplication(message)) return false;
  return message.term === currentTerm && lastTerm(log) === currentTerm;
}
