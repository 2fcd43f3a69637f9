import type { NodeId } from '../../core/node-id.ts';
import { isBefore, type Position } from '../../host/consensus/joining.ts';
import { tally, type VoteResult } from '../../quorum/decide.ts';
import { choose } from '../../quorum/system.ts';
import { isEligible, isUpToDate, lastEntry, leaderIsAlive, mayVote } from '../../raft/leader-log/candidates.ts';
import { highestKnownCommit } from '../../raft/leader-log/commit-marker.ts';
import { output, send } from '../../raft/leader-log/context.ts';
import { diskStalled } from '../../raft/leader-log/durability.ts';
import { becomeLeader } from '../../raft/leader-log/leader.ts';
import { lastTerm, termAt } from '../../raft/leader-log/log.ts';
import {
  becomeFollower,
  randomizeElectionTimeout,
  memberIds,
  resetElectionTimer,
  voterIds,
} from '../../raft/leader-log/roles.ts';
import { nextRecordClusterId } from './cluster-id.ts';
import { newPrimaryState, markGone, pauseSince } from './in-sync.ts';
import type { FailoverMessage, FailoverOutput, Obstacle } from './messages.ts';
import { usesAckCount, minCopies } from './options.ts';
import type { EpochRecord } from './record.ts';
import type { PrimaryBackupServer, PrimaryBackupState, Promotion } from './state.ts';
import { readRecord, writeRecord } from './store-requests.ts';

/*
 * How a backup becomes the primary:
 *
 * 1. It reads the cluster's record, with the epoch and the in-sync set, from the coordination store.
 * 2. It polls the other members. That avoids needless failovers, and shows if its journal or the record is stale.
 * 3. It claims the next epoch with a compare-and-swap on the record. So each epoch has one primary, and the in-sync set
 *    cannot have changed since step 1.
 * 4. It fences enough of that set that the former primary cannot commit, and checks that none of them has a more recent
 *    log. If commits need the whole set, it only has to fence itself.
 */

type MessageOf<Type> = FailoverMessage & { readonly type: Type };

const ZERO_POSITION = { term: 0, index: 0 };

/**
 * Starts a promotion attempt. An explicit call replaces an automatic attempt, or joins it if that attempt may already
 * have claimed its epoch.
 */
export function promote(member: PrimaryBackupServer, cause: Promotion['cause'], callId = 0): void {
  const { state } = member;
  const current = state.promotion;
  if (state.role === 'leader') return settleCall(member, callId, null);
  if (current !== null && (current.callId > 0 || (cause === current.cause && callId === 0)))
    return settleCall(member, callId, 'busy');
  if (current?.step === 'claim' || current?.step === 'fence') return void (current.callId = callId);
  if (current !== null && cause === 'timeout') return;
  state.promotion = { cause, callId, step: 'read', answers: {}, resendAt: Infinity, endAt: Infinity };
  readRecord(member);
}

function settleCall(member: PrimaryBackupServer, id: number, obstacle: Obstacle | null): void {
  if (id > 0)
    output<FailoverOutput>(
      member,
      obstacle === null ? { type: 'promoted', id } : { type: 'notPromoted', id, obstacle },
    );
}

/** Ends the promotion attempt. `obstacle` is `null` on success. */
export function endPromotion(member: PrimaryBackupServer, obstacle: Obstacle | null): void {
  const { state } = member;
  settleCall(member, state.promotion!.callId, obstacle);
  state.promotion = null;
  if (state.role === 'candidate') becomeFollower(member, state.currentTerm, null);
}

/** The reason, if any, why the epoch record or this server's log rules out a promotion. */
export function promotionObstacle({ state, options }: Pick<PrimaryBackupServer, 'state' | 'options'>): Obstacle | null {
  const { log, currentTerm, store } = state;
  if (store.record === null) return currentTerm > 1 ? 'noRecord' : null;
  const { inSync, start, copies } = store.record;
  if (!inSync.includes(options.id)) return 'notInSync';
  if (lastTerm(log) >= start.term) return lacksReportedCommit(state) ? 'behind' : null;
  return copies === inSync.length ? 'oldCopy' : 'behind';
}

