import type { NodeId } from '../../base/core/node-id.js';
import { honourOldLease } from '../consensus/lease.js';
import { RECENT_BYTES } from '../consensus/retention.js';
import {
  deny,
  handleIntroduction,
  handleIntroductionReply,
  hasAlwaysLedAlone,
  introduce,
  introduceTo,
} from './admission.js';
import { applied, applying, compacted, snapshotTaken, storeSnapshot } from './applying.js';
import { releaseSettled, tellDrained } from './backlog.js';
import type { RaftCommand } from './commands.js';
import { isJoint } from './configuration.js';
import { noteUnstored, output, saveHardState, send, type Raft } from './context.js';
import {
  answerCandidate,
  checkQuorum,
  electionTimeout,
  handlePreVote,
  handlePreVoteReply,
  handleRequestVote,
  handleRequestVoteReply,
  handleTimeoutNow,
  leaderIsAlive,
  leadIfAlone,
} from './election.js';
import { handleAppendEntries, sendAcknowledgement } from './following.js';
import {
  advanceMembership,
  cancelChange,
  changeMembers,
  configurationCommitted,
  handleRemoved,
  tellRemoved,
} from './membership.js';
import type { RaftMessage } from './messages.js';
import { peerOf, startProbing } from './progress.js';
import { reads } from './reads.js';
import {
  advanceCommit,
  handleAppendEntriesReply,
  heartbeat,
  logReadForPeer,
  propose,
  replicate,
} from './replication.js';
import { becomeFollower, drawElectionTimeout, memberIds } from './roles.js';
import {
  answerSnapshot,
  handleInstallSnapshot,
  handOverPiece,
  installed,
  installFailed,
  snapshotReceived,
} from './snapshot-receiving.js';
import { handleInstallSnapshotReply, snapshotFailed, snapshotRead } from './snapshot-sending.js';
import { configurationIndex, currentConfiguration, type PeerState } from './state.js';
import { giveWay, limitMessages } from './too-large.js';
import { advanceTransfer, settleTransfer, transfer, transferTimeout } from './transfer.js';

/** Rules for all servers (figure 2): first settle the term, then do what the message asks. */
export function receive(raft: Raft, from: NodeId, message: RaftMessage): void {
  const { state, options } = raft;
  const { type } = message; // of many shapes, so that each look at it costs
  if (from === options.id) return;
  if (type === 'introduction') return handleIntroduction(raft, from, message);
  if (type === 'introductionReply') return handleIntroductionReply(raft, from, message);
  if (!state.admitted) return;
  if (type === 'removed') return handleRemoved(raft, from, message);
  if (type === 'preVote' || type === 'requestVote') tellRemoved(raft, from);
  if ((type === 'appendEntries' || type === 'installSnapshot') && hasAlwaysLedAlone(raft)) return deny(raft, from);
  const { term } = message;
  if (type === 'preVote') return handlePreVote(raft, from, message);
  if (term < state.currentTerm && type !== 'preVoteReply') return refuseStale(raft, from, message);
  if (term > state.currentTerm) {
    if (type === 'requestVote' && !message.transfer && leaderIsAlive(raft)) return; // thesis, section 4.2.3
    if (!mayBeNew(type) && !memberIds(raft).includes(from)) return;
    becomeFollower(raft, term, null);
  }
  switch (type) {
    case 'requestVote':
      return handleRequestVote(raft, from, message);
    case 'requestVoteReply':
      return handleRequestVoteReply(raft, from, message);
    case 'preVoteReply':
      return handlePreVoteReply(raft, from, message);
    case 'appendEntries':
      if (state.role !== 'leader') handleAppendEntries(raft, from, message);
      return;
    case 'installSnapshot':
      if (state.role !== 'leader') handleInstallSnapshot(raft, from, message);
      return;
    case 'timeoutNow':
      return handleTimeoutNow(raft, from);
    case 'readIndexReply':
      return reads.handleAnswer(raft, from, message);
    default: {
      const peer = heardFromPeer(raft, from);
      if (peer === undefined) return;
      if (type === 'appendEntriesReply') return handleAppendEntriesReply(raft, peer, message);
      if (type === 'readIndex') return reads.handleQuestion(raft, from, message);
      return handleInstallSnapshotReply(raft, peer, message);
    }
  }
}

/** Whether somebody who was added since may say that in a newer term: that it leads, or stands for election. */
function mayBeNew(type: RaftMessage['type']): boolean {
  return type === 'appendEntries' || type === 'installSnapshot' || type === 'requestVote';
}

/**
 * Rule 1 of all receivers: no to a sender of an older term, with the newer term, so that it steps down. Late answers get none:
 * nobody waits for them any more.
 */
function refuseStale(raft: Raft, from: NodeId, message: RaftMessage): void {
  if (message.type === 'requestVote') answerCandidate(raft, from, false);
  // Not its round: the sender may lead again, in this term, and the answer is no proof that it does.
  if (message.type === 'appendEntries') {
    const nowhere = { prevLogIndex: message.prevLogIndex, conflictTerm: 0, conflictIndex: 0, round: 0 };
    send(raft, from, { type: 'appendEntriesReply', success: false, term: raft.state.currentTerm, ...nowhere });
  }
  if (message.type === 'installSnapshot') answerSnapshot(raft, from, message.lastIncludedIndex, 0, false);
}

function heardFromPeer(raft: Raft, id: NodeId): PeerState | undefined {
  const peer = peerOf(raft, id);
  if (peer !== undefined) peer.heardAt = raft.now;
  return peer;
}

