/** The leader's side of a snapshot transfer. It has a send window, so several chunks may be in flight. */
import {
  detectLoss,
  hasBulkCapacity,
  newWindow,
  recordAcknowledged,
  recordSent,
} from '../../host/consensus/send-window.ts';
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
    window: newWindow(),
  };
  readChunk(server, peer);
}

/** On each heartbeat: retries a chunk that could not be read or sent, or has timed out. */
export function continueSnapshot(server: Server, peer: PeerState): void {
  const snapshot = peer.snapshot!;
  if (snapshot.step === 'reading') return;
  if (snapshot.step === 'idle' || detectLoss(server, snapshot.window, peer.round)) readChunk(server, peer);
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
  if (step === 'sent' && next < size && hasBulkCapacity(server, window)) readChunk(server, peer, next);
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
  const end = offset + data.length;
  if (done) snapshot.size = end;
  if (snapshot.next !== undefined) snapshot.next = end;
  recordSent(server, snapshot.window, offset, end, end - offset, state.round);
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
  } else slideWindow(server, peer, message);
}

function slideWindow(server: Server, peer: PeerState, reply: InstallSnapshotReply): void {
  const snapshot = peer.snapshot!;
  const { window } = snapshot;
  const { offset } = reply;
  // A lower offset usually comes from a reordered, stale reply. But in the reply to a retransmission, it means that the
  // follower has restarted the transfer.
  const startsOver = offset < snapshot.offset && window.isRecovering;
  if (offset <= snapshot.offset && !startsOver) return;
  snapshot.offset = offset;
  recordAcknowledged(server, window, offset);
  if (offset < (snapshot.next ?? 0) && !startsOver) return readAhead(server, peer);
  // Previous release: a bare machine without flow control drops early chunks, so nothing is read ahead for it.
  snapshot.next = reply.pipelined && offset;
  readChunk(server, peer);
}
