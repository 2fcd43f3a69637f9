/**
 * The leader's side of log replication. Figures and sections refer to the Raft paper. `peer.flow` says how a follower
 * is served: `probe` searches for the last matching entry, `replicate` pipelines appends, and `snapshot` sends a
 * snapshot.
 */
import { entriesThatFit, payloadBytes } from '../../host/consensus/entry-size.ts';
import { trackRound } from '../../host/consensus/lease.ts';
import {
  CATCH_UP_MESSAGES,
  detectDrop,
  detectLoss,
  detectLossAtGap,
  hasBulkCapacity,
  markEarly,
  recordAcknowledged,
  recordSent,
} from '../../host/consensus/send-window.ts';
import { addToBacklog, settleBacklog } from './backlog.ts';
import type { LeaderLogCommand } from './commands.ts';
import { appendToLog, output, send, type Server } from './context.ts';
import { diskStalled } from './durability.ts';
import { entriesBytes, entryBytes, type Entry } from './entry.ts';
import { lastIndexOfTerm, firstIndexInMemory, sliceEntries, termAt } from './log.ts';
import type { AppendAccepted, AppendEntriesReply, AppendRejected } from './messages.ts';
import { clearInflight, canSendAppend, freeInflight, reachedByQuorum, startProbing } from './progress.ts';
import { becomeFollower, refuse } from './roles.ts';
import { beginSnapshot, continueSnapshot } from './snapshot-sending.ts';
import type { PeerState } from './state.ts';
import { awaitSnapshot, skipOversized } from './too-large.ts';

const NO_ENTRIES: readonly Entry[] = [];

/** Appends a client's commands to the leader's log (figure 2). The client is answered once they are applied. */
export function propose(server: Server, id: number, payloads: readonly Uint8Array[], lastRefused = Infinity): void {
  const { state, options } = server;
  if (state.role !== 'leader') return refuse(server, id);
  if (state.transfer !== null) return refuse(server, id, 'transferring');
  let bytes = 0;
  for (const data of payloads) bytes += payloadBytes(data);
  // A proposal of any size is accepted while the backlog is empty.
  const isTooMuch = state.backlogBytes > 0 && state.backlogBytes + bytes > options.maxUncommittedBytes;
  if (isTooMuch) state.overflowedId = id;
  if (isTooMuch || lastRefused < state.overflowedId) {
    state.refusedBytes = Math.max(state.refusedBytes, bytes);
    return refuse(server, id, 'overloaded');
  }
  const term = state.currentTerm;
  const first = state.log.lastIndex + 1;
  for (const data of payloads) appendAsLeader(server, 'command', data);
  output(server, { type: 'accepted', id, index: first, term });
}

/**
 * Accepts a proposal only if the previous proposal was accepted in the same term. So no update enters the log without
 * the updates before it.
 */
export function proposeInOrder(
  server: Server,
  { id, payloads, order }: LeaderLogCommand & { type: 'proposeInOrder' },
): void {
  const { state } = server;
  if (order.term !== state.currentTerm) return refuse(server, id);
  if (order.after !== 0 && order.after !== state.lastInOrder) return refuse(server, id);
  const { lastIndex } = state.log;
  propose(server, id, payloads);
  if (state.log.lastIndex > lastIndex) state.lastInOrder = id;
}

/** Leaders: appends an entry of the current term. */
export function appendAsLeader<Kind extends Entry>(server: Server, type: Kind['type'], data: Kind['data']): void {
  const { log, currentTerm: term } = server.state;
  const entry = { type, index: log.lastIndex + 1, term, data } as Kind;
  addToBacklog(server.state, entry);
  appendToLog(server, entry);
}

/**
 * Leaders: send heartbeats to prevent election timeouts (figure 2). A heartbeat is an empty append that follows the
 * last entry sent, so a follower that missed entries rejects it. A leader whose disk is stalled steps down instead.
 */
export function heartbeat(server: Server): void {
  const { state, options } = server;
  if (diskStalled(server)) return becomeFollower(server, state.currentTerm, null);
  state.timers.heartbeat = server.now + options.heartbeatIntervalMs;
  for (const peer of state.peers) {
    repeatLostProbe(server, peer);
    if (peer.flow === 'snapshot') continueSnapshot(server, peer);
  }
  startRound(server);
}

/** Lets a probe be sent again if it is considered lost. */
function repeatLostProbe(server: Server, peer: PeerState): void {
  if (peer.flow === 'probe' && detectLoss(server, peer.window, peer.round)) clearInflight(peer);
}

/** Sends a numbered heartbeat to each follower. The replies confirm that this server led when the round was sent. */
export function startRound(server: Server): void {
  server.state.round++;
  trackRound(server);
  for (const peer of server.state.peers) sendAppend(server, peer, NO_ENTRIES, server.state.round);
}

