/**
 * The leader's side of Multi-Paxos (phase 2): it proposes entries, replicates them, and counts the votes.
 * `state.openBytes` is the size of the proposals that are not yet chosen, durable and applied.
 */
import { payloadBytes } from '../../host/consensus/entry-size.ts';
import { trackRound } from '../../host/consensus/lease.ts';
import {
  CATCH_UP_MESSAGES,
  detectLoss,
  hasBulkCapacity,
  hasCapacity,
  markLost,
  recordAcknowledged,
  recordSent,
} from '../../host/consensus/send-window.ts';
import { committedIndex, isQuorum } from '../../quorum/decide.ts';
import type { QuorumSystem } from '../../quorum/system.ts';
import {
  castVote,
  trackUnstoredVotes,
  diskStalled,
  isRecentlyActive,
  learn,
  output,
  readVotes,
  refuse,
  saveChosen,
  send,
  type Node,
} from './context.ts';
import { entriesBytes, entryBytes, type LogEntry } from './entry.ts';
import type { Accepted } from './messages.ts';
import { becomeFollower } from './roles.ts';
import { currentMembership, storedIndex, type PeerState } from './state.ts';
import { entriesThatFitPeer, awaitsCheckpoint } from './too-large.ts';
import { entriesFrom, entryAt } from './vote-log.ts';

const NO_ENTRIES: readonly LogEntry[] = [];

/** On leaders: proposes each payload at the next free index. Queues them during phase 1 or a membership change. */
export function propose(node: Node, id: number, payloads: readonly Uint8Array[], lastRefused = Infinity): void {
  const { state, options } = node;
  if (state.leader !== options.id) return refuse(node, id);
  const ballot = state.ballot!;
  const index = state.acceptedIndex + 1;
  let bytes = 0;
  for (const data of payloads) bytes += payloadBytes(data);
  const isTooMuch = state.openBytes > 0 && state.openBytes + bytes > options.maxOpenBytes;
  if (isTooMuch) state.overflowedId = id;
  if (isTooMuch || lastRefused < state.overflowedId) return refuse(node, id, 'overloaded');
  state.openBytes += bytes;
  if (isChangingMembers(node)) {
    state.waiting.push({ id, payloads });
    return;
  }
  for (let i = 0; i < payloads.length; i++) {
    castVote(node, { type: 'command', index: index + i, ballot, data: payloads[i]! });
  }
  trackUnstoredVotes(node, index, bytes);
  output(node, { type: 'accepted', id, index, ballot });
}

/**
 * Whether new proposals must wait: the last entry is a membership change that is not chosen yet, or the current members
 * have not promised yet. Until both have happened, the leader does not know whose votes would count.
 */
export function isChangingMembers({ state }: Pick<Node, 'state'>): boolean {
  const { role, log, electedIn, acceptedIndex, chosenIndex } = state;
  if (role !== 'leader' || currentMembership(state).index !== electedIn) return true;
  return acceptedIndex > chosenIndex && entryAt(log, acceptedIndex)!.type === 'membership';
}

/** On leaders: subtracts the entries that are now chosen, durable and applied from `openBytes`. */
export function settleOpenBytes({ state }: Node): void {
  if (state.role !== 'leader') return;
  const settled = Math.min(state.chosenIndex, state.lastApplied, storedIndex(state));
  for (; state.settledIndex < settled; state.settledIndex++) {
    state.openBytes -= entryBytes(entryAt(state.log, state.settledIndex + 1)!);
  }
}

/**
 * On leaders: phase 2a. Sends each member its missing entries, or else just the chosen index if that is above the last
 * chosen index sent (`toldChosen`). A peer is `known` once it has reported its log position.
 */
