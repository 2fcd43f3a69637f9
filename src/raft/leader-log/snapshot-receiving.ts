/**
 * The follower's side of a snapshot transfer. `state.install` tracks the transfer: it is `busy` while the host stores a
 * chunk, and `finishing` once the last chunk has arrived.
 */
import type { NodeId } from '../../core/node-id.ts';
import { checkpointRecords } from './admission.ts';
import { output, send, type Server } from './context.ts';
import { durableAfter } from './durability.ts';
import type { InstallSnapshot } from './messages.ts';
import { recordLeaderContact } from './roles.ts';
import { containsEntry, replaySnapshot, type InstallState } from './state.ts';

/**
 * InstallSnapshot RPC, receiver (Raft paper, figure 13). Chunks arrive in order, one at a time, and the host stores
 * them.
 */
export function handleInstallSnapshot(server: Server, from: NodeId, message: InstallSnapshot): void {
  recordLeaderContact(server, from);
  const { state } = server;
  if (state.install?.finishing === true) return;
  const { lastIncludedIndex: index, lastIncludedTerm: term, configuration } = message;
  if (containsEntry(state, index, term)) {
    // The log already has the snapshot's last entry, so it is kept.
    state.commitIndex = Math.max(state.commitIndex, index);
    abandonInstall(server);
    return sendSnapshotReply(server, from, index, 0, true);
  }
  if (state.install?.from !== from || state.install.index !== index) abandonInstall(server);
  const install = (state.install ??= { from, index, term, configuration, offset: 0, busy: false, finishing: false });
  if (install.busy) return;
  if (message.offset !== install.offset) return sendSnapshotReply(server, from, index, install.offset, false);
  install.busy = true;
  install.finishing = message.done;
  server.turn.snapshotChunk = message;
}

/**
 * Passes the received snapshot chunk to the host. Must run last in a batch of inputs: storing the snapshot discards all
 * earlier metadata records (term, vote, identities), so `carry`, the records that are rewritten with the snapshot, must
 * hold their latest values.
 */
export function emitSnapshotChunk(server: Server, { offset, data, done }: InstallSnapshot): void {
  server.turn.snapshotChunk = null;
  const { install, log } = server.state;
  if (install === null) return;
  const { index, term, configuration } = install;
  const carry = checkpointRecords(server);
  // The log lacks the snapshot's last entry, so any later entries in it are from a deposed leader.
  const firstIndex = Math.max(index, log.lastIndex) + 1;
  output(server, { type: 'receiveSnapshot', index, term, configuration, offset, data, done, firstIndex, carry });
}

/**
 * Acknowledges a chunk that the host has consumed. If the next chunk is buffered, the reply waits for that one, so that
 * the leader does not resend it.
 */
export function handleSnapshotReceived(server: Server, index: number, offset: number): void {
  const { install, earlyMessages } = server.state;
  if (install?.index !== index) return;
  install.offset = offset;
  install.busy = false;
  if (earlyMessages?.[0]?.position !== offset) replyToLeader(server, install, false);
}

/** Replaces the whole log, once the snapshot is durable and the state machine is restored (rules 7 and 8). */
export function handleInstalled(server: Server, index: number): void {
  const { state } = server;
  const { install } = state;
  if (install?.index !== index) return;
  state.install = null;
  state.unstored = [];
  state.snapshotTaken = 0;
  replaySnapshot(state, install);
  replyToLeader(server, install, true);
}

/** Forgets a snapshot that the host could not store. The leader's next chunk restarts the transfer. */
export function handleInstallFailed(server: Server, index: number): void {
  if (server.state.install?.index !== index) return;
  server.state.install = null;
  server.turn.snapshotChunk = null;
}

/** Abandons the incoming snapshot, if any, because entries or another snapshot have made it obsolete. */
export function abandonInstall(server: Server): void {
  if (server.state.install === null) return;
  output(server, { type: 'abandonSnapshot', index: server.state.install.index });
  server.state.install = null;
  server.turn.snapshotChunk = null;
}

/** Replies to the sender of the snapshot, if that server is still the leader. */
function replyToLeader(server: Server, { from, index, offset }: InstallState, complete: boolean): void {
  if (server.state.leader === from) sendSnapshotReply(server, from, index, offset, complete);
}

/** Replies with the number of bytes received. `installed` means that everything the snapshot covers is durable here. */
export function sendSnapshotReply(
  server: Server,
  to: NodeId,
  lastIncludedIndex: number,
  offset: number,
  installed: boolean,
): void {
  const { state } = server;
  const after = installed ? durableAfter(state, lastIncludedIndex) : 0;
  const term = state.currentTerm;
  const reply = { type: 'installSnapshotReply', term, lastIncludedIndex, offset, installed } as const;
  send(server, to, installed ? reply : { ...reply, pipelined: true }, after);
}
