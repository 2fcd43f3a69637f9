import type { NodeId } from '../../base/core/node-id.js';
import { carriedRecords } from './admission.js';
import { output, send, type Raft } from './context.js';
import { durableAfter } from './durability.js';
import type { InstallSnapshot } from './messages.js';
import { heardFromLeader } from './roles.js';
import { containsEntry, replaySnapshot, type InstallState } from './state.js';

/** InstallSnapshot RPC, receiver (figure 13). Pieces come in order, one at a time; the host stores them. */
export function handleInstallSnapshot(raft: Raft, from: NodeId, message: InstallSnapshot): void {
  heardFromLeader(raft, from);
  const { state } = raft;
  if (state.install?.finishing === true) return;
  if (coveredByLog(raft, message)) {
    abandonInstall(raft);
    return answerSnapshot(raft, from, message.lastIncludedIndex, 0, true);
  }
  const install = currentInstall(raft, from, message);
  if (install.busy) return;
  if (message.offset !== install.offset) return answerSnapshot(raft, from, install.index, install.offset, false);
  install.busy = true;
  install.finishing = message.done;
  raft.turn.piece = message;
}

/** The log holds what the snapshot covers, so only the commit index is news, and what follows is kept. */
function coveredByLog(raft: Raft, message: InstallSnapshot): boolean {
  const { state } = raft;
  const { lastIncludedIndex, lastIncludedTerm } = message;
  const covered = containsEntry(state, lastIncludedIndex, lastIncludedTerm);
  if (covered) state.commitIndex = Math.max(state.commitIndex, lastIncludedIndex);
  return covered;
}

function currentInstall(raft: Raft, from: NodeId, message: InstallSnapshot): InstallState {
  const { state } = raft;
  const { lastIncludedIndex: index, lastIncludedTerm: term, configuration } = message;
  if (state.install !== null && state.install.from === from && state.install.index === index) return state.install;
  abandonInstall(raft);
  state.install = { from, index, term, configuration, offset: 0, busy: false, finishing: false };
  return state.install;
}

/**
 * Hands the piece of a turn to the host, last of all: the checkpoint replaces every record that is no entry and was written
 * before, also those of this turn, so that it must carry what they say.
 */
export function handOverPiece(raft: Raft, { offset, data, done }: InstallSnapshot): void {
  raft.turn.piece = null;
  const { install } = raft.state;
  if (install === null) return;
  const { index, term, configuration } = install;
  const carry = carriedRecords(raft);
  output(raft, { type: 'receiveSnapshot', index, term, configuration, offset, data, done, carry });
}

/** The host took a piece in. */
export function snapshotReceived(raft: Raft, index: number, offset: number): void {
  const { install } = raft.state;
  if (install?.index !== index) return;
  install.offset = offset;
  install.busy = false;
  answerLeader(raft, install, false);
}

/** The snapshot is durable and the state machine restored: it takes the place of the whole log (rules 7 and 8). */
export function installed(raft: Raft, index: number): void {
  const { state } = raft;
  const { install } = state;
  if (install?.index !== index) return;
  state.install = null;
  state.unstored = [];
  state.snapshotTaken = 0;
  replaySnapshot(state, install);
  answerLeader(raft, install, true);
}

/** Taking it in failed; the next piece from the leader begins it anew. */
export function installFailed(raft: Raft, index: number): void {
  if (raft.state.install?.index !== index) return;
  raft.state.install = null;
  raft.turn.piece = null;
}

/** Entries or another snapshot overtook the one that is being received, if there is one. */
export function abandonInstall(raft: Raft): void {
  if (raft.state.install === null) return;
  output(raft, { type: 'abandonSnapshot', index: raft.state.install.index });
  raft.state.install = null;
  raft.turn.piece = null;
}

/** Answers whoever sent the snapshot, if it still leads. */
function answerLeader(raft: Raft, { from, index, offset }: InstallState, complete: boolean): void {
  if (raft.state.leader === from) answerSnapshot(raft, from, index, offset, complete);
}

/** Tells how much of a snapshot is here: all of it, and durable, when `installed`. */
export function answerSnapshot(
  raft: Raft,
  to: NodeId,
  lastIncludedIndex: number,
  offset: number,
  installed: boolean,
): void {
  const { state } = raft;
  const after = installed ? durableAfter(state, lastIncludedIndex) : 0;
  const term = state.currentTerm;
  send(raft, to, { type: 'installSnapshotReply', term, lastIncludedIndex, offset, installed }, after);
}