/** Whether the log lacks an entry that another member knows to be committed. */
export function lacksReportedCommit({ log, reported }: PrimaryBackupState): boolean {
  return reported !== undefined && isBefore({ term: lastTerm(log), index: log.lastIndex }, reported);
}

/**
 * Whether the store has lost writes: this server has seen a newer record (`store.lost`), or a commit of a later epoch.
 */
export function isRecordOutdated(state: PrimaryBackupState): boolean {
  const { record, lost } = state.store;
  return record !== null && (lost !== undefined || record.epoch < lastCommitted(state).term);
}

function lastCommitted(state: PrimaryBackupState): Position {
  const index = highestKnownCommit(state);
  return { term: termAt(state.log, index)!, index };
}

/** Continues the promotion after the record has been read. */
export function handleRecordRead(member: PrimaryBackupServer, promotion: Promotion): void {
  const { state, options } = member;
  const { record } = state.store;
  const { cause } = promotion;
  if (!isEligible(member)) return endPromotion(member, 'notVoter');
  if (cause === 'force') return claimEpoch(member, promotion);
  const obstacle = promotionObstacle(member);
  if (obstacle !== null) return endPromotion(member, obstacle);
  if (cause === 'handover') return claimEpoch(member, promotion);
  const needsManualFailover = options.failover === 'manual' && record !== null && record.primary !== options.id;
  if (cause === 'timeout' && needsManualFailover) return endPromotion(member, 'primaryAlive');
  startStep(member, promotion, 'poll');
  countPollReplies(member, promotion, false);
}

function startStep(member: PrimaryBackupServer, promotion: Promotion, step: 'poll' | 'fence'): void {
  promotion.step = step;
  promotion.endAt = member.now + member.options.electionTimeoutMs;
  sendRequests(member, promotion);
}

/**
 * Sends the poll or fence request to the members that have not replied. A poll carries the id of this attempt's store
 * read, so that replies to earlier attempts can be recognized.
 */
function sendRequests(member: PrimaryBackupServer, promotion: Promotion): void {
  const { state, options, now } = member;
  const isPoll = promotion.step === 'poll';
  promotion.resendAt = now + options.heartbeatIntervalMs;
  const request = isPoll
    ? ({ type: 'poll', id: state.store.requests } as const)
    : ({ type: 'fence', term: state.currentTerm } as const);
  for (const id of otherMemberIds(member)) {
    if (!Object.hasOwn(isPoll ? promotion.answers : state.votes, id))
      send<FailoverMessage>(member, id, { ...request, ...lastEntry(state) });
  }
}

function otherMemberIds(member: PrimaryBackupServer): NodeId[] {
  const all = new Set([...voterIds(member), ...(member.state.store.record?.inSync ?? [])]);
  return [...all].filter((id) => id !== member.options.id);
}

/** Handles the resend timer and the timeout of a promotion attempt. */
export function wakePromotion(member: PrimaryBackupServer, promotion: Promotion): void {
  if (promotion.step === 'poll' && promotion.isExtended !== true && pauseSince(member, promotion.resendAt) > 0) {
    promotion.isExtended = true;
    return startStep(member, promotion, 'poll');
  }
  if (member.now >= promotion.endAt) return endPromotion(member, timeoutObstacle(member, promotion));
  if (member.now < promotion.resendAt) return;
  sendRequests(member, promotion);
  if (promotion.step === 'poll') countPollReplies(member, promotion, true);
}

function timeoutObstacle({ state }: PrimaryBackupServer, { answers }: Promotion): Obstacle {
  if (Object.values(answers).includes(false)) return 'behind';
  return isRecordOutdated(state) ? 'noRecord' : 'tooFew';
}

