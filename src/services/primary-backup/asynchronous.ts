import type { NodeId } from '../../core/node-id.ts';
import { acknowledgedMarker } from '../../host/log/markers.ts';
import { output, write } from '../../raft/leader-log/context.ts';
import { lastIndexOfTerm, lastTerm, termAt } from '../../raft/leader-log/log.ts';
import type { FailoverOutput } from './messages.ts';
import type { PrimaryBackupServer, PrimaryBackupState } from './state.ts';

/*
 * In asynchronous mode, as in synchronous mode, an entry is committed once the whole in-sync set has it. The difference
 * is that the primary applies and acknowledges an entry before that, as soon as it is on its own disk. So backups and
 * snapshots never include the effects of entries that a failover can lose, and a former primary discards those effects
 * by restarting from its own snapshot.
 *
 * A later epoch may overwrite the entries that a former primary has acknowledged. So a marker in the journal keeps the
 * last acknowledged position until the loss is reported. An epoch is one primary's tenure, which the log calls a term.
 * `mustRewind` is set while a rollback is pending.
 */

/** The highest index that the state machine may apply. */
export function appliableIndex({ state }: PrimaryBackupServer): number {
  if (state.mustRewind) return 0;
  const { role, acknowledged, currentTerm, commitIndex } = state;
  return role === 'leader' && acknowledged?.term === currentTerm
    ? Math.max(commitIndex, acknowledged.index)
    : commitIndex;
}

/**
 * After a restart, recovers the last entry that this server acknowledged to clients as the primary. It normally comes
 * from a marker in the journal. If the server stopped while it was the primary and has no marker from that epoch, it
 * may have acknowledged its whole log. Stored format: in that case, a marker written in an earlier epoch (`notedIn`) is
 * a leftover: the server has since run version 0.2.0, which ignores markers.
 */
export function restoreAcknowledged(state: PrimaryBackupState, id: NodeId): void {
  const { log, votedFor, currentTerm } = state;
  const marker = acknowledgedMarker.read(state);
  if (votedFor === id && lastTerm(log) === currentTerm && (marker?.notedIn ?? 0) < currentTerm) {
    state.acknowledged = { term: currentTerm, index: log.lastIndex };
  } else if (marker !== null) state.acknowledged = { term: marker.term, index: marker.index };
}

/**
 * Persists the last entry that this server acknowledged as the primary. Called just before a later epoch is written to
 * the journal, because that epoch may overwrite the acknowledged entries.
 */
export function saveAcknowledged(member: PrimaryBackupServer): void {
  const { acknowledged, currentTerm } = member.state;
  if (acknowledged === null || acknowledged.term === currentTerm) return;
  writeMarker(member, { ...acknowledged, notedIn: currentTerm });
}

function hasMarker(state: PrimaryBackupState): boolean {
  return acknowledgedMarker.read(state) !== null;
}

/** Persists the marker. Markers reuse the record type `introduced`, which stores a string under a key. */
function writeMarker(member: PrimaryBackupServer, marker: ReturnType<typeof acknowledgedMarker.read>): void {
  member.state.hardStateWrite = write(member, { type: 'introduced', ...acknowledgedMarker.set(member.state, marker) });
}

/**
 * Clears the persisted acknowledgement marker, and then requests a rollback if one is needed. Runs only after the loss
 * has been reported, so that a crash in between repeats the report instead of dropping it.
 */
function clearMarker(member: PrimaryBackupServer): void {
  writeMarker(member, null);
  if (member.state.mustRewind) output<FailoverOutput>(member, { type: 'rewind' }, member.state.writeCount);
}

/**
 * Updates the last acknowledged position and detects lost entries. Runs after each batch of inputs, before entries are
 * applied.
 */
export function trackAcknowledged(member: PrimaryBackupServer): void {
  const { state, options } = member;
  if (state.acknowledged === null && hasMarker(state)) clearMarker(member);
  if (state.acknowledged !== null && state.acknowledged.term < termAt(state.log, state.commitIndex)!)
    reportLoss(member, state.acknowledged);
  if (state.mustRewind) return void (state.snapshotTaken = 0);
  if (options.acks !== 0 || state.role !== 'leader' || state.commitIndex < state.termStartIndex) return;
  if (state.acknowledged?.term === state.currentTerm) state.acknowledged.index = state.storedIndex;
  // Start acknowledging in this epoch only once the previous epoch's marker is durably cleared. Otherwise a restart
  // would read the old marker, and overlook the entries acknowledged in this epoch.
  else if (!hasMarker(state) && state.hardStateWrite === 0)
    state.acknowledged = { term: state.currentTerm, index: state.storedIndex };
}

/**
 * Reports any acknowledged entries that were lost. Called once an entry of a later epoch is committed, so that the end
 * of epoch `term` is final.
 */
function reportLoss(
  member: PrimaryBackupServer,
  { term, index }: NonNullable<PrimaryBackupState['acknowledged']>,
): void {
  const { state } = member;
  const end = endOfEpoch(state, term);
  if (end === undefined && !knowsEpochEnds(state)) return;
  // The marker must be cleared only after the loss has been reported. Rewrite it here just to cause a journal write,
  // whose completion runs `trackAcknowledged` again and so clears the marker.
  saveAcknowledged(member);
  state.acknowledged = null;
  if (end === undefined || end >= index) return;
  output<FailoverOutput>(member, { type: 'lostRange', range: { epoch: term, from: end + 1, to: index } });
  // No rollback is needed if a snapshot from the new primary has already replaced the state and the log of that epoch.
  state.mustRewind = state.applying > end && state.log.snapshotIndex <= end;
}

/** The last index of a finished epoch; `undefined` if neither the log nor the epoch record has it. */
export function endOfEpoch({ log, store }: PrimaryBackupState, epoch: number): number | undefined {
  return lastIndexOfTerm(log, epoch) ?? store.record?.ends.find(({ term }) => term === epoch)?.index;
}

/**
 * Whether the known epoch record is at least as recent as the snapshot's epoch, and so lists the ends of all compacted
 * epochs.
 */
export function knowsEpochEnds({ log, store }: PrimaryBackupState): boolean {
  return (store.record?.start.term ?? 0) >= log.snapshotTerm;
}

/**
 * Whether the log may be compacted up to an entry of epoch `term`. The record in the store must first list where the
 * earlier epochs ended, because those indexes are needed to work out which entries a failover lost.
 */
export function mayCompact({ state: { log, store } }: PrimaryBackupServer, term: number): boolean {
  return term <= Math.max(log.snapshotTerm, store.record?.start.term ?? 0);
}