/** What the local host asks, or answers. Answers that nothing waits for any more are ignored. */
export function runCommand(raft: Raft, command: RaftCommand): void {
  switch (command.type) {
    case 'propose':
      return propose(raft, command.id, command.payloads);
    case 'read':
      return reads.read(raft, command.id);
    case 'changeMembers':
      return changeMembers(raft, command.id, command.change);
    case 'cancelChange':
      return cancelChange(raft, command.id);
    case 'transfer':
      return transfer(raft, command.id, command.to);
    case 'forgetLeader':
      return forgetLeader(raft);
    case 'limit': {
      const peer = peerOf(raft, command.peer);
      return peer === undefined ? undefined : limitMessages(peer, command.maxBytes);
    }
    case 'unreachable':
      return unreachable(raft, command.peer);
    case 'firstCommand':
      raft.state.firstCommand = command.data;
      return;
    case 'leadIfAlone':
      return leadIfAlone(raft);
    case 'snapshotFailed':
      return snapshotFailed(peerOf(raft, command.peer));
    case 'applied':
      return applied(raft, command.index);
    case 'logRead': {
      if (command.reader === raft.options.id) return applying.read(raft, command.entries);
      const peer = peerOf(raft, command.reader);
      return peer?.readingLog === true ? logReadForPeer(raft, peer, command.entries) : undefined;
    }
    case 'snapshot':
      return snapshotTaken(raft, command.index);
    case 'snapshotNotTaken':
      raft.state.snapshotAsked = false;
      return;
    case 'compacted':
      return compacted(raft, command);
    case 'snapshotRead': {
      const peer = peerOf(raft, command.to);
      return peer === undefined ? undefined : snapshotRead(raft, peer, command);
    }
    case 'snapshotReceived':
      return snapshotReceived(raft, command.index, command.offset);
    case 'installed':
      return installed(raft, command.index);
    case 'installFailed':
      return installFailed(raft, command.index);
  }
}

/** A connection came or went: what was on the way to that follower may be lost, so find out where it stands. */
export function peerChanged(raft: Raft, id: NodeId): void {
  introduceTo(raft, id);
  const peer = peerOf(raft, id);
  if (peer === undefined) return;
  limitMessages(peer, Infinity); // it may have come back with another one
  snapshotFailed(peer);
  if (peer.flow !== 'snapshot') startProbing(peer);
}

/** A follower that is being probed is asked again with a heartbeat, not at each such notice, which that may lead to. */
function unreachable(raft: Raft, id: NodeId): void {
  const peer = peerOf(raft, id);
  snapshotFailed(peer);
  if (peer?.flow === 'replicate') startProbing(peer);
}

/**
 * Followers: the host knows that the leader is gone, so that this server votes for another one at once. Not where leaders
 * rely on a lease, which this would break.
 */
function forgetLeader(raft: Raft): void {
  const { state, options } = raft;
  if (state.role === 'leader' || options.leaseReads) return;
  state.leader = null;
  state.leaderContact = -Infinity;
}

/** Deadlines that are reached. The first wake of an incarnation arms the election timer. */
export function wake(raft: Raft): void {
  const { timers } = raft.state;
  if (timers.election === -Infinity) {
    drawElectionTimeout(raft);
    if (!raft.state.admitted) timers.election = Infinity;
    honourOldLease(raft);
    if (raft.state.identity !== null && !raft.state.introduced) timers.introduction = raft.now;
  }
  if (raft.now >= timers.introduction) introduce(raft);
  if (raft.now >= timers.election) electionTimeout(raft);
  if (raft.now >= timers.quorum) checkQuorum(raft);
  if (raft.now >= timers.heartbeat) heartbeat(raft);
  if (raft.now >= timers.transfer) transferTimeout(raft);
}

/** What leaders do at the end of a turn. At the end of it they may lead no more. */
function lead(raft: Raft): void {
  const { state, turn } = raft;
  const { commitIndex } = state;
  if (turn.matchChanged) advanceCommit(raft);
  if (turn.readsChanged || turn.matchChanged) reads.confirm(raft);
  if (state.change !== null || isJoint(currentConfiguration(state))) advanceMembership(raft);
  replicate(raft);
  if (state.transfer !== null) advanceTransfer(raft, state.transfer);
  const configuration = configurationIndex(state);
  if (configuration > commitIndex && configuration <= state.commitIndex) configurationCommitted(raft);
  if (turn.heldUp && state.role === 'leader') giveWay(raft);
}

/** Builds what all inputs of the turn lead to together. */
export function finishTurn(raft: Raft): void {
  const { state, turn } = raft;
  if (state.role === 'leader') lead(raft);
  noteUnstored(raft);
  if (state.role !== 'leader') {
    if (turn.ack !== null) sendAcknowledgement(raft, turn.ack);
    if (state.transfer !== null) settleTransfer(raft, state.transfer);
  }
  if (state.asked.length > 0) reads.askLeader(raft);
  if (state.refusedBytes > 0) tellDrained(raft);
  turn.matchChanged = false;
  turn.readsChanged = false;
  turn.heldUp = false;
  if (turn.removed && state.timers.election === Infinity) output(raft, { type: 'removed' });
  turn.removed = false;
  turn.ack = null;
  if (state.applying < state.commitIndex) applying.advance(raft);
  if (state.snapshotTaken > 0) storeSnapshot(raft);
  if (state.log.bytes > Math.min(state.log.memoryBytes, RECENT_BYTES)) releaseSettled(raft);
  saveHardState(raft);
  if (turn.piece !== null) handOverPiece(raft, turn.piece);
}
