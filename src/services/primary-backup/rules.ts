import type { NodeId } from '../../core/node-id.ts';
import { reached } from '../../quorum/reached.ts';
import { isEligible, lastEntry, mayBeRemoved } from '../../raft/leader-log/candidates.ts';
import { output, send } from '../../raft/leader-log/context.ts';
import { notifyRemoved } from '../../raft/leader-log/membership.ts';
import type { Protocol } from '../../raft/leader-log/protocol.ts';
import { randomizeElectionTimeout, voterIds } from '../../raft/leader-log/roles.ts';
import { appliableIndex, mayCompact, saveAcknowledged, trackAcknowledged } from './asynchronous.ts';
import { applyForcedPromotion } from './forced-promotion.ts';
import { mayChangeTo, markGone, publishRecord, quorum, handleRecordChange, updateInSync } from './in-sync.ts';
import type { FailoverCommand, FailoverMessage, FailoverOutput } from './messages.ts';
import { usesAckCount } from './options.ts';
import {
  endPromotion,
  handleFence,
  handleFenceReply,
  handlePoll,
  handlePollReply,
  promote,
  handleRecordClaimed,
  handleRecordRead,
  wakePromotion,
} from './promotion.ts';
import type { PrimaryBackupServer, Office } from './state.ts';
import { updateStoreView, readRecord } from './store-requests.ts';

/**
 * The rules that plug primary-backup into the shared leader-log machine. Instead of a majority vote, a record in the
 * coordination store determines the primary, and the members that must store an entry before it is committed.
 */
export const PRIMARY_BACKUP: Protocol<PrimaryBackupServer, FailoverMessage, FailoverCommand> = {
  receive,
  electionTimeout,
  campaign: (member, isHandover) => promote(member, isHandover ? 'handover' : 'timeout'),
  reached(member, valueOf) {
    const system = quorum(member);
    return reached(system, system.members.map(valueOf));
  },
  mayLead: (member, id) => quorum(member).members.includes(id),
  mayChangeTo,
  // How long the primary may go without a quorum before it steps down. Includes the time to detect a silent backup and
  // remove it from the in-sync set, which restores the quorum.
  maxSilenceMs: ({ options }) =>
    options.electionTimeoutMs + (usesAckCount(options) ? 0 : options.maxLagMs + options.electionTimeoutMs),
  appliableIndex,
  appliesEarly: ({ options }) => options.acks === 0,
  mayCompact,
  beforeHardState: saveAcknowledged,
  runCommand,
  wakeAt,
  wake,
  finishTurn,
};

/**
 * The state that only a primary has (its `Office`), or `null` on a backup. Checks the role, because the shared log
 * rules can step down without clearing `state.office`.
 */
function primaryStateOf({ state }: PrimaryBackupServer): Office | null {
  return state.role === 'leader' ? state.office : null;
}

function receive(member: PrimaryBackupServer, from: NodeId, message: FailoverMessage): void {
  switch (message.type) {
    case 'poll':
      notifyRemoved(member, from);
      return handlePoll(member, from, message);
    case 'pollReply':
      return handlePollReply(member, from, message);
    case 'fence':
      return handleFence(member, from, message);
    case 'fenceReply':
      return handleFenceReply(member, from, message);
    case 'leaving': {
      const primary = primaryStateOf(member);
      if (primary !== null) markGone(member, primary, from);
    }
  }
}

/**
 * Starts a promotion because the primary is silent. A server that cannot take over still polls the voters, to learn
 * whether it was removed.
 */
function electionTimeout(member: PrimaryBackupServer): void {
  const { state, options } = member;
  state.leader = null;
  randomizeElectionTimeout(member);
  if (isEligible(member)) promote(member, 'timeout');
  const cannotTakeOver = !isEligible(member) || state.store.record?.inSync.includes(options.id) === false;
  if (!cannotTakeOver || !mayBeRemoved(member)) return;
  const poll = { type: 'poll', id: 0, ...lastEntry(state) } as const;
  for (const id of voterIds(member)) if (id !== options.id) send<FailoverMessage>(member, id, poll);
}

