import type { NodeId } from '../../core/node-id.ts';
import { entriesThatFit } from '../../host/consensus/entry-size.ts';
import { isQuorum } from '../../quorum/decide.ts';
import { isRecentlyActive, output, type Node } from './context.ts';
import { entryBytes, type LogEntry, type Vote } from './entry.ts';
import { becomeFollower } from './roles.ts';
import type { PeerState } from './state.ts';

/*
 * Members may have different message size limits, and the log may hold an entry that exceeds a member's current limit.
 * That member gets a checkpoint that covers the entry instead. No checkpoint can cover an entry that is not chosen yet.
 * If the members that cannot receive such an entry form a phase 1 quorum, the leader steps down, so that they can elect
 * another leader and make progress.
 */

/** The longest prefix of `entries` that fits into one message to a member. */
export function entriesThatFitPeer(node: Node, to: NodeId, entries: readonly LogEntry[]): readonly LogEntry[] {
  return entriesThatFit(entries, node.state.limits?.[to] ?? Infinity, entryBytes, node.state.batchLimits?.[to]);
}

/** An upper bound on the MessagePack size of a vote, not counting its data and the proposers' ids. */
const VOTE_OVERHEAD_BYTES = 120;

/**
 * The size limits reserve 4 KiB of each message for its envelope. A message with votes may borrow this many bytes from
 * that reserve.
 */
const SPARE_ENVELOPE_BYTES = 1024;

/** How many of `votes` fit into one message to a member. A vote is larger than its entry in an `accept` message. */
export function countVotesThatFit(node: Node, to: NodeId, votes: readonly Vote[]): number {
  const { limits, batchLimits } = node.state;
  const maxBytes = Math.min(node.options.maxAcceptBytes, batchLimits?.[to] ?? limits?.[to] ?? Infinity);
  const entries = entriesThatFit(votes, Infinity, voteBytes, maxBytes + SPARE_ENVELOPE_BYTES).map(({ entry }) => entry);
  return entriesThatFitPeer(node, to, entries).length;
}

/**
 * An upper bound on a vote's encoded size. Membership data is estimated from its JSON, at the UTF-8 maximum of three
 * bytes per character.
 */
function voteBytes({ ballot, entry }: Vote): number {
  const dataBytes = entry.type === 'command' ? entry.data.length : 3 * JSON.stringify(entry.data).length;
  return VOTE_OVERHEAD_BYTES + ballot.proposer.length + entry.ballot.proposer.length + dataBytes;
}

/** Whether a member waits for a checkpoint, because its next entry exceeds its message size limit. */
export function awaitsCheckpoint({ tooLarge, nextIndex }: PeerState): boolean {
  return tooLarge === nextIndex;
}

/**
 * On leaders: handles members whose next entry is too large to send. Requests a snapshot that covers the entry. Steps
 * down if a phase 1 quorum cannot receive an entry that is not chosen yet.
 */
export function handleOversizedEntries(node: Node): void {
  const { state } = node;
  const waiting = state.peers.filter((peer) => awaitsCheckpoint(peer) && state.log.snapshotIndex < peer.nextIndex);
  if (waiting.length === 0) return;
  if (!state.snapshotAsked && waiting.some(({ nextIndex }) => nextIndex <= state.lastApplied)) {
    state.snapshotAsked = true;
    output(node, { type: 'snapshotNeeded' });
  }
  const lacking = waiting.filter((peer) => peer.nextIndex > state.chosenIndex && isRecentlyActive(node, peer));
  if (!isQuorum(node.quorums!.phase1, new Set(lacking.map(({ id }) => id)))) return;
  becomeFollower(node, null);
  state.timers.election += 2 * node.options.electionTimeoutMs; // let those members campaign first
}
