/**
 * The leader's side of a snapshot transfer. With `flowControl` the transfer has a send window, and several chunks may
 * be in flight. Otherwise the machine sends one chunk at a time, and resends it if no reply arrives within the adaptive
 * timeout `patienceMs`.
 */
import {
  detectLoss,
  hasBulkCapacity,
  newWindow,
  recordAcknowledged,
  recordSent,
  type SendWindow,
} from '../send-window.ts';
import type { LeaderLogCommand } from './commands.ts';
import { output, send, type Server } from './context.ts';
import { configurationBytes } from './entry.ts';
import type { InstallSnapshotReply } from './messages.ts';
import { clearInflight, startProbing } from './progress.ts';
import { configurationAt, type PeerState, type LeaderLogState } from './state.ts';

/** Leaders: starts sending the snapshot to a follower that needs compacted entries (Raft paper, section 7). */
export function beginSnapshot(server: Server, peer: PeerState): void {
  const { snapshotIndex: index, snapshotTerm: term } = server.state.log;
  peer.flow = 'snapshot';
  clearInflight(peer);
  peer.snapshot = {
    index,
    term,
    configuration: configurationAt(server.state, index),
    offset: 0,
    step: 'idle',
    sentAt: server.now,
    patienceMs: server.options.electionTimeoutMs,
    ...(server.options.flowControl && { window: newWindow() }),
  };
  readChunk(server, peer);
}

/** On each heartbeat: retries a chunk that could not be read or sent, or has timed out. */
export function continueSnapshot(server: Server, peer: PeerState): void {
  const snapshot = peer.snapshot!;
  if (snapshot.step === 'reading') return;
  if (snapshot.step === 'sent') {
    const isLate = server.now - snapshot.sentAt >= snapshot.patienceMs;
    if (!(snapshot.window ? detectLoss(server, snapshot.window, peer.round) : isLate)) return;
    snapshot.patienceMs *= 2; // back off: on a slow link, each resent chunk delays the next chunk
  }
  readChunk(server, peer);
}

/**
 * Resets the backoff of the snapshot chunk timeout if the follower missed more than an election timeout's worth of
 * heartbeats. The earlier timeouts then came from an outage, not from a slow link.
 */
export function handleMissedHeartbeats({ options }: Server, { snapshot }: PeerState, count: number): void {
  if (snapshot !== null && count * options.heartbeatIntervalMs > options.electionTimeoutMs)
    snapshot.patienceMs = options.electionTimeoutMs;
}

/** Whether a snapshot is being sent to a follower that was heard from after `since`. */
export function isSendingSnapshot({ peers }: LeaderLogState, since: number): boolean {
  return peers.some(({ snapshot, heardAt }) => snapshot !== null && heardAt > since);
}

/** Marks a chunk that the host could not deliver, so that the next heartbeat resends it. */
export function handleSnapshotFailed(peer: PeerState | undefined): void {
  if (peer?.snapshot?.step === 'sent') peer.snapshot.step = 'idle';
}

/** Reads the next unsent chunk, if the send window has capacity for it. */
function readAhead(server: Server, peer: PeerState): void {
  const { step, window, next = Infinity, size = Infinity } = peer.snapshot!;
  if (step === 'sent' && next < size && window && hasBulkCapacity(server, window)) readChunk(server, peer, next);
}

function readChunk(server: Server, peer: PeerState, offset = peer.snapshot!.offset): void {
  const snapshot = peer.snapshot!;
  const { index, configuration } = snapshot;
  snapshot.step = 'reading';
  if (snapshot.next !== undefined) snapshot.next = offset;
  const limit = Math.min(server.options.snapshotChunkBytes, Math.max(peer.batchBytes ?? peer.maxBytes ?? Infinity, 1));
  // Leave space for the configuration, which is sent in the same message as the chunk.
  const maxBytes = Math.max(Math.ceil(limit / 2), limit - configurationBytes(configuration));
  output(server, { type: 'readSnapshot', to: peer.id, index, offset, maxBytes });
}

/** Sends the follower a chunk that was read from the journal. Starts over if there is a newer checkpoint. */
export function handleSnapshotRead(
  server: Server,
  peer: PeerState,
  command: LeaderLogCommand & { type: 'snapshotRead' },
): void {
  const { state } = server;
  const { snapshot } = peer;
  if (snapshot?.step !== 'reading' || snapshot.index !== command.index) return;
  const { index, term, configuration, next: offset = snapshot.offset } = snapshot;
  if (offset !== command.offset) return;
  // A follower that is restoring has every byte. It only gets the empty last chunk, which outlasts the checkpoint.
  const { data, done } = offset === snapshot.size ? { data: new Uint8Array(), done: true } : command;
  if (data === null) {
    if (state.log.snapshotIndex > index) beginSnapshot(server, peer);
    else snapshot.step = 'idle';
    return;
  }
  snapshot.step = 'sent';
  snapshot.sentAt = server.now;
  const end = offset + data.length;
  if (done) snapshot.size = end;
  if (snapshot.next !== undefined) snapshot.next = end;
  if (snapshot.window) recordSent(server, snapshot.window, offset, end, end - offset, state.round);
  send(server, peer.id, {
    type: 'installSnapshot',
    term: state.currentTerm,
    lastIncludedIndex: index,
    lastIncludedTerm: term,
    configuration,
    offset,
    data,
    done,
  });
  readAhead(server, peer);
}

/** Continues the snapshot at the follower's offset, or resumes log replication once the snapshot is installed. */
export function handleInstallSnapshotReply(server: Server, peer: PeerState, message: InstallSnapshotReply): void {
  const { snapshot } = peer;
  if (snapshot === null || snapshot.index !== message.lastIncludedIndex) return;
  if (message.installed) {
    peer.matchIndex = Math.max(peer.matchIndex, snapshot.index);
    server.turn.matchChanged = true;
    startProbing(peer);
  } else if (snapshot.window) {
    slideWindow(server, peer, snapshot.window, message);
  } else if (snapshot.step === 'sent' && snapshot.offset !== message.offset) {
    // A reply with an unchanged offset answers a duplicate chunk, and is ignored. A quick reply halves the chunk
    // timeout, because it shows that an earlier timeout came from a lost chunk, not from a slow link.
    const isQuick = server.now - snapshot.sentAt < snapshot.patienceMs / 2;
    if (isQuick) snapshot.patienceMs = Math.max(server.options.electionTimeoutMs, snapshot.patienceMs / 2);
    snapshot.offset = message.offset;
    readChunk(server, peer);
  }
}

function slideWindow(server: Server, peer: PeerState, window: SendWindow, reply: InstallSnapshotReply): void {
  const snapshot = peer.snapshot!;
  const { offset } = reply;
  // A lower offset usually comes from a reordered, stale reply. But in the reply to a retransmission, it means that the
  // follower has restarted the transfer.
  const startsOver = offset < snapshot.offset && window.isRecovering;
  if (offset <= snapshot.offset && !startsOver) return;
  snapshot.offset = offset;
  recordAcknowledged(server, window, offset);
  if (offset < (snapshot.next ?? 0) && !startsOver) return readAhead(server, peer);
  // `next` becomes `undefined` if the follower does not support pipelining, which disables reading ahead.
  snapshot.next = reply.pipelined && offset;
  readChunk(server, peer);
}
