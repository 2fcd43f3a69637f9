import type { NodeId } from '../../../base/core/node-id.js';
import { isQuorum } from '../../../base/quorum/decide.js';
import { fittingOf } from '../../consensus/entry-size.js';
import { isHeard, output, type Node } from './context.js';
import { entryBytes, type LogEntry } from './entry.js';
import { becomeFollower } from './roles.js';
import type { PeerState } from './state.js';

/*
 * Members may take messages of different sizes, and a log may hold entries that are larger than some of them take now. Such a
 * member gets a checkpoint that covers the entry. While the entry is not chosen there is none; and if so many lack it that they
 * could have one of them lead, the leader gives way, so that it holds up nobody.
 */

/** Those of these entries that fit into a message to another member. */
export function fittingFor(node: Node, to: NodeId, entries: readonly LogEntry[]): readonly LogEntry[] {
  return fittingOf(entries, node.state.limits?.[to] ?? Infinity, entryBytes);
}

/** Whether a member waits for a checkpoint, since the next entry does not fit into a message to it. */
export function isWaiting({ tooLarge, nextIndex }: PeerState): boolean {
  return tooLarge === nextIndex;
}

/** Leaders: has a snapshot taken that covers what does not fit, or gives way. */
export function helpWaiting(node: Node): void {
  const { state } = node;
  const waiting = state.peers.filter((peer) => isWaiting(peer) && state.log.snapshotIndex < peer.nextIndex);
  if (waiting.length === 0) return;
  if (!state.snapshotAsked && waiting.some(({ nextIndex }) => nextIndex <= state.lastApplied)) {
    state.snapshotAsked = true;
    output(node, { type: 'snapshotNeeded' });
  }
  const lacking = waiting.filter((peer) => peer.nextIndex > state.chosenIndex && isHeard(node, peer));
  if (!isQuorum(node.quorums!.phase1, new Set(lacking.map(({ id }) => id)))) return;
  becomeFollower(node, null);
  state.timers.election += 2 * node.options.electionTimeoutMs; // they come first
}
