/**
 * Routes a server's messages, commands and timers to their handlers. A turn is a batch of inputs whose effects are
 * emitted together. In an introduction, an initial member announces the identity of its journal; the member is
 * `admitted` to the protocol once enough other members have confirmed that identity.
 */
import type { NodeId } from '../../core/node-id.ts';
import { honourOldLease } from '../../host/consensus/lease.ts';
import { RECENT_BYTES } from '../../host/consensus/retention.ts';
import {
  deny,
  handleIntroduction,
  handleIntroductionReply,
  hasAlwaysLedAlone,
  introduce,
  introduceTo,
  saveClusterId,
} from './admission.ts';
import {
  appliableIndex,
  handleApplied,
  applyRules,
  handleCompacted,
  handleSnapshotTaken,
  storeSnapshot,
} from './applying.ts';
import { evictSettled, emitDrained } from './backlog.ts';
import { handleTimeoutNow, leadIfAlone } from './candidates.ts';
import type { LeaderLogCommand } from './commands.ts';
import { configurationOf, isJoint } from './configuration.ts';
import { appendToLog, trackUnstored, output, saveHardState, send, type Server } from './context.ts';
import type { Member } from './entry.ts';
import { handleAppendEntries, sendAcknowledgement } from './follower.ts';
import { checkQuorum } from './leader.ts';
import { advanceMembership, cancelChange, changeMembers, configurationCommitted, handleRemoved } from './membership.ts';
import type { Introduction, IntroductionReply, LeaderLogMessage, Removed } from './messages.ts';
import { peerOf, startProbing } from './progress.ts';
import { reads } from './reads.ts';
import { bufferIfEarly } from './reorder-buffer.ts';
import {
  advanceCommit,
  handleAppendEntriesReply,
  heartbeat,
  handleLogRead,
  propose,
  proposeInOrder,
  replicate,
} from './replication.ts';
import { becomeFollower, randomizeElectionTimeout, memberIds } from './roles.ts';
import {
  sendSnapshotReply,
  handleInstallSnapshot,
  emitSnapshotChunk,
  handleInstalled,
  handleInstallFailed,
  handleSnapshotReceived,
} from './snapshot-receiving.ts';
import { handleInstallSnapshotReply, handleSnapshotFailed, handleSnapshotRead } from './snapshot-sending.ts';
import { configurationIndex, currentConfiguration, type PeerState } from './state.ts';
import { stepDownIfBlocked, limitMessages } from './too-large.ts';
import { advanceTransfer, settleTransfer, startTransfer, transferTimeout } from './transfer.ts';

type TermMessage = Exclude<LeaderLogMessage, Introduction | IntroductionReply | Removed>;

