import type { NodeId } from '../../../base/core/node-id.js';
import { firstToKeep } from '../../consensus/retention.js';
import type { Membership } from '../../log/membership.js';
import { compareBallots } from '../ballot.js';
import { carriedRecords } from './admission.js';
import type { Kept } from './commands.js';
import { isHeard, output, useMembership, type Fetch, type Node } from './context.js';
import type { Truncated } from './messages.js';
import { becomeFollower } from './roles.js';
import { extendAccepted, membershipAt, startFrom, storedIndex } from './state.js';
import { compact, firstNumberFrom } from './vote-log.js';

/** The host took a snapshot of the state machine. */
export function snapshotTaken({ state }: Node, index: number): void {
  if (index > state.log.snapshotIndex && index <= state.lastApplied) state.snapshotTaken = index;
}

/**
 * Says what is to be stored with the snapshot that was taken, and what may go from the journal. It waits until everything that it
 * covers is durable here too: a crash would else leave a log with a gap behind its checkpoint.
 */
export function storeSnapshot(node: Node): void {
  const { state } = node;
  const { snapshotTaken: index } = state;
  if (index > storedIndex(state) || state.installing) return;
  state.snapshotTaken = 0;
  const firstIndex = firstNeeded(node, index);
  const kept = keptFrom(node, firstIndex);
  const header = { index, firstIndex, voteCount: kept.keepFrom - 1, membership: membershipAt(state, index) };
  output(node, { type: 'checkpoint', header, ...kept });
}

function firstNeeded(node: Node, index: number): number {
  const { log, peers } = node.state;
  const heard = peers.filter((peer) => isHeard(node, peer));
  const needed = heard.map(({ acceptedIndex: last }) => (last + 1 < log.firstIndex ? log.snapshotIndex : last) + 1);
  return firstToKeep(index, node.options, log.firstIndex, needed);
}

function keptFrom(node: Node, firstIndex: number): Kept {
  return { keepFrom: firstNumberFrom(node.state.log, firstIndex), carry: carriedRecords(node) };
}

/** The snapshot at `index` is durable, and the journal keeps the votes from `firstIndex` on. */
export function compacted({ state }: Node, index: number, firstIndex: number): void {
  state.snapshotAsked = false;
  if (index < state.log.snapshotIndex) return;
  // What an earlier checkpoint has not kept is gone, also when this one, asked for meanwhile, would have kept it.
  compact(state.log, index, Math.max(firstIndex, state.log.firstIndex));
  const last = state.memberships.findLastIndex((membership) => membership.index <= index);
  state.memberships.splice(0, last);
}

/** What comes next here cannot be told any more by the leader, or to this candidate: their checkpoint has it. */
export function handleTruncated(node: Node, from: NodeId, { ballot, snapshotIndex: index }: Truncated): void {
  const { state } = node;
  if (compareBallots(ballot, state.ballot) !== 0 || state.installing || index <= state.chosenIndex) return;
  if (state.role !== 'follower') becomeFollower(node, null);
  state.installing = true;
  node.turn.fetch = { from, index };
}

/**
 * Has the host get another member's checkpoint, last of all in a turn: it replaces every record that is no vote and was
 * written before, also those of this turn, so that it must carry what they say.
 */
export function fetchCheckpoint(node: Node, { from, index }: Fetch): void {
  node.turn.fetch = null;
  output(node, { type: 'fetchCheckpoint', from, index, ...keptFrom(node, index + 1) });
}

/** The state machine has the state of another member's checkpoint. */
export function installed(node: Node, index: number, membership: Membership): void {
  const { state } = node;
  state.installing = false;
  state.snapshotTaken = 0;
  startFrom(state, index, index + 1, membership);
  extendAccepted(state);
  useMembership(node);
}
