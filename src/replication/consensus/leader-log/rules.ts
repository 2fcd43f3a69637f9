import type { NodeId } from '../../../base/core/node-id.js';
import { honourOldLease } from '../lease.js';
import { RECENT_BYTES } from '../retention.js';
import {
  deny,
  handleIntroduction,
  handleIntroductionReply,
  hasAlwaysLedAlone,
  introduce,
  introduceTo,
} from './admission.js';
import { appliableIndex, applied, applying, compacted, snapshotTaken, storeSnapshot } from './applying.js';
import { releaseSettled, tellDrained } from './backlog.js';
import { handleTimeoutNow, leadIfAlone } from './candidates.js';
import type { LeaderLogCommand } from './commands.js';
import { configurationOf, isJoint } from './configuration.js';
import { appendToLog, noteUnstored, output, saveHardState, send, type Server } from './context.js';
import type { Member } from './entry.js';
import { handleAppendEntries, sendAcknowledgement } from './following.js';
import { advanceMembership, cancelChange, changeMembers, configurationCommitted, handleRemoved } from './membership.js';
import type { Introduction, IntroductionReply, LeaderLogMessage, Removed } from './messages.js';
import { checkQuorum } from './office.js';
import { peerOf, startProbing } from './progress.js';
import { reads } from './reads.js';
import {
  advanceCommit,
  handleAppendEntriesReply,
  heartbeat,
  logReadForPeer,
  propose,
  proposeInOrder,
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

type InTerm = Exclude<LeaderLogMessage, Introduction | IntroductionReply | Removed>;

/** Takes a message in. Those that are not about the log go to the protocol. */
export function receive(server: Server, from: NodeId, message: LeaderLogMessage): void {
  const { state, options } = server;
  const { type } = message; // of many shapes, so that each look at it costs
  if (from === options.id) return;
  if (type === 'introduction') return handleIntroduction(server, from, message);
  if (type === 'introductionReply') return handleIntroductionReply(server, from, message);
  if (!state.admitted) return;
  switch (type) {
    case 'appendEntries':
    case 'installSnapshot':
      return hasAlwaysLedAlone(server) ? deny(server, from) : receiveInTerm(server, from, message);
    case 'appendEntriesReply':
    case 'installSnapshotReply':
    case 'readIndex':
    case 'readIndexReply':
    case 'timeoutNow':
      return receiveInTerm(server, from, message);
    case 'removed':
      return handleRemoved(server, from, message);
    default:
      return server.protocol.receive(server, from, message);
  }
}

/** Rules for all servers (figure 2): first settle the term, then do what the message asks. */
function receiveInTerm(server: Server, from: NodeId, message: InTerm): void {
  const { state } = server;
  const { type, term } = message;
  if (term < state.currentTerm) return refuseStale(server, from, message);
  if (term > state.currentTerm) {
    if (!mayBeNew(type) && !memberIds(server).includes(from)) return;
    becomeFollower(server, term, null);
  }
  switch (type) {
    case 'appendEntries':
      if (state.role !== 'leader') handleAppendEntries(server, from, message);
      return;
    case 'installSnapshot':
      if (state.role !== 'leader') handleInstallSnapshot(server, from, message);
      return;
    case 'timeoutNow':
      return handleTimeoutNow(server, from);
    case 'readIndexReply':
      return reads.handleAnswer(server, from, message);
    default: {
      const peer = heardFromPeer(server, from);
      if (peer === undefined) return;
      if (type === 'appendEntriesReply') return handleAppendEntriesReply(server, peer, message);
      if (type === 'readIndex') return reads.handleQuestion(server, from, message);
      return handleInstallSnapshotReply(server, peer, message);
    }
  }
}

/** Whether somebody who was added since may say that in a newer term: that it leads. */
function mayBeNew(type: InTerm['type']): boolean {
  return type === 'appendEntries' || type === 'installSnapshot';
}

/**
 * Rule 1 of all receivers: no to a sender of an older term, with the newer term, so that it steps down. Late answers get none:
 * nobody waits for them any more.
 */
function refuseStale(server: Server, from: NodeId, message: InTerm): void {
  // Not its round: the sender may lead again, in this term, and the answer is no proof that it does.
  if (message.type === 'appendEntries') {
    const nowhere = { prevLogIndex: message.prevLogIndex, conflictTerm: 0, conflictIndex: 0, round: 0 };
    send(server, from, { type: 'appendEntriesReply', success: false, term: server.state.currentTerm, ...nowhere });
  }
  if (message.type === 'installSnapshot') answerSnapshot(server, from, message.lastIncludedIndex, 0, false);
}

function heardFromPeer(server: Server, id: NodeId): PeerState | undefined {
  const peer = peerOf(server, id);
  if (peer !== undefined) peer.heardAt = server.now;
  return peer;
}

/** What the local host asks, or answers. Answers that nothing waits for any more are ignored. */
export function runCommand(server: Server, command: LeaderLogCommand): void {
  switch (command.type) {
    case 'propose':
      return propose(server, command.id, command.payloads);
    case 'proposeInOrder':
      return proposeInOrder(server, command);
    case 'read':
      return reads.read(server, command.id);
    case 'changeMembers':
      return changeMembers(server, command.id, command.change);
    case 'cancelChange':
      return cancelChange(server, command.id);
    case 'transfer':
      return transfer(server, command.id, command.to);
    case 'found':
      return found(server, command.voters);
    case 'forgetLeader':
      return forgetLeader(server);
    case 'limit': {
      const peer = peerOf(server, command.peer);
      return peer === undefined ? undefined : limitMessages(peer, command.maxBytes);
    }
    case 'unreachable':
      return unreachable(server, command.peer);
    case 'firstCommand':
      server.state.firstCommand = command.data;
      return;
    case 'leadIfAlone':
      return leadIfAlone(server);
    case 'snapshotFailed':
      return snapshotFailed(peerOf(server, command.peer));
    case 'applied':
      return applied(server, command.index);
    case 'logRead': {
      if (command.reader === server.options.id) return applying.read(server, command.entries);
      const peer = peerOf(server, command.reader);
      return peer?.readingLog === true ? logReadForPeer(server, peer, command.entries) : undefined;
    }
    case 'snapshot':
      return snapshotTaken(server, command.index);
    case 'snapshotNotTaken':
      server.state.snapshotAsked = false;
      return;
    case 'compacted':
      return compacted(server, command);
    case 'snapshotRead': {
      const peer = peerOf(server, command.to);
      return peer === undefined ? undefined : snapshotRead(server, peer, command);
    }
    case 'snapshotReceived':
      return snapshotReceived(server, command.index, command.offset);
    case 'installed':
      return installed(server, command.index);
    case 'installFailed':
      return installFailed(server, command.index);
    default:
      return server.protocol.runCommand?.(server, command);
  }
}

/** As `bootstrap`, for a server that runs already, and without an identity: its host knows which journals are new. */
function found(server: Server, voters: readonly Member[]): void {
  if (server.state.log.lastIndex > 0) return;
  if (server.state.currentTerm === 0) becomeFollower(server, 1, null);
  appendToLog(server, { type: 'configuration', index: 1, term: 1, data: configurationOf(voters) });
}

/** A connection came or went: what was on the way to that follower may be lost, so find out where it stands. */
export function peerChanged(server: Server, id: NodeId): void {
  introduceTo(server, id);
  const peer = peerOf(server, id);
  if (peer === undefined) return;
  limitMessages(peer, Infinity); // it may have come back with another one
  snapshotFailed(peer);
  if (peer.flow !== 'snapshot') startProbing(peer);
}

/** A follower that is being probed is asked again with a heartbeat, not at each such notice, which that may lead to. */
function unreachable(server: Server, id: NodeId): void {
  const peer = peerOf(server, id);
  snapshotFailed(peer);
  if (peer?.flow === 'replicate') startProbing(peer);
}

/**
 * Followers: the host knows that the leader is gone, so that this server votes for another one at once. Not where leaders
 * rely on a lease, which this would break.
 */
function forgetLeader(server: Server): void {
  const { state, options } = server;
  if (state.role === 'leader' || options.leaseReads) return;
  state.leader = null;
  state.leaderContact = -Infinity;
}

/** Deadlines that are reached. The first wake of an incarnation arms the election timer. */
export function wake(server: Server): void {
  const { timers } = server.state;
  if (timers.election === -Infinity) {
    drawElectionTimeout(server);
    if (!server.state.admitted) timers.election = Infinity;
    honourOldLease(server);
    if (server.state.identity !== null && !server.state.introduced) timers.introduction = server.now;
  }
  if (server.now >= timers.introduction) introduce(server);
  if (server.now >= timers.election) server.protocol.electionTimeout(server);
  if (server.now >= timers.quorum) checkQuorum(server);
  if (server.now >= timers.heartbeat) heartbeat(server);
  if (server.now >= timers.transfer) transferTimeout(server);
  server.protocol.wake?.(server);
}

/** What leaders do at the end of a turn that began with this commit index. At the end of it they may lead no more. */
function lead(server: Server, commitIndex: number): void {
  const { state, turn } = server;
  if (turn.readsChanged || turn.matchChanged) reads.confirm(server);
  if (state.change !== null || isJoint(currentConfiguration(state))) advanceMembership(server);
  replicate(server);
  if (state.transfer !== null) advanceTransfer(server, state.transfer);
  const configuration = configurationIndex(state);
  if (configuration > commitIndex && configuration <= state.commitIndex) configurationCommitted(server);
  if (turn.heldUp && state.role === 'leader') giveWay(server);
}

/** Builds what all inputs of the turn lead to together. */
export function finishTurn(server: Server): void {
  const { state, turn } = server;
  const { commitIndex } = state;
  if (state.role === 'leader' && turn.matchChanged) advanceCommit(server);
  server.protocol.finishTurn?.(server);
  if (state.role === 'leader') lead(server, commitIndex);
  noteUnstored(server);
  if (state.role !== 'leader') {
    if (turn.ack !== null) sendAcknowledgement(server, turn.ack);
    if (state.transfer !== null) settleTransfer(server, state.transfer);
  }
  if (state.asked.length > 0) reads.askLeader(server);
  if (state.refusedBytes > 0) tellDrained(server);
  turn.matchChanged = false;
  turn.readsChanged = false;
  turn.heldUp = false;
  if (turn.removed && state.timers.election === Infinity) output(server, { type: 'removed' });
  turn.removed = false;
  turn.ack = null;
  if (state.applying < appliableIndex(server)) applying.advance(server);
  if (state.snapshotTaken > 0) storeSnapshot(server);
  if (state.log.bytes > Math.min(state.log.memoryBytes, RECENT_BYTES)) releaseSettled(server);
  saveHardState(server);
  if (turn.piece !== null) handOverPiece(server, turn.piece);
}