export function replicate(node: Node): void {
  const { state } = node;
  const { log, acceptedIndex } = state;
  let entries = NO_ENTRIES; // never modified, so members at the same index share the array
  for (const peer of state.peers) {
    while (peer.nextIndex <= acceptedIndex && !awaitsCheckpoint(peer) && canSendAccept(node, peer)) {
      if (peer.nextIndex < log.memoryFrom) {
        readLog(node, peer);
        break;
      }
      if (entries[0]?.index !== peer.nextIndex) {
        entries = entriesFrom(log, peer.nextIndex, acceptedIndex, node.options.maxAcceptBytes);
      }
      sendEntries(node, peer, entries);
    }
    if (peer.known && peer.toldChosen < state.chosenIndex) sendAccept(node, peer, NO_ENTRIES, 0);
  }
}

/**
 * Whether a member may be sent another message with entries. A member that still needs chosen entries is lagging. It
 * gets a few messages at a time, and more only if its flow-control window has capacity, which leaves bandwidth for the
 * other members.
 */
function canSendAccept(node: Node, peer: PeerState): boolean {
  const noneInFlight = peer.acceptedIndex === peer.nextIndex - 1;
  if (noneInFlight || !peer.known) return noneInFlight;
  const { window } = peer;
  if (!hasCapacity(node, window)) return false;
  if (hasBulkCapacity(node, window)) return true;
  return peer.nextIndex > node.state.chosenIndex || (peer.catchingUp?.length ?? 0) < CATCH_UP_MESSAGES;
}

function readLog(node: Node, peer: PeerState): void {
  // If the entries were compacted, the next heartbeat tells the member to fetch the checkpoint.
  if (peer.readingLog || peer.nextIndex < node.state.log.firstIndex) return;
  peer.readingLog = true;
  readVotes(node, peer.id, peer.nextIndex, node.options.maxAcceptBytes);
}

/** Sends entries that were read from the journal, if the member still needs them next. */
export function handlePeerLogRead(node: Node, peer: PeerState, entries: readonly LogEntry[]): void {
  peer.readingLog = false;
  if (entries[0]?.index === peer.nextIndex && canSendAccept(node, peer)) sendEntries(node, peer, entries);
}

function sendEntries(node: Node, peer: PeerState, batch: readonly LogEntry[]): void {
  const entries = entriesThatFitPeer(node, peer.id, batch);
  if (entries.length === 0) {
    peer.tooLarge = peer.nextIndex;
    return output(node, { type: 'tooLarge', peer: peer.id, index: peer.nextIndex });
  }
  const last = entries[entries.length - 1]!.index;
  if (peer.nextIndex <= node.state.chosenIndex) (peer.catchingUp ??= []).push(last);
  recordSent(node, peer.window, peer.nextIndex - 1, last, entriesBytes(entries), node.state.round);
  peer.nextIndex = last + 1;
  sendAccept(node, peer, entries, 0);
}

function sendAccept(node: Node, peer: PeerState, entries: readonly LogEntry[], round: number): void {
  const { ballot, chosenIndex } = node.state;
  peer.toldChosen = chosenIndex;
  send(node, peer.id, { type: 'accept', ballot: ballot!, entries, chosenIndex, round });
}

/**
 * On leaders: sends each member a numbered heartbeat. A quorum of replies confirms that this node was leader when it
 * sent the heartbeat. Lost entries are sent again.
 */
export function heartbeat(node: Node): void {
  const { state, options, now } = node;
  const { snapshotIndex, firstIndex } = state.log;
  state.timers.heartbeat = now + options.heartbeatIntervalMs;
  state.chosenBefore = state.chosenIndex;
  for (const peer of state.peers) {
    const isStalled = peer.acceptedIndex === peer.acceptedBefore;
    if (isStalled && detectLoss(node, peer.window, peer.round)) resetInflight(peer);
    peer.acceptedBefore = peer.acceptedIndex;
    if (peer.known && (peer.nextIndex < firstIndex || (awaitsCheckpoint(peer) && peer.nextIndex <= snapshotIndex))) {
      send(node, peer.id, { type: 'truncated', ballot: state.ballot!, snapshotIndex });
    }
  }
  saveChosen(node);
  startRound(node);
}

