/**
 * Routes a node's messages, commands and timers to their handlers. A turn is a batch of inputs whose effects are
 * emitted together. In an introduction, an initial member announces the identity of its journal; the member is
 * `admitted` to the protocol once the other voters have confirmed that identity.
 */
import type { NodeId } from '../../core/node-id.ts';
import { honourOldLease } from '../../host/consensus/lease.ts';
import { compareBallots } from '../ballot.ts';
import { CANDIDATE_READER, handleAccept, handlePrepare, handleCandidateLogRead, sendAccepted } from './acceptor.ts';
import {
  deny,
  handleIntroduction,
  handleIntroductionReply,
  hasAlwaysLedAlone,
  introduce,
  saveClusterId,
} from './admission.ts';
import type { MultiPaxosCommand } from './commands.ts';
import { saveBallots, type Node } from './context.ts';
import { askForPromises, campaign, handlePreVote, handlePromised, handleRefused, leadIfAlone } from './election.ts';
import { applyRules } from './learner.ts';
import { advanceMembership, cancelChange, changeMembers, reelectIfMembersChanged } from './membership.ts';
import type { Accept, Accepted, Introduction, IntroductionReply, MultiPaxosMessage, Prepare } from './messages.ts';
import {
  advanceChosen,
  checkQuorum,
  handleAccepted,
  heartbeat,
  handlePeerLogRead,
  handleUnreachable,
  propose,
  replicate,
  resetInflight,
  settleOpenBytes,
} from './proposer.ts';
import { reads } from './reads.ts';
import { otherMembers, resetElectionTimer } from './roles.ts';
import {
  handleCompacted,
  fetchCheckpoint,
  handleTruncated,
  handleInstalled,
  handleSnapshotTaken,
  storeSnapshot,
} from './snapshots.ts';
import { evictSettled, type PeerState } from './state.ts';
import { handleOversizedEntries } from './too-large.ts';
import { inLogOrder } from './vote-log.ts';

/** Dispatches a message to the proposer, acceptor or learner. */
export function receive(node: Node, from: NodeId, message: MultiPaxosMessage): void {
  if (from === node.options.id) return;
  if (message.type === 'introduction') return handleIntroduction(node, from, message);
  if (message.type === 'introductionReply') return handleIntroductionReply(node, from, message);
  if (node.state.admitted) dispatch(node, from, message);
}

function dispatch(
  node: Node,
  from: NodeId,
  message: Exclude<MultiPaxosMessage, Introduction | IntroductionReply>,
): void {
  switch (message.type) {
    case 'prepare':
      if (message.preVote === 'granted') return handlePreVote(node, from, message.ballot);
      return isProposer(from, message) ? handlePrepare(node, from, message) : undefined;
    case 'accept':
      if (!isProposer(from, message)) return;
      if (hasAlwaysLedAlone(node)) return deny(node, from);
      handleAccept(node, from, message);
      return message.round > 0 ? reads.retryRequest(node, from) : undefined;
    case 'promised':
      return handlePromised(node, from, message);
    case 'accepted':
      return receiveAccepted(node, from, message);
    case 'refused':
      return handleRefused(node, message);
    case 'truncated':
      return handleTruncated(node, from, message);
    case 'readIndex':
      return reads.handleRequest(node, from, message);
    case 'readIndexReply':
      return reads.handleReply(node, from, message);
  }
}

/** Whether the sender owns the ballot. Only the proposer named in a ballot may use that ballot. */
function isProposer(from: NodeId, { ballot }: Prepare | Accept): boolean {
  return ballot.proposer === from;
}

function receiveAccepted(node: Node, from: NodeId, message: Accepted): void {
  const { state, now } = node;
  const peer = peerOf(node, from);
  if (peer === undefined || compareBallots(message.ballot, state.ballot) !== 0) return;
  peer.heardAt = now;
  handleAccepted(node, peer, message);
}

/** The replication state of a member; always `undefined` if this node is not the leader. */
function peerOf({ state }: Node, id: NodeId): PeerState | undefined {
  return state.peers.find((peer) => peer.id === id);
}

