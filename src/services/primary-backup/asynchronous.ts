import type { NodeId } from '../../base/core/node-id.js';
import { output, write } from '../../replication/consensus/leader-log/context.js';
import { lastIndexOfTerm, lastTerm, termAt } from '../../replication/consensus/leader-log/log.js';
import { acknowledgedNote } from '../../replication/log/notes.js';
import type { FailoverOutput } from './messages.js';
import type { Member, PrimaryBackupState } from './state.js';

/*
 * Asynchronous mode commits as the synchronous one does, when the whole in-sync set has an entry. Only the primary applies entries before
 * that, as soon as its own disk has them. So backups and snapshots never have what a failover can lose, and a former primary gets rid of it by
 * starting again from its own snapshot.
 *
 * A later epoch erases from the journal what a former primary has acknowledged. So a note keeps that until the loss is
 * reported.
 */

/** Up to where the state machine may apply the log. */
export function appliableIndex({ state }: Member): number {
  if (state.mustRewind) return 0;
  const { role, acknowledged, currentTerm, commitIndex } = state;
  return role === 'leader' && acknowledged?.term === currentTerm
    ? Math.max(commitIndex, acknowledged.index)
    : commitIndex;
}

/**
 * Reads the note after a replay. Without one, a server that stopped as the primary may have acknowledged all that it has.
 * The same holds if the note was written in an earlier epoch: version 0.2.0 has run since, and ignored it.
 */
export function recallAcknowledged(state: PrimaryBackupState, id: NodeId): void {
  const { log, votedFor, currentTerm } = state;
  const noted = acknowledgedNote.read(state);
  if (votedFor === id && lastTerm(log) === currentTerm && (noted?.notedIn ?? 0) < currentTerm) {
    state.acknowledged = { term: currentTerm, index: log.lastIndex };
  } else if (noted !== null) state.acknowledged = { term: noted.term, index: noted.index };
}

/** Writes the note, each time just before the journal gets a later epoch. */
export function noteAcknowledged(member: Member): void {
  const { acknowledged, currentTerm } = member.state;
  if (acknowledged === null || acknowledged.term === currentTerm) return;
  writeNote(member, { ...acknowledged, notedIn: currentTerm });
}

function hasNote(state: PrimaryBackupState): boolean {
  return acknowledgedNote.read(state) !== null;
}

function writeNote(member: Member, note: ReturnType<typeof acknowledgedNote.read>): void {
  member.state.hardStateWrite = write(member, { type: 'introduced', ...acknowledgedNote.set(member.state, note) });
}

/** One turn after the report, so that a crash in between repeats the report rather than loses it. */
function dropNote(member: Member): void {
  writeNote(member, null);
  if (member.state.mustRewind) output<FailoverOutput>(member, { type: 'rewind' }, member.state.writeCount);
}

/** At the end of each turn, before anything is applied. */
export function trackAcknowledged(member: Member): void {
  const { state, options } = member;
  if (state.acknowledged === null && hasNote(state)) dropNote(member);
  if (state.acknowledged !== null && state.acknowledged.term < termAt(state.log, state.commitIndex)!)
    settle(member, state.acknowledged);
  if (state.mustRewind) return void (state.snapshotTaken = 0);
  if (options.acks !== 0 || state.role !== 'leader' || state.commitIndex < state.termStartIndex) return;
  if (state.acknowledged?.term === state.currentTerm) state.acknowledged.index = state.storedIndex;
  // After a crash, a note that is still on the disk would hide this epoch.
  else if (!hasNote(state) && state.hardStateWrite === 0)
    state.acknowledged = { term: state.currentTerm, index: state.storedIndex };
}

/** An entry of a later epoch is committed, so it is final where this one ended. */
function settle(member: Member, { term, index }: NonNullable<PrimaryBackupState['acknowledged']>): void {
  const { state } = member;
  const end = endOf(state, term);
  if (end === undefined && !knowsEnds(state)) return;
  noteAcknowledged(member); // again: the end of this write starts the turn that drops the note
  state.acknowledged = null;
  if (end === undefined || end >= index) return;
  output<FailoverOutput>(member, { type: 'lostRange', range: { epoch: term, from: end + 1, to: index } });
  // A snapshot of the new primary has replaced the whole state, and with it the log of that epoch.
  state.mustRewind = state.applying > end && state.log.snapshotIndex <= end;
}

/** The last entry of an epoch that is over; `undefined` if neither the log nor the record has it. */
export function endOf({ log, store }: PrimaryBackupState, epoch: number): number | undefined {
  return lastIndexOfTerm(log, epoch) ?? store.record?.ends.find(({ term }) => term === epoch)?.index;
}

/** Whether the record was read since the epoch of the snapshot began, so that it has the ends of all that the log has dropped. */
export function knowsEnds({ log, store }: PrimaryBackupState): boolean {
  return (store.record?.start.term ?? 0) >= log.snapshotTerm;
}

/** The log drops where an epoch ended only once the record has it. Otherwise nobody could tell any more what of that epoch was lost. */
export function mayCompact({ state: { log, store } }: Member, term: number): boolean {
  return term <= Math.max(log.snapshotTerm, store.record?.start.term ?? 0);
}