function runCommand(member: PrimaryBackupServer, command: FailoverCommand): void {
  const { state, options } = member;
  switch (command.type) {
    case 'promote':
      if (state.admitted) return promote(member, command.force ? 'force' : 'call', command.id);
      return output<FailoverOutput>(member, { type: 'notPromoted', id: command.id, obstacle: 'notVoter' });
    case 'leave':
      if (state.leader !== null && state.leader !== options.id)
        send<FailoverMessage>(member, state.leader, { type: 'leaving' });
      return output<FailoverOutput>(member, { type: 'left', id: command.id }, state.hardStateWrite);
    case 'record':
    case 'recordFailed':
      if (command.id === state.store.request?.id) handleStoreResponse(member, command);
  }
}

/**
 * Passes the result of a store request to the primary or to the running promotion. A write that may still take effect
 * sets `isUnsure`.
 */
function handleStoreResponse(
  member: PrimaryBackupServer,
  answer: FailoverCommand & { type: 'record' | 'recordFailed' },
): void {
  const { store, promotion } = member.state;
  const { revision, request } = store;
  const primary = primaryStateOf(member);
  updateStoreView(member, answer);
  if (answer.type === 'record') {
    applyForcedPromotion(member.state);
    if (primary !== null && answer.revision !== revision) handleRecordChange(member, primary, answer.record);
    if (promotion?.step === 'read') handleRecordRead(member, promotion);
    else if (promotion?.step === 'claim') handleRecordClaimed(member, promotion, answer.record);
    return;
  }
  if (primary !== null && request!.isWrite && answer.outcome !== 'failed') primary.isUnsure = true;
  if (promotion === null) return;
  // If the compare-and-swap conflicted, an explicitly requested promotion starts over. The conflicting write may just
  // be the old primary's last update, and not another member's takeover.
  if (answer.outcome !== 'conflict' || promotion.cause === 'timeout') return endPromotion(member, 'store');
  promotion.step = 'read';
  readRecord(member);
}

/**
 * When to read the record next. Periodic reads are suspended during a promotion, which relies on the record that it has
 * read.
 */
function readAt({ state }: PrimaryBackupServer): number {
  return state.promotion === null ? state.store.readAt : Infinity;
}

function wakeAt(member: PrimaryBackupServer): number {
  const { resendAt = Infinity, endAt = Infinity } = member.state.promotion ?? {};
  return Math.min(readAt(member), resendAt, endAt, primaryStateOf(member)?.reviewAt ?? Infinity);
}

function wake(member: PrimaryBackupServer): void {
  const { state, now } = member;
  abortIfOvertaken(member);
  if (state.promotion !== null) wakePromotion(member, state.promotion);
  if (now >= readAt(member)) readRecord(member);
  const primary = primaryStateOf(member);
  if (primary !== null && now >= primary.reviewAt) updateInSync(member, primary);
}

/**
 * Ends a promotion attempt if a later epoch has begun, or the silent primary is back. An attempt with a claim in flight
 * always continues.
 */
function abortIfOvertaken(member: PrimaryBackupServer): void {
  const { promotion, role, leader } = member.state;
  if (promotion === null || promotion.step === 'claim') return;
  if (promotion.step === 'fence' ? role !== 'candidate' : promotion.cause === 'timeout' && leader !== null)
    endPromotion(member, 'overtaken');
}

/**
 * Stores the primary of the epoch as this server's vote, so that the node can detect a second primary after a restart.
 */
function persistPrimary({ state, turn }: PrimaryBackupServer): void {
  if (state.leader === null || state.votedFor === state.leader) return;
  state.votedFor = state.leader;
  turn.hardStateChanged = true;
}

/**
 * Runs after each batch of inputs. Once a primary is known, it resets `hasDeferred`, so that this server again gives
 * way to a more recent log in the next failover.
 */
function finishTurn(member: PrimaryBackupServer): void {
  const { state } = member;
  abortIfOvertaken(member);
  if (state.leader !== null) state.hasDeferred = false;
  persistPrimary(member);
  state.office = primaryStateOf(member);
  if (state.office !== null) publishRecord(member, state.office);
  trackAcknowledged(member);
}