/**
 * Sends each follower its missing entries, within the in-flight limits. Sends a new commit index in an empty append if
 * no other append carried it (`toldCommit` is the last commit index sent).
 */
export function replicate(server: Server): void {
  const { state } = server;
  for (const peer of state.peers) {
    sendEntries(server, peer);
    if (peer.flow === 'replicate' && peer.toldCommit < state.commitIndex) sendAppend(server, peer, NO_ENTRIES, 0);
  }
  server.turn.sending = null;
}

/**
 * Sends a follower its next entries. Falls back to a snapshot if the next entry was compacted, or is too large to send
 * (its index is then in `peer.lacks`).
 */
function sendEntries(server: Server, peer: PeerState): void {
  const { state, options } = server;
  const { log } = state;
  while (peer.flow !== 'snapshot' && peer.nextIndex <= log.lastIndex && canSendAppend(peer, options)) {
    if (peer.nextIndex < log.firstIndex || termAt(log, peer.nextIndex - 1) === undefined) {
      return beginSnapshot(server, peer);
    }
    if (peer.nextIndex === peer.lacks) return awaitSnapshot(server, peer);
    if (isCatchUpPaused(server, peer)) return;
    if (peer.nextIndex < firstIndexInMemory(log)) return readLog(server, peer);
    sendWithinLimit(server, peer, entriesToSend(server, peer.nextIndex));
  }
}

/**
 * Sends the entries that fit into one message to the follower. An entry that is too large is skipped once, in case the
 * follower already has it. If it comes up again, the follower needs a snapshot.
 */
function sendWithinLimit(server: Server, peer: PeerState, entries: readonly Entry[]): void {
  const fitting = entriesThatFit(entries, peer.maxBytes ?? Infinity, entryBytes, peer.batchBytes);
  const { index } = entries[0]!;
  if (fitting.length > 0) sendAppend(server, peer, fitting, 0);
  else if (index <= (peer.skipped ?? 0)) awaitSnapshot(server, peer);
  else skipOversized(peer, index);
}

/** The next batch of entries. Followers with the same `nextIndex` share the array, which is never mutated. */
function entriesToSend(server: Server, from: number): readonly Entry[] {
  const { state, options, turn } = server;
  if (turn.sending?.[0]?.index !== from) {
    turn.sending = sliceEntries(state.log, from, state.log.lastIndex, options.maxAppendBytes);
  }
  return turn.sending;
}

/**
 * Whether to hold back further old entries for a lagging follower. `CATCH_UP_MESSAGES` appends may always be in flight,
 * and more only if the send window has capacity. This leaves disk and network bandwidth for the other followers.
 */
function isCatchUpPaused(server: Server, peer: PeerState): boolean {
  const { state } = server;
  if (peer.inflight.length < CATCH_UP_MESSAGES) return false;
  return peer.nextIndex <= state.commitIndex && !hasBulkCapacity(server, peer.window);
}

/** Reads entries that are no longer in memory from the journal. */
function readLog(server: Server, peer: PeerState): void {
  if (peer.readingLog) return;
  peer.readingLog = true;
  const to = firstIndexInMemory(server.state.log) - 1;
  const maxBytes = Math.min(server.options.maxAppendBytes, Math.max(peer.maxBytes ?? Infinity, 1));
  output(server, { type: 'readLog', reader: peer.id, from: peer.nextIndex, to, maxBytes });
}

/** Sends entries that were read from the journal, if the follower still needs them next. */
export function handleLogRead(server: Server, peer: PeerState, entries: readonly Entry[]): void {
  peer.readingLog = false;
  const first = entries[0];
  if (first === undefined || first.index !== peer.nextIndex || peer.flow === 'snapshot') return;
  if (entries.some((entry) => termAt(server.state.log, entry.index) !== entry.term)) return;
  if (termAt(server.state.log, first.index - 1) !== undefined) sendWithinLimit(server, peer, entries);
}

function sendAppend(server: Server, peer: PeerState, entries: readonly Entry[], round: number): void {
  const { state } = server;
  let prevLogIndex = peer.nextIndex - 1;
  let prevLogTerm = termAt(state.log, prevLogIndex);
  if (prevLogTerm === undefined) {
    // The previous entry was compacted, so this is a heartbeat to a follower that needs a snapshot. The follower will
    // reject any position, so use the snapshot's.
    prevLogIndex = state.log.snapshotIndex;
    prevLogTerm = state.log.snapshotTerm;
  }
  peer.toldCommit = state.commitIndex;
  if (entries.length > 0) {
    const last = entries[entries.length - 1]!.index;
    const bytes = entriesBytes(entries);
    peer.inflight.push(last);
    peer.inflightBytes.push(bytes);
    recordSent(server, peer.window, prevLogIndex, last, bytes, state.round);
    if (peer.flow === 'replicate') peer.nextIndex = last + 1;
  } else peer.window.lastEmptyPosition = prevLogIndex;
  send(server, peer.id, {
    type: 'appendEntries',
    term: state.currentTerm,
    prevLogIndex,
    prevLogTerm,
    entries,
    leaderCommit: state.commitIndex,
    round,
  });
}

