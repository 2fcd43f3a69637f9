import type { NodeId } from '../../base/core/node-id.js';
import { output, send, type Raft } from './context.js';
import { isHeard, peerOf } from './progress.js';
import { refuse } from './roles.js';
import { currentConfiguration, type PendingTransfer } from './state.js';

/*
 * Leadership transfer (thesis, section 3.10): the leader takes no more proposals, brings its successor's log up to its
 * own, and tells it to campaign at once. If that does not lead within an election timeout, the old leader goes on.
 */

/** Begins to hand leadership over. */
export function transfer(raft: Raft, id: number, to: NodeId | null): void {
  const { state, options } = raft;
  if (state.role !== 'leader') return refuse(raft, id);
  if (state.transfer !== null) return refuse(raft, id, 'transferring');
  if (to === options.id) return output(raft, { type: 'transferred', id, leader: to });
  const next = to ?? successor(raft);
  if (next === undefined || !isSuccessor(raft, next)) return refuse(raft, id, 'noSuccessor');
  state.transfer = { id, to: next };
  state.timers.transfer = raft.now + options.electionTimeoutMs;
}

/** The voter that is best prepared to lead: of those with the longest log here the one that was heard from last. */
export function successor(raft: Raft): NodeId | undefined {
  const able = raft.state.peers.filter((peer) => isSuccessor(raft, peer.id) && isHeard(raft, peer));
  return able.sort((a, b) => b.matchIndex - a.matchIndex || b.heardAt - a.heardAt)[0]?.id;
}

function isSuccessor({ state, options }: Raft, id: NodeId): boolean {
  return id !== options.id && currentConfiguration(state).voters.some((voter) => voter.id === id);
}

/** Once the successor's log is complete, it is told to campaign; each turn again, since messages get lost. */
export function advanceTransfer(raft: Raft, { to }: PendingTransfer): void {
  const { state } = raft;
  const peer = peerOf(raft, to);
  if (peer === undefined || peer.matchIndex < state.log.lastIndex || !isSuccessor(raft, peer.id)) return;
  state.leaseRevoked = true; // it may be elected at any time from here on, also long after this server gave it up
  send(raft, peer.id, { type: 'timeoutNow', term: state.currentTerm });
}

/** Servers that do not lead: tells whoever asked for the transfer how it went, once somebody leads. */
export function settleTransfer(raft: Raft, { id, to }: PendingTransfer): void {
  const { state } = raft;
  if (state.leader === null) return;
  endTransfer(raft);
  if (state.leader === to) output(raft, { type: 'transferred', id, leader: to });
  else refuse(raft, id);
}

/** Nothing was heard of the successor in time. It may lead all the same, if this server is cut off or was removed. */
export function transferTimeout(raft: Raft): void {
  const { transfer } = raft.state;
  endTransfer(raft);
  refuse(raft, transfer!.id, 'timeout');
}

function endTransfer({ state }: Raft): void {
  state.transfer = null;
  state.timers.transfer = Infinity;
}