/** Answers a poll. A server that knows no members has lost its journal, and cannot say what was committed. */
export function handlePoll(member: PrimaryBackupServer, from: NodeId, message: MessageOf<'poll'>): void {
  if (!mayVote(member)) return;
  const { state } = member;
  const granted = isUpToDate(member, message);
  const primary = { hearsPrimary: leaderIsAlive(member), isPrimary: state.role === 'leader' };
  const reply = { type: 'pollReply', id: message.id, granted, ...primary } as const;
  send<FailoverMessage>(member, from, granted ? reply : { ...reply, committed: lastCommitted(state) });
  // This server's log is more recent than the sender's, so it should take over instead. The sender backs off only once,
  // so start now and do not wait for the election timeout.
  if (!granted && state.leader === null && state.admitted) promote(member, 'timeout');
}

/**
 * Counts a poll reply. Only the primary itself can veto an explicit `promote`, because the caller may know before the
 * backups that the primary is gone.
 */
export function handlePollReply(member: PrimaryBackupServer, from: NodeId, message: MessageOf<'pollReply'>): void {
  const { state } = member;
  const { promotion, store, reported = ZERO_POSITION } = state;
  const { committed = ZERO_POSITION } = message;
  if (!otherMemberIds(member).includes(from)) return;
  if (isBefore(reported, committed)) state.reported = { ...committed, by: from }; // valid even if the reply is stale
  if (promotion?.step !== 'poll' || message.id !== store.requests) return;
  if (promotion.cause === 'timeout' ? message.hearsPrimary : message.isPrimary)
    return endPromotion(member, 'primaryAlive');
  promotion.answers[from] = message.granted;
  countPollReplies(member, promotion, false);
}

/** Claims the epoch once enough members agree, and the others have had a heartbeat interval to object. */
function countPollReplies(member: PrimaryBackupServer, promotion: Promotion, hasWaited: boolean): void {
  const { state, options } = member;
  const { answers } = promotion;
  if (!mayVote(member)) return endPromotion(member, 'notVoter');
  const record = state.store.record ?? initialRecord(member);
  const result = fenceResult(record, { ...answers, [options.id]: true });
  const isBehind = record.inSync.some((id) => answers[id] === false);
  if (result === 'lost') return endPromotion(member, 'behind');
  if (isBehind && state.store.record === null) return endPromotion(member, 'noRecord');
  if (lacksReportedCommit(state)) return endPromotion(member, 'behind');
  // An outdated record does not show which members have the committed entries, so every voter must agree.
  if (isRecordOutdated(state) && voterIds(member).some((id) => id !== options.id && answers[id] !== true)) return;
  // Give way to a member with a more recent log. Its extra entries may have been acknowledged to clients, either in
  // asynchronous mode or because this server runs on a stale copy of its journal.
  if (isBehind && promotion.cause === 'call' && options.acks === 'all') return endPromotion(member, 'behind');
  if (isBehind && promotion.cause === 'timeout' && !state.hasDeferred) {
    state.hasDeferred = true; // only once, since the other member may be unable to take over
    return endPromotion(member, 'behind');
  }
  const alive = Object.keys(answers).length + 1;
  if (result !== 'won' || alive < Math.min(minCopies(options), record.copies, voterIds(member).length)) return;
  if (hasWaited || alive > otherMemberIds(member).length) claimEpoch(member, promotion);
}

/** Tallies the answers against a quorum that intersects every commit quorum. */
function fenceResult({ inSync, copies }: EpochRecord, answers: Readonly<Record<NodeId, boolean>>): VoteResult {
  return tally(choose(inSync.length - copies + 1, ...inSync), answers);
}

/** The record of a new cluster. Nothing is committed yet, so all initial members are in sync. */
function initialRecord(member: PrimaryBackupServer): EpochRecord {
  const { options } = member;
  const inSync = [...voterIds(member)].sort();
  const copies = usesAckCount(options) ? Math.min(minCopies(options), inSync.length) : inSync.length;
  return { epoch: 0, primary: options.id, inSync, copies, start: ZERO_POSITION, ends: [] };
}