/** Handles a request or reply from the host. Replies that are no longer awaited are ignored. */
export function runCommand(node: Node, command: MultiPaxosCommand): void {
  switch (command.type) {
    case 'propose':
      return propose(node, command.id, command.payloads, command.lastRefused);
    case 'read':
      return reads.read(node, command.id);
    case 'changeMembers':
      return changeMembers(node, command.id, command.change);
    case 'cancelChange':
      return cancelChange(node, command.id);
    case 'firstCommand':
      node.state.firstCommand = command.data;
      return;
    case 'noteCluster':
      return saveClusterId(node, command.note);
    case 'leadIfAlone':
      return leadIfAlone(node);
    case 'applied':
      return applyRules.applied(node, command.index);
    case 'snapshot':
      applyRules.applied(node, command.index); // the host's `applied` command may arrive later
      return handleSnapshotTaken(node, command.index);
    case 'snapshotNotTaken':
      node.state.snapshotAsked = false;
      return;
    case 'compacted':
      return handleCompacted(node, command.index, command.firstIndex);
    case 'installed':
      return handleInstalled(node, command.index, command.membership);
    case 'limit':
      return setMessageLimit(node, command.peer, command.maxBytes, command.batchBytes);
    case 'unreachable':
      return handleUnreachable(peerOf(node, command.peer));
    case 'installFailed':
      node.state.installing = false;
      return;
    case 'logRead': {
      const entries = inLogOrder(command.entries);
      if (command.reader === node.options.id) return applyRules.read(node, entries);
      if (command.reader === CANDIDATE_READER) return handleCandidateLogRead(node, entries);
      const peer = peerOf(node, command.reader);
      return peer?.readingLog === true ? handlePeerLogRead(node, peer, entries) : undefined;
    }
  }
}

/**
 * Handles a connection that opened or closed. Messages in flight to the member may be lost, and the member's size limit
 * may have changed.
 */
export function peerChanged(node: Node, id: NodeId): void {
  const { promisePaging, promised } = node.state;
  if (promisePaging && promised?.proposer === id) promisePaging.repeats = null;
  delete node.state.limits?.[id];
  delete node.state.batchLimits?.[id];
  const peer = peerOf(node, id);
  if (peer === undefined) return;
  peer.tooLarge = 0;
  resetInflight(peer);
}

/** Records a member's message size limit. Entries are resent only if the limit has changed. */
function setMessageLimit(node: Node, id: NodeId, maxBytes: number, batchBytes?: number): void {
  const limits = (node.state.limits ??= {});
  const isUnchanged = limits[id] === maxBytes && node.state.batchLimits?.[id] === batchBytes;
  if (isUnchanged || !otherMembers(node).includes(id)) return;
  peerChanged(node, id);
  limits[id] = maxBytes;
  if (batchBytes !== undefined) (node.state.batchLimits ??= {})[id] = batchBytes;
}

/** Runs the timers that are due. The first call after a start sets the election timer. */
export function wake(node: Node): void {
  const { timers } = node.state;
  if (timers.election === -Infinity) start(node);
  if (node.now >= timers.introduction) introduce(node);
  if (node.now >= timers.election) campaign(node);
  if (node.now >= timers.quorum) checkQuorum(node);
  if (node.now >= timers.heartbeat) (node.state.role === 'leader' ? heartbeat : askForPromises)(node);
}

function start(node: Node): void {
  resetElectionTimer(node);
  honourOldLease(node);
}

/**
 * Runs once after each batch of inputs: replicates, acknowledges and applies entries for the whole batch. Also sends
 * the leader the reads that wait in `state.asked`.
 */
export function finishTurn(node: Node): void {
  const { state, turn } = node;
  if (state.role === 'leader') finishLeaderTurn(node);
  else sendAccepted(node);
  turn.hasNewAcks = false;
  turn.accepted = false;
  turn.unstored = null;
  if (state.asked.length > 0) reads.askLeader(node);
  settleOpenBytes(node);
  if (state.applying < state.chosenIndex) applyRules.advance(node);
  if (state.snapshotTaken > 0) storeSnapshot(node);
  evictSettled(state);
  saveBallots(node);
  if (turn.fetch !== null) fetchCheckpoint(node, turn.fetch);
}

/**
 * The leader's work after a batch of inputs. `replicate` must announce the chosen index before
 * `reelectIfMembersChanged` runs, because a chosen membership change restarts phase 1.
 */
function finishLeaderTurn(node: Node): void {
  const { hasNewAcks } = node.turn;
  if (hasNewAcks) advanceChosen(node);
  advanceMembership(node);
  if (node.state.role !== 'leader') return;
  replicate(node);
  handleOversizedEntries(node);
  if (node.state.role !== 'leader') return;
  reelectIfMembersChanged(node);
  if (hasNewAcks && node.state.role === 'leader') reads.confirm(node);
}