/** Handles a message. Messages that are not about the log go to the protocol. */
export function receive(server: Server, from: NodeId, message: LeaderLogMessage): void {
  const { state, options } = server;
  const { type } = message; // read once: messages have many object shapes, so each access is slow
  if (from === options.id) return;
  if (type === 'introduction') return handleIntroduction(server, from, message);
  if (type === 'introductionReply') return handleIntroductionReply(server, from, message);
  if (!state.admitted) return;
  switch (type) {
    case 'appendEntries':
    case 'installSnapshot':
      bufferIfEarly(server, from, message);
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

/** Rules for all servers (Raft paper, figure 2): first compare the terms, then handle the message. */
function receiveInTerm(server: Server, from: NodeId, message: TermMessage): void {
  const { state } = server;
  const { type, term } = message;
  if (term < state.currentTerm) return refuseStale(server, from, message);
  if (term > state.currentTerm) {
    if (!isLeaderRequest(type) && !memberIds(server).includes(from)) return;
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
      return reads.handleReply(server, from, message);
    default: {
      const peer = recordPeerContact(server, from);
      if (peer === undefined) return;
      if (type === 'appendEntriesReply') return handleAppendEntriesReply(server, peer, message);
      if (type === 'readIndex') return reads.handleRequest(server, from, message);
      return handleInstallSnapshotReply(server, peer, message);
    }
  }
}

/**
 * Whether this is a leader's replication request. These are accepted even from an unknown sender, because the leader
 * may have been added by a configuration that this server has not received yet.
 */
function isLeaderRequest(type: TermMessage['type']): boolean {
  return type === 'appendEntries' || type === 'installSnapshot';
}

/**
 * Rule 1 of all receivers: rejects a request of an older term. The reply has the current term, so the sender steps
 * down. Other stale messages are dropped, since no server waits for an answer to them.
 */
function refuseStale(server: Server, from: NodeId, message: TermMessage): void {
  // Reply with round 0 instead of the request's heartbeat round. The sender may have been re-elected in the current
  // term, and would mistake the old round number for an acknowledgement of a new heartbeat.
  if (message.type === 'appendEntries') {
    const noHint = { prevLogIndex: message.prevLogIndex, conflictTerm: 0, conflictIndex: 0, round: 0 };
    send(server, from, { type: 'appendEntriesReply', success: false, term: server.state.currentTerm, ...noHint });
  }
  if (message.type === 'installSnapshot') sendSnapshotReply(server, from, message.lastIncludedIndex, 0, false);
}

function recordPeerContact(server: Server, id: NodeId): PeerState | undefined {
  const peer = peerOf(server, id);
  if (peer !== undefined) peer.heardAt = server.now;
  return peer;
}

/** Handles a request or a reply from the local host. Stale replies are ignored. */
export function runCommand(server: Server, command: LeaderLogCommand): void {
  switch (command.type) {
    case 'propose':
      return propose(server, command.id, command.payloads, command.lastRefused);
    case 'proposeInOrder':
      return proposeInOrder(server, command);
    case 'read':
      return reads.read(server, command.id);
    case 'changeMembers':
      return changeMembers(server, command.id, command.change);
    case 'cancelChange':
      return cancelChange(server, command.id);
    case 'transfer':
      return startTransfer(server, command.id, command.to);
    case 'found':
      return bootstrapCluster(server, command.voters);
    case 'forgetLeader':
      return forgetLeader(server);
    case 'limit': {
      const peer = peerOf(server, command.peer);
      return peer === undefined ? undefined : limitMessages(peer, command.maxBytes, command.batchBytes);
    }
    case 'unreachable':
      return handleUnreachable(server, command.peer);
    case 'firstCommand':
      server.state.firstCommand = command.data;
      return;
    case 'noteCluster':
      return saveClusterId(server, command.note);
    case 'leadIfAlone':
      return leadIfAlone(server);
    case 'snapshotFailed':
      return handleSnapshotFailed(peerOf(server, command.peer));
    case 'applied':
      return handleApplied(server, command.index);
    case 'logRead': {
      if (command.reader === server.options.id) return applyRules.read(server, command.entries);
      const peer = peerOf(server, command.reader);
      return peer?.readingLog === true ? handleLogRead(server, peer, command.entries) : undefined;
    }
    case 'snapshot':
      return handleSnapshotTaken(server, command.index);
    case 'snapshotNotTaken':
      server.state.snapshotAsked = false;
      return;
    case 'compacted':
      return handleCompacted(server, command);
    case 'snapshotRead': {
      const peer = peerOf(server, command.to);
      return peer === undefined ? undefined : handleSnapshotRead(server, peer, command);
    }
    case 'snapshotReceived':
      return handleSnapshotReceived(server, command.index, command.offset);
    case 'installed':
      return handleInstalled(server, command.index);
    case 'installFailed':
      return handleInstallFailed(server, command.index);
    default:
      return server.protocol.runCommand?.(server, command);
  }
}

/**
 * Handles the `found` command, which bootstraps a cluster on a running server. Writes no journal identity, because the
 * host knows which journals are new.
 */
function bootstrapCluster(server: Server, voters: readonly Member[]): void {
  if (server.state.log.lastIndex > 0) return;
  if (server.state.currentTerm === 0) becomeFollower(server, 1, null);
  appendToLog(server, { type: 'configuration', index: 1, term: 1, data: configurationOf(voters) });
}

/** Called when a connection opens or closes. Messages in flight may be lost, so the leader probes that follower. */
export function peerChanged(server: Server, id: NodeId): void {
  introduceTo(server, id);
  const peer = peerOf(server, id);
  if (peer === undefined) return;
  limitMessages(peer, Infinity); // the peer may have restarted with a different size limit
  handleSnapshotFailed(peer);
  if (peer.flow !== 'snapshot') startProbing(peer);
}

/**
 * Handles a failed send. A follower that is already being probed is retried only with the next heartbeat: an immediate
 * probe could fail too, and cause a loop.
 */
function handleUnreachable(server: Server, id: NodeId): void {
  const peer = peerOf(server, id);
  handleSnapshotFailed(peer);
  if (peer?.flow === 'replicate') startProbing(peer);
}

/**
 * Followers: forgets a leader that the host knows to be gone, so that this server can vote at once. Does nothing with
 * `leaseReads`, because an early vote would break the lease.
 */
function forgetLeader(server: Server): void {
  const { state, options } = server;
  if (state.role === 'leader' || options.leaseReads) return;
  state.leader = null;
  state.leaderContact = -Infinity;
}

/** Handles the timers that are due. The first call after a start arms the election timer. */
export function wake(server: Server): void {
  const { timers } = server.state;
  if (timers.election === -Infinity) {
    randomizeElectionTimeout(server);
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

/**
 * The leader's work after a batch of inputs: confirms reads, replicates entries, and advances membership changes and
 * transfers. The leader may step down here.
 * @param previousCommitIndex - the commit index before this batch
 */
function finishLeaderTurn(server: Server, previousCommitIndex: number): void {
  const { state, turn } = server;
  if (turn.readsChanged || turn.matchChanged) reads.confirm(server);
  if (state.change !== null || isJoint(currentConfiguration(state))) advanceMembership(server);
  replicate(server);
  if (state.transfer !== null) advanceTransfer(server, state.transfer);
  const configIndex = configurationIndex(state);
  if (configIndex > previousCommitIndex && configIndex <= state.commitIndex) configurationCommitted(server);
  if (turn.blockedBySize && state.role === 'leader') stepDownIfBlocked(server);
}

/**
 * Runs once after each batch of inputs: commits, replicates, acknowledges and applies entries for the whole batch. Also
 * sends the leader the reads that wait in `state.asked`.
 */
export function finishTurn(server: Server): void {
  const { state, turn } = server;
  const { commitIndex } = state;
  if (state.role === 'leader' && turn.matchChanged) advanceCommit(server);
  server.protocol.finishTurn?.(server);
  if (state.role === 'leader') finishLeaderTurn(server, commitIndex);
  trackUnstored(server);
  if (state.role !== 'leader') {
    if (turn.ack !== null) sendAcknowledgement(server, turn.ack);
    if (state.transfer !== null) settleTransfer(server, state.transfer);
  }
  if (state.asked.length > 0) reads.askLeader(server);
  if (state.refusedBytes > 0) emitDrained(server);
  turn.matchChanged = false;
  turn.readsChanged = false;
  turn.blockedBySize = false;
  if (turn.removed && state.timers.election === Infinity) output(server, { type: 'removed' });
  turn.removed = false;
  turn.ack = null;
  if (state.applying < appliableIndex(server)) applyRules.advance(server);
  if (state.snapshotTaken > 0) storeSnapshot(server);
  if (state.log.bytes > Math.min(state.log.memoryBytes, RECENT_BYTES)) evictSettled(server);
  saveHardState(server);
  if (turn.snapshotChunk !== null) emitSnapshotChunk(server, turn.snapshotChunk);
}