/** Handles a follower's reply, which has either its match index or a hint for the next probe (section 5.3). */
export function handleAppendEntriesReply(server: Server, peer: PeerState, message: AppendEntriesReply): void {
  if (message.round > peer.round) {
    peer.round = message.round;
    if (message.success) peer.appliedIndex = message.appliedIndex;
    server.turn.readsChanged = true;
  }
  if (message.success) handleAccepted(server, peer, message);
  else handleRejected(server, peer, message);
  if (peer.flow === 'replicate' && detectDrop(peer.window)) startProbing(peer);
}

function handleAccepted(server: Server, peer: PeerState, message: AppendAccepted): void {
  const { matchIndex } = message;
  if (matchIndex > server.state.log.lastIndex) return; // no follower can have more of this leader's log than the leader
  recordAcknowledged(server, peer.window, matchIndex);
  if (matchIndex > peer.matchIndex) {
    peer.matchIndex = matchIndex;
    server.turn.matchChanged = true;
    freeInflight(peer, matchIndex);
  }
  if (peer.flow === 'snapshot' && matchIndex + 1 >= server.state.log.firstIndex) startProbing(peer);
  if (peer.inflight.length > 0) {
    // This may be the reply to a heartbeat that overtook the probe. Keep waiting for the probe's own reply, which shows
    // how many of the later appends the follower has buffered.
    repeatLostProbe(server, peer);
  } else if (peer.flow === 'probe' && matchIndex >= peer.nextIndex - 1) {
    peer.flow = 'replicate';
    clearInflight(peer); // Forget any unanswered probe, whose in-flight slot would leak. Its entries are resent.
    peer.nextIndex = matchIndex + 1;
  }
  if (peer.nextIndex <= matchIndex) peer.nextIndex = matchIndex + 1;
}

function handleRejected(server: Server, peer: PeerState, message: AppendRejected): void {
  const { prevLogIndex, conflictTerm, conflictIndex, round } = message;
  // Lower `matchIndex` if a rejected heartbeat shows fewer entries than the follower acknowledged, as after a lost
  // journal. If the reply was merely delayed, the only cost is one extra probe.
  if (round > 0) peer.matchIndex = Math.min(peer.matchIndex, conflictIndex - 1);
  // Round 0 marks an append that is not a heartbeat. It may have been rejected because it arrived out of order.
  if (round === 0) markEarly(peer.window, prevLogIndex);
  // Ignore stale rejections: only the reply to an outstanding append may move nextIndex.
  const isOutstanding = peer.flow === 'probe' ? prevLogIndex === peer.nextIndex - 1 : prevLogIndex > peer.matchIndex;
  if (peer.flow === 'snapshot' || !isOutstanding) return;
  const lastOfConflictTerm = lastIndexOfTerm(server.state.log, conflictTerm);
  const hint = lastOfConflictTerm === undefined ? conflictIndex : lastOfConflictTerm + 1;
  const nextIndex = Math.max(peer.matchIndex + 1, Math.min(hint, prevLogIndex));
  // The follower rejected an entry that it had acknowledged, so `nextIndex` cannot move back. An immediate retry would
  // loop, so wait for the next heartbeat.
  if (nextIndex > prevLogIndex) return;
  if (peer.flow === 'replicate' && !detectLossAtGap(server, peer.window)) return;
  startProbing(peer);
  peer.nextIndex = nextIndex;
}

const matchIndexOf = (peer: PeerState): number => peer.matchIndex;

/**
 * Leaders: if a majority has stored an index N > commitIndex, and log[N].term == currentTerm, set commitIndex = N
 * (figure 2, sections 5.3 and 5.4). Entries of older terms are committed only along with a later entry, never by
 * counting replicas: figure 8 shows why.
 */
export function advanceCommit(server: Server): void {
  const { state } = server;
  const quorumIndex = reachedByQuorum(server, state.storedIndex, matchIndexOf);
  if (quorumIndex <= state.commitIndex || termAt(state.log, quorumIndex) !== state.currentTerm) return;
  state.commitIndex = quorumIndex;
  settleBacklog(state);
}
