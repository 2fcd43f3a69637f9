import { knownCommit } from '../../replication/consensus/leader-log/commit-note.js';
import { lastTerm } from '../../replication/consensus/leader-log/log.js';
import type { PrimaryBackupMessage } from './messages.js';
import type { PrimaryBackupState } from './state.js';

/*
 * A restarted member protects the entries that it knew to be committed. But `force` is the operator's order to drop
 * what the new primary lacks. The member learns of that order from the record.
 */

/** Whether the member protects entries that it has not applied since its restart, and so could still drop. */
export function protectsUnapplied(state: PrimaryBackupState): boolean {
  return knownCommit(state) > state.commitIndex;
}

/** Ends that protection if the record shows a forced promotion after the last entry. */
export function obeyForce(state: PrimaryBackupState): void {
  if ((state.store.record?.forced ?? 0) > lastTerm(state.log)) delete state.notedCommit;
}

/** Whether to ignore a message of a new primary until the store has answered. The primary sends it again. */
export function awaitsRecord(state: PrimaryBackupState, message: PrimaryBackupMessage): boolean {
  const { store, log } = state;
  if (!protectsUnapplied(state) || store.request === null || store.hasFailed) return false;
  return (message.type === 'appendEntries' || message.type === 'installSnapshot') && message.term > lastTerm(log);
}
