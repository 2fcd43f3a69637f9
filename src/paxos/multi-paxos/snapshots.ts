/**
 * Log compaction in Multi-Paxos. A node stores its own snapshot as a journal checkpoint, or installs another member's
 * checkpoint when it has fallen too far behind.
 */
import type { NodeId } from '../../core/node-id.ts';
import { firstToKeep } from '../../host/log/compaction.ts';
import type { Membership } from '../../host/log/membership.ts';
import { compareBallots } from '../ballot.ts';
import { checkpointRecords } from './admission.ts';
import type { Kept } from './commands.ts';
import { isRecentlyActive, output, useMembership, type CheckpointSource, type Node } from './context.ts';
import type { Truncated } from './messages.ts';
import { becomeFollower } from './roles.ts';
import { extendAccepted, membershipAt, resetToSnapshot, storedIndex } from './state.ts';
import { compact, lowestVoteNumberFrom } from './vote-log.ts';

/** Records that the host took a snapshot of the state machine. */
export function handleSnapshotTaken({ state }: Node, index: number): void {
  if (index > state.log.snapshotIndex && index <= state.lastApplied) state.snapshotTaken = index;
}

/**
 * Asks the host to store the snapshot as a checkpoint, and says which records the journal must keep. Waits until all
 * entries that the snapshot covers are durable here. Otherwise a crash could leave a gap in the retained log.
 */
export function storeSnapshot(node: Node): void {
  const { state } = node;
  const { snapshotTaken: index } = state;
  if (index > storedIndex(state) || state.installing) return;
  state.snapshotTaken = 0;
  const firstIndex = firstNeeded(node, index);
  const retained = recordsToKeep(node, firstIndex);
  const header = { index, firstIndex, voteCount: retained.keepFrom - 1, membership: membershipAt(state, index) };
  output(node, { type: 'checkpoint', header, ...retained });
}

function firstNeeded(node: Node, index: number): number {
  const { log, peers } = node.state;
  const activePeers = peers.filter((peer) => isRecentlyActive(node, peer));
  // This includes peers whose next entry is already compacted. Such a peer may be restoring an older snapshot, and will
  // then need all entries that remain.
  const needed = activePeers.map(({ acceptedIndex }) => acceptedIndex + 1);
  return firstToKeep(index, node.options, log.firstIndex, needed);
}

/**
 * The records that must survive a checkpoint: the votes from number `keepFrom` on, and the other durable state
 * (`carry`).
 */
function recordsToKeep(node: Node, firstIndex: number): Kept {
  return { keepFrom: lowestVoteNumberFrom(node.state.log, firstIndex), carry: checkpointRecords(node) };
}

/** The snapshot at `index` is durable, and the journal keeps the votes from `firstIndex` on. */
export function handleCompacted({ state }: Node, index: number, firstIndex: number): void {
  state.snapshotAsked = false;
  if (index < state.log.snapshotIndex) return;
  // Never move `firstIndex` back: an overlapping earlier checkpoint may already have deleted votes that this checkpoint
  // meant to keep.
  compact(state.log, index, Math.max(firstIndex, state.log.firstIndex));
  const last = state.memberships.findLastIndex((membership) => membership.index <= index);
  state.memberships.splice(0, last);
}

/** The sender cannot send the entries that this follower or candidate needs next, so fetch the sender's checkpoint. */
export function handleTruncated(node: Node, from: NodeId, { ballot, snapshotIndex: index }: Truncated): void {
  const { state } = node;
  if (compareBallots(ballot, state.ballot) !== 0 || state.installing || index <= state.chosenIndex) return;
  if (state.role !== 'follower') becomeFollower(node, null);
  state.installing = true;
  node.turn.fetch = { from, index };
}

/**
 * Asks the host to fetch another member's checkpoint. Must run last in a batch of inputs: storing the checkpoint
 * discards all earlier metadata records (ballots, identities), so the request must carry their latest values.
 */
export function fetchCheckpoint(node: Node, { from, index }: CheckpointSource): void {
  node.turn.fetch = null;
  output(node, { type: 'fetchCheckpoint', from, index, ...recordsToKeep(node, index + 1) });
}

/** Updates the state after the host has restored the state machine from another member's checkpoint. */
export function handleInstalled(node: Node, index: number, membership: Membership): void {
  const { state } = node;
  state.installing = false;
  state.snapshotTaken = 0;
  resetToSnapshot(state, index, index + 1, membership);
  extendAccepted(state);
  useMembership(node);
}
