import type { NodeId } from '../../base/core/node-id.js';
import { and, choose, type QuorumSystem } from '../../base/quorum/system.js';
import type { Position } from '../../replication/consensus/joining.js';
import { voterIdsIn } from '../../replication/consensus/leader-log/configuration.js';
import type { Configuration } from '../../replication/consensus/leader-log/entry.js';
import { nextConfiguration } from '../../replication/consensus/leader-log/membership.js';
import { peerOf, reachedByQuorum } from '../../replication/consensus/leader-log/progress.js';
import { becomeFollower, isVoter, voterIds } from '../../replication/consensus/leader-log/roles.js';
import { currentConfiguration } from '../../replication/consensus/leader-log/state.js';
import { isByCount, leastCopies } from './options.js';
import { ownerAfter } from './owner.js';
import { isSame, MAX_ENDS, type EpochRecord } from './record.js';
import type { Lag, Member, Office } from './state.js';
import { writeRecord } from './store-requests.js';

/*
 * How the primary changes its record. It first makes entries wait for the new set as well as the old one. It writes the record when the new
 * set has all that is committed. It stops waiting for the old set when the store has confirmed the write. So whichever record a successor
 * finds, that record's set has every committed entry, and nothing is committed behind the successor's back.
 */

const quorums = new WeakMap<EpochRecord, QuorumSystem>();
const jointQuorums = new WeakMap<EpochRecord, QuorumSystem>();

/** Who commits by one record. */
export function quorumBy(record: EpochRecord): QuorumSystem {
  if (!quorums.has(record)) quorums.set(record, choose(record.copies, ...record.inSync));
  return quorums.get(record)!;
}

/** Who commits now. */
export function quorum({ state }: Member): QuorumSystem {
  const { record, next } = state.office!;
  if (next === null) return quorumBy(record);
  if (!jointQuorums.has(next)) jointQuorums.set(next, and(quorumBy(record), quorumBy(next)));
  return jointQuorums.get(next)!;
}

/** The office of a server that the store has just given its epoch. */
export function newOffice({ now }: Member, record: EpochRecord): Office {
  return { record, next: null, isUnsure: false, repairRound: 0, lags: {}, reviewAt: now };
}

/** A backup is known to be gone: the primary need not wait for `maxLagMs`. */
export function noteGone(member: Member, office: Office, id: NodeId): void {
  if (peerOf(member, id) === undefined) return;
  lagOf(member, office, id).goneUntil = member.now + member.options.maxLagMs;
  office.reviewAt = Math.min(office.reviewAt, member.now);
}

function lagOf({ state, now }: Member, { lags }: Office, id: NodeId): Lag {
  if (!Object.hasOwn(lags, id))
    lags[id] = { index: state.log.lastIndex, since: now, isClose: false, goneUntil: -Infinity };
  return lags[id]!;
}

/**
 * How long this server was paused, judging by a timer that was due at `dueAt`. That time does not count against other
 * members: their answers may be waiting unread.
 */
export function pauseSince({ now, options }: Member, dueAt: number): number {
  return now - dueAt > options.heartbeatIntervalMs ? now - dueAt : 0;
}

/** Once a heartbeat: measures the lags, and chooses the next record, unless one may be on its way into the store. */
export function review(member: Member, office: Office): void {
  const { state, options, now } = member;
  const pausedMs = pauseSince(member, office.reviewAt);
  office.reviewAt = now + options.heartbeatIntervalMs;
  for (const id of Object.keys(office.lags)) if (peerOf(member, id) === undefined) delete office.lags[id];
  for (const { id, matchIndex, heardAt } of state.peers) {
    const lag = lagOf(member, office, id);
    const isLagging = now < lag.goneUntil || matchIndex < lag.index || heardAt < lag.since;
    lag.since = Math.min(now, lag.since + pausedMs);
    if (isLagging) continue;
    Object.assign(lag, { index: state.log.lastIndex, since: now, isClose: now - lag.since <= options.maxLagMs / 2 });
  }
  if (office.isUnsure || office.repairRound > 0 || state.store.request?.isWrite === true) return;
  const wanted = state.store.hasFailed ? office.record : wantedRecord(member, office);
  if (!isSame(wanted, office.next ?? office.record))
    setNext(member, office, isSame(wanted, office.record) ? null : wanted);
}

