import type { NodeId } from '../../core/node-id.ts';
import type { Position } from '../../host/consensus/joining.ts';
import { and, choose, type QuorumSystem } from '../../quorum/system.ts';
import { voterIdsIn } from '../../raft/leader-log/configuration.ts';
import type { Configuration } from '../../raft/leader-log/entry.ts';
import { nextConfiguration } from '../../raft/leader-log/membership.ts';
import { peerOf, reachedByQuorum } from '../../raft/leader-log/progress.ts';
import { becomeFollower, isVoter, voterIds } from '../../raft/leader-log/roles.ts';
import { currentConfiguration } from '../../raft/leader-log/state.ts';
import { nextRecordClusterId } from './cluster-id.ts';
import { usesAckCount, minCopies } from './options.ts';
import { isSameRecord, MAX_ENDS, type EpochRecord } from './record.ts';
import type { Lag, PrimaryBackupServer, Office } from './state.ts';
import { writeRecord } from './store-requests.ts';

/*
 * The in-sync set lists the members whose copies count towards a commit. It is kept in a record in the coordination
 * store, and the primary changes it in three steps, as in joint consensus. First, commits wait for both the old and the
 * new set. Second, once the new set has all committed entries, the primary writes the record. Third, once the store
 * confirms the write, commits stop waiting for the old set. So whichever record a successor reads, that record's set
 * has every committed entry, and no entry can be committed without that set.
 */

const quorums = new WeakMap<EpochRecord, QuorumSystem>();
const jointQuorums = new WeakMap<EpochRecord, QuorumSystem>();

/** The commit quorum that a record defines: any `copies` of its in-sync members. */
export function quorumOfRecord(record: EpochRecord): QuorumSystem {
  if (!quorums.has(record)) quorums.set(record, choose(record.copies, ...record.inSync));
  return quorums.get(record)!;
}

/**
 * The current commit quorum, from the primary's state (`office`). While the record is changing, it requires the quorums
 * of both records.
 */
export function quorum({ state }: PrimaryBackupServer): QuorumSystem {
  const { record, next } = state.office!;
  if (next === null) return quorumOfRecord(record);
  if (!jointQuorums.has(next)) jointQuorums.set(next, and(quorumOfRecord(record), quorumOfRecord(next)));
  return jointQuorums.get(next)!;
}

/**
 * Creates the state that only a primary has (its `Office`), after it has claimed its epoch. `reviewAt` is when the
 * in-sync set is next recomputed.
 */
export function newPrimaryState({ now }: PrimaryBackupServer, record: EpochRecord): Office {
  return { record, next: null, isUnsure: false, repairRound: 0, lags: {}, reviewAt: now };
}

/** Marks a backup as gone, so that the primary removes it without waiting for `maxLagMs`. */
export function markGone(member: PrimaryBackupServer, primary: Office, id: NodeId): void {
  if (peerOf(member, id) === undefined) return;
  lagOf(member, primary, id).goneUntil = member.now + member.options.maxLagMs;
  primary.reviewAt = Math.min(primary.reviewAt, member.now);
}

function lagOf({ state, now }: PrimaryBackupServer, { lags }: Office, id: NodeId): Lag {
  if (!Object.hasOwn(lags, id))
    lags[id] = { index: state.log.lastIndex, since: now, isClose: false, goneUntil: -Infinity };
  return lags[id]!;
}

/**
 * How long this server was paused, judging by a timer that was due at `dueAt`. That time does not count against other
 * members: their answers may be waiting unread.
 */
export function pauseSince({ now, options }: PrimaryBackupServer, dueAt: number): number {
  return now - dueAt > options.heartbeatIntervalMs ? now - dueAt : 0;
}

/**
 * Runs once per heartbeat interval: measures the backups' lag, and recomputes the in-sync set, unless an earlier write
 * to the store may still be in flight. A backup keeps up if it has reached `lag.index`, and has responded after
 * `lag.since`. See `Office` and `Lag` for the fields.
 */
export function updateInSync(member: PrimaryBackupServer, primary: Office): void {
  const { state, options, now } = member;
  const pausedMs = pauseSince(member, primary.reviewAt);
  primary.reviewAt = now + options.heartbeatIntervalMs;
  for (const id of Object.keys(primary.lags)) if (peerOf(member, id) === undefined) delete primary.lags[id];
  for (const { id, matchIndex, heardAt } of state.peers) {
    const lag = lagOf(member, primary, id);
    const isLagging = now < lag.goneUntil || matchIndex < lag.index || heardAt < lag.since;
    lag.since = Math.min(now, lag.since + pausedMs);
    if (isLagging) continue;
    Object.assign(lag, { index: state.log.lastIndex, since: now, isClose: now - lag.since <= options.maxLagMs / 2 });
  }
  if (primary.isUnsure || primary.repairRound > 0 || state.store.request?.isWrite === true) return;
  const desired = state.store.hasFailed ? primary.record : desiredRecord(member, primary);
  if (!isSameRecord(desired, primary.next ?? primary.record))
    setNext(member, primary, isSameRecord(desired, primary.record) ? null : desired);
}

function setNext({ turn }: PrimaryBackupServer, primary: Office, next: EpochRecord | null): void {
  primary.next = next;
  turn.matchChanged = true; // a smaller quorum may allow a commit
}

