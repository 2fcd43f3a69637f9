import type { NodeId } from '../../core/node-id.ts';
import { highestKnownCommit } from '../../raft/leader-log/commit-marker.ts';
import { lastTerm } from '../../raft/leader-log/log.ts';
import { isReplication, type LeaderLogMessage } from '../../raft/leader-log/messages.ts';
import { createDivergenceChecks } from '../../raft/leader-log/node/divergence-checks.ts';
import type { PrimaryBackupState } from './state.ts';

/*
 * A restarted member refuses to overwrite entries that it knew to be committed. A forced promotion overrides that: the
 * operator has chosen to drop the entries that the new primary lacks. The member learns of the forced promotion from
 * the epoch record.
 */

/**
 * Forgets the commit index from before the restart (`notedCommit`) if a promotion was forced after this log's last
 * entry. `forced` is the epoch of the last forced promotion.
 */
export function applyForcedPromotion(state: PrimaryBackupState): void {
  if ((state.store.record?.forced ?? 0) > lastTerm(state.log)) delete state.notedCommit;
}

/**
 * Whether to drop a new primary's message until this member has read that epoch's record from the store. A message that
 * conflicts with entries committed here would stop this member as diverged, but the record may show a forced promotion
 * that permits the overwrite. The primary resends dropped messages.
 */
export function awaitsRecord(state: PrimaryBackupState, message: LeaderLogMessage, from: NodeId): boolean {
  const { record, hasFailed } = state.store;
  if (highestKnownCommit(state) === state.commitIndex || hasFailed) return false;
  if (!isReplication(message)) return false;
  if (message.term <= (record?.epoch ?? 0)) return false;
  return message.type === 'installSnapshot' || createDivergenceChecks(state).contradicts(message, from) > 0;
}