function setNext({ turn }: Member, office: Office, next: EpochRecord | null): void {
  office.next = next;
  turn.matchChanged = true; // fewer may be waited for
}

function wantedRecord(member: Member, office: Office): EpochRecord {
  const { options } = member;
  const { record } = office;
  const backups = stayingVoters(member).filter((id) => id !== options.id);
  const inSync = [options.id, ...backups.filter((id) => counts(member, office, id))].sort();
  const copies = isByCount(options) ? Math.min(leastCopies(options), inSync.length) : inSync.length;
  const hasSuccessor = isVoter(member) || copies > 1;
  const isEnough = hasSuccessor && copies >= Math.min(leastCopies(options), record.copies, backups.length + 1);
  const wanted = { ...record, ...(isEnough && { inSync, copies }) };
  if (!isSame(wanted, record)) wanted.changes = (record.changes ?? 0) + 1;
  return { ...wanted, ...history(member, record), cluster: ownerAfter(record, member.state) };
}

/** The voters, without those whom the next step of a change removes. */
function stayingVoters(member: Member): NodeId[] {
  const current = currentConfiguration(member.state);
  const next = nextConfiguration(current, member.state.change, () => true) ?? current;
  return voterIds(member).filter((id) => voterIdsIn(next).includes(id));
}

/**
 * A backup leaves the record before it leaves the voters, and a primary leaves only with a backup in sync. Otherwise the record could
 * name none but former members, and nobody could take over.
 */
export function mayChangeTo(member: Member, configuration: Configuration): boolean {
  const { record, next } = member.state.office!;
  const { id: own } = member.options;
  const stays = (id: NodeId): boolean => voterIdsIn(configuration).includes(id);
  if (voterIds(member).every(stays)) return true;
  return next === null && record.inSync.every((id) => id === own || stays(id)) && (stays(own) || record.copies > 1);
}

/** Whether a voter belongs into the set: it stays while it keeps up, or where no single one is waited for. It joins when it is close. */
function counts(member: Member, office: Office, id: NodeId): boolean {
  const { options, now } = member;
  const { since, isClose, goneUntil } = lagOf(member, office, id);
  const keepsUp = now >= goneUntil && now - since < options.maxLagMs;
  return office.record.inSync.includes(id) ? keepsUp || isByCount(options) : keepsUp && isClose;
}

/** Once the first entry of this epoch is committed, it is settled where the earlier ones ended. */
function history({ state }: Member, { start, ends }: EpochRecord): Pick<EpochRecord, 'start' | 'ends'> {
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

/** Writes the next record, once its set has all that is committed, and all of earlier epochs. */
export function publish(member: Member, office: Office): void {
  const { state, options } = member;
  const { next, repairRound } = office;
  if (next === null || state.store.request !== null || state.store.hasFailed) return;
  const needed = Math.max(state.commitIndex, state.termStartIndex);
  const has = (id: NodeId): number => (id === options.id ? state.storedIndex : (peerOf(member, id)?.matchIndex ?? 0));
  if (!office.isUnsure && next.inSync.filter((id) => has(id) >= needed).length < next.copies) return;
  if (repairRound > 0 && reachedByQuorum(member, Infinity, (peer) => peer.round) < repairRound) return;
  writeRecord(member, next);
}

/** The store has shown the primary a revision that it had not seen. So no write that compares an earlier one can take place any more. */
export function recordChanged(member: Member, office: Office, record: EpochRecord | null): void {
  const { state, options } = member;
  office.isUnsure = false;
  if (record !== null && record.epoch >= state.currentTerm) {
    const isOwn = record.epoch === state.currentTerm && record.primary === options.id;
    if (!isOwn) return becomeFollower(member, record.epoch, null);
  }
  if (isSame(record, office.record) || (record !== null && isSame(record, office.next))) {
    office.record = record!;
    office.repairRound = 0;
    return setNext(member, office, null);
  }
  // The store has lost data. It may also have lost the claim of a successor, which has fenced members that this server waits for.
  office.next ??= { ...office.record };
  office.repairRound = state.round + 1;
}