/** Treats the entries in flight to a member as lost, so that they are sent again. */
export function resetInflight(peer: PeerState): void {
  peer.nextIndex = peer.acceptedIndex + 1;
  peer.catchingUp = [];
}

/**
 * Resends after the host has dropped a message. A dropped retransmission waits for its timeout instead: an immediate
 * repeat could be dropped too, and cause a loop.
 */
export function handleUnreachable(peer: PeerState | undefined): void {
  if (peer === undefined || peer.window.isRecovering || peer.window.inflight.length === 0) return;
  markLost(peer.window);
  resetInflight(peer);
}

/** On leaders: starts a heartbeat round, which asks all members whether they still follow this leader. */
export function startRound(node: Node): void {
  const { state } = node;
  state.round++;
  trackRound(node);
  for (const peer of state.peers) sendAccept(node, peer, NO_ENTRIES, state.round);
}

/**
 * On leaders: handles a phase 2b reply. Up to `acceptedIndex`, the member has accepted each entry in this ballot or
 * knows that the entry is chosen.
 */
export function handleAccepted(node: Node, peer: PeerState, message: Accepted): void {
  const { round } = message;
  node.turn.hasNewAcks = true;
  // After a membership change, the member may know of chosen entries beyond this leader's last proposal.
  const acceptedIndex = Math.min(message.acceptedIndex, node.state.acceptedIndex);
  // A restarted member may have forgotten which entries are chosen, so the reply to a newer heartbeat may lower the
  // index. A heartbeat from before the last progress proves nothing: its reply may have been overtaken.
  if (acceptedIndex > peer.acceptedIndex) peer.advancedInRound = node.state.round;
  const isNewest = round > Math.max(peer.round, peer.advancedInRound ?? 0);
  peer.acceptedIndex = isNewest ? acceptedIndex : Math.max(peer.acceptedIndex, acceptedIndex);
  peer.round = Math.max(peer.round, round);
  recordAcknowledged(node, peer.window, acceptedIndex);
  while (peer.catchingUp !== undefined && peer.catchingUp[0]! <= peer.acceptedIndex) peer.catchingUp.shift();
  if (!peer.known || peer.nextIndex <= peer.acceptedIndex) resetInflight(peer);
  peer.known = true;
}

const scratchValues: number[] = [];

/**
 * The highest value that a phase 2 quorum has reached. `ownValue` is this node's value, and `peerValue` returns a
 * peer's.
 */
export function reachedByQuorum(node: Node, ownValue: number, peerValue: (peer: PeerState) => number): number {
  const { phase2 }: { readonly phase2: QuorumSystem } = node.quorums!;
  const { members } = phase2;
  for (let i = 0; i < members.length; i++) scratchValues[i] = members[i] === node.options.id ? ownValue : 0;
  for (const peer of node.state.peers) {
    const position = members.indexOf(peer.id);
    if (position >= 0) scratchValues[position] = peerValue(peer); // learners do not count
  }
  return committedIndex(phase2, scratchValues);
}

const acceptedIndexOf = (peer: PeerState): number => peer.acceptedIndex;

/**
 * A value is chosen when a quorum of phase 2 has accepted it in one ballot. Only votes in the ballot of this leader are
 * counted here, so that votes of different ballots are never added up.
 */
export function advanceChosen(node: Node): void {
  learn(node, reachedByQuorum(node, storedIndex(node.state), acceptedIndexOf));
}

/** Steps down if no quorum replies or the disk has stalled, so that the others can elect a working leader. */
export function checkQuorum(node: Node): void {
  const { state, options, now } = node;
  state.timers.quorum = now + options.electionTimeoutMs;
  const active = state.peers.filter((peer) => isRecentlyActive(node, peer)).map(({ id }) => id);
  if (diskStalled(node) || !isQuorum(node.quorums!.phase2, [...active, options.id])) becomeFollower(node, null);
}