/** The record that the primary wants in the store. The in-sync set is updated only if enough copies would remain. */
function desiredRecord(member: PrimaryBackupServer, primary: Office): EpochRecord {
  const { options } = member;
  const { record } = primary;
  const backups = remainingVoters(member).filter((id) => id !== options.id);
  const inSync = [options.id, ...backups.filter((id) => belongsInSync(member, primary, id))].sort();
  const copies = usesAckCount(options) ? Math.min(minCopies(options), inSync.length) : inSync.length;
  const hasSuccessor = isVoter(member) || copies > 1;
  const isEnough = hasSuccessor && copies >= Math.min(minCopies(options), record.copies, backups.length + 1);
  const desired = { ...record, ...(isEnough && { inSync, copies }) };
  if (!isSameRecord(desired, record)) desired.changes = (record.changes ?? 0) + 1;
  return { ...desired, ...epochBoundaries(member, record), cluster: nextRecordClusterId(record, member.state) };
}

/** The voters that remain after the next step of a membership change. */
function remainingVoters(member: PrimaryBackupServer): NodeId[] {
  const current = currentConfiguration(member.state);
  const next = nextConfiguration(current, member.state.change, () => true) ?? current;
  return voterIds(member).filter((id) => voterIdsIn(next).includes(id));
}

/**
 * Whether a membership change may proceed to this configuration. A backup must leave the in-sync set before it is
 * removed as a voter, and a primary may leave only if a backup is in sync. Otherwise the record could list only former
 * members, and no member could take over.
 */
export function mayChangeTo(member: PrimaryBackupServer, configuration: Configuration): boolean {
  const { record, next } = member.state.office!;
  const { id: selfId } = member.options;
  const stays = (id: NodeId): boolean => voterIdsIn(configuration).includes(id);
  if (voterIds(member).every(stays)) return true;
  return (
    next === null && record.inSync.every((id) => id === selfId || stays(id)) && (stays(selfId) || record.copies > 1)
  );
}

/**
 * Whether a voter belongs in the in-sync set. A member stays while it keeps up, or always if `acks` is a positive
 * number. A voter joins once its lag is at most half of `maxLagMs`.
 */
function belongsInSync(member: PrimaryBackupServer, primary: Office, id: NodeId): boolean {
  const { options, now } = member;
  const { since, isClose, goneUntil } = lagOf(member, primary, id);
  const keepsUp = now >= goneUntil && now - since < options.maxLagMs;
  return primary.record.inSync.includes(id) ? keepsUp || usesAckCount(options) : keepsUp && isClose;
}

/**
 * Computes the record's `start` (the first entry of this epoch) and `ends` (the last entry of each earlier epoch). They
 * are updated only once this epoch's first entry is committed, because earlier entries may be overwritten until then.
 */
function epochBoundaries(
  { state }: PrimaryBackupServer,
  { start, ends }: EpochRecord,
): Pick<EpochRecord, 'start' | 'ends'> {
  const { log, currentTerm, termStartIndex, commitIndex } = state;
  if (commitIndex < termStartIndex || start.term === currentTerm) return { start, ends };
  const starts = [
    ...(log.snapshotIndex > 0 ? [{ term: log.snapshotTerm, index: log.snapshotIndex }] : []),
    ...log.terms,
  ];
  const last = new Map(ends.map(({ term, index }) => [term, index]));
  starts.forEach(({ term }, i) => {
    const later = starts.slice(i).find((other) => other.term > term);
    if (later !== undefined) last.set(term, later.index - 1);
  });
  const all = Array.from(last, ([term, index]): Position => ({ term, index })).sort((a, b) => a.term - b.term);
  return { start: { term: currentTerm, index: termStartIndex }, ends: all.slice(-MAX_ENDS) };
}

/** Writes the next record, once its in-sync set has all committed entries and all entries of earlier epochs. */
export function publishRecord(member: PrimaryBackupServer, primary: Office): void {
  const { state, options } = member;
  const { next, repairRound } = primary;
  if (next === null || state.store.request !== null || state.store.hasFailed) return;
  const needed = Math.max(state.commitIndex, state.termStartIndex);
  const storedIndexOf = (id: NodeId): number =>
    id === options.id ? state.storedIndex : (peerOf(member, id)?.matchIndex ?? 0);
  if (!primary.isUnsure && next.inSync.filter((id) => storedIndexOf(id) >= needed).length < next.copies) return;
  if (repairRound > 0 && reachedByQuorum(member, Infinity, (peer) => peer.round) < repairRound) return;
  writeRecord(member, next);
}

/**
 * Handles a new revision of the record on the primary. Conditional writes on earlier revisions can no longer succeed.
 */
export function handleRecordChange(member: PrimaryBackupServer, primary: Office, record: EpochRecord | null): void {
  const { state, options } = member;
  primary.isUnsure = false;
  if (record !== null && record.epoch >= state.currentTerm) {
    const isOwn = record.epoch === state.currentTerm && record.primary === options.id;
    if (!isOwn) return becomeFollower(member, record.epoch, null);
  }
  if (isSameRecord(record, primary.record) || (record !== null && isSameRecord(record, primary.next))) {
    primary.record = record!;
    primary.repairRound = 0;
    return setNext(member, primary, null);
  }
  // The store has lost writes, so the record must be written again. The lost writes may include another member's
  // takeover. In that case part of this server's quorum now rejects it, so confirm leadership with a heartbeat round
  // (`repairRound`) first.
  primary.next ??= { ...primary.record };
  primary.repairRound = state.round + 1;
}