/** Step 3: writes a record that names this server as the primary, with an epoch above any that it has seen. */
function claimEpoch(member: PrimaryBackupServer, promotion: Promotion): void {
  const { state, options } = member;
  const before = state.store.record ?? initialRecord(member);
  const seen = Math.max(state.currentTerm, state.store.lost?.epoch ?? 0, state.reported?.term ?? 0);
  const epoch = Math.max(before.epoch, seen) + 1;
  if (cannotLeadNow(member) || !Number.isSafeInteger(epoch)) return endPromotion(member, 'busy');
  Object.assign(promotion, { step: 'claim', resendAt: Infinity, endAt: Infinity });
  writeRecord(member, {
    ...before,
    epoch,
    primary: options.id,
    cluster: nextRecordClusterId(before, state),
    ...(promotion.cause === 'force' && { ...forcedFields(member, before), forced: epoch }),
  });
}

/**
 * The record fields of a forced promotion: this server is the only in-sync member, and its log becomes authoritative.
 */
function forcedFields({ state, options }: PrimaryBackupServer, { ends }: EpochRecord): Partial<EpochRecord> {
  const earlierEnds = ends.filter(({ term }) => term < lastTerm(state.log));
  return { inSync: [options.id], copies: 1, start: ZERO_POSITION, ends: earlierEnds };
}

function cannotLeadNow(member: PrimaryBackupServer): boolean {
  return member.state.install !== null || member.state.mustRewind || diskStalled(member);
}

/**
 * Starts fencing after the store has accepted the claim. From now on this server rejects the former primary's messages.
 */
export function handleRecordClaimed(
  member: PrimaryBackupServer,
  promotion: Promotion,
  record: EpochRecord | null,
): void {
  const { state, options } = member;
  if (record?.primary !== options.id || record.epoch <= state.currentTerm) return endPromotion(member, 'overtaken');
  becomeFollower(member, record.epoch, null);
  if (promotion.cause !== 'force' && lacksReportedCommit(state)) return endPromotion(member, 'behind');
  if (cannotLeadNow(member)) return endPromotion(member, 'busy');
  state.role = 'candidate';
  state.votedFor = options.id;
  member.turn.hardStateChanged = true;
  state.votes = { [options.id]: true };
  randomizeElectionTimeout(member);
  startStep(member, promotion, 'fence');
  countFenceReplies(member, promotion);
}

/** Adopts the sender's epoch, so that messages of earlier epochs are rejected. Replies once the epoch is durable. */
export function handleFence(member: PrimaryBackupServer, from: NodeId, message: MessageOf<'fence'>): void {
  const { state } = member;
  if (message.term > state.currentTerm) {
    becomeFollower(member, message.term, null);
    if (state.timers.election < Infinity) resetElectionTimer(member);
  }
  const granted = message.term === state.currentTerm && mayVote(member) && isUpToDate(member, message);
  send<FailoverMessage>(member, from, { type: 'fenceReply', term: state.currentTerm, granted });
}

/** Counts a member that is fenced. */
export function handleFenceReply(
  member: PrimaryBackupServer,
  from: NodeId,
  { term, granted }: MessageOf<'fenceReply'>,
): void {
  const { state } = member;
  if (term > state.currentTerm && memberIds(member).includes(from)) return becomeFollower(member, term, null);
  if (state.role !== 'candidate' || term !== state.currentTerm || !otherMemberIds(member).includes(from)) return;
  state.votes[from] = granted;
  countFenceReplies(member, state.promotion!);
}

/** Becomes the primary once enough members are fenced. `state.office` holds the state that only a primary has. */
function countFenceReplies(member: PrimaryBackupServer, promotion: Promotion): void {
  const { state } = member;
  const record = state.store.record!;
  const result = fenceResult(record, state.votes);
  if (result === 'lost') endPromotion(member, 'behind');
  if (result !== 'won') return;
  state.office = newPrimaryState(member, record);
  becomeLeader(member);
  const hasPolled = promotion.cause === 'timeout' || promotion.cause === 'call';
  const silent = hasPolled ? record.inSync.filter((id) => !Object.hasOwn(promotion.answers, id)) : [];
  for (const id of silent) markGone(member, state.office, id);
  endPromotion(member, null);
}
