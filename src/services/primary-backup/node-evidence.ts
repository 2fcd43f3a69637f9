import type { NodeId } from '../../base/core/node-id.js';
import { lastTerm } from '../../replication/consensus/leader-log/log.js';
import { isReplication, type LeaderLogMessage } from '../../replication/consensus/leader-log/messages.js';
import { evidenceOf } from '../../replication/consensus/leader-log/node/evidence.js';
import type { Evidence } from '../../replication/log/witness.js';
import type { PrimaryBackupState } from './state.js';

/**
 * Extends the divergence checks to detect two primaries in one epoch. A store that has lost writes can assign an epoch
 * twice, and the entries of both primaries then match by index and term.
 */
export function evidenceOfEpochs(state: PrimaryBackupState): Evidence<LeaderLogMessage> {
  const usual = evidenceOf(state);
  return {
    ...usual,
    contradicts: (message, from) =>
      isSecondPrimary(state, message, from) ? state.log.lastIndex : usual.contradicts(message, from),
  };
}

function isSecondPrimary(
  { votedFor, currentTerm, log }: PrimaryBackupState,
  message: LeaderLogMessage,
  from: NodeId,
): boolean {
  if (votedFor === from || votedFor === null) return false;
  if (!isReplication(message)) return false;
  return message.term === currentTerm && lastTerm(log) === currentTerm;
}
