import type { NodeId } from '../../core/node-id.ts';
import { output, send, type Server } from './context.ts';
import { isRecentlyActive, peerOf } from './progress.ts';
import { refuse } from './roles.ts';
import { currentConfiguration, type PendingTransfer } from './state.ts';

/*
 * Leadership transfer (Raft thesis, section 3.10): the leader stops accepting proposals, brings its successor's log up
 * to date, and tells the successor to start an election at once. If the successor has not taken over within an election
 * timeout, the old leader resumes.
 */

/** Starts a leadership transfer. */
export function startTransfer(server: Server, id: number, to: NodeId | null): void {
  const { state, options } = server;
  if (state.role !== 'leader') return refuse(server, id);
  if (state.transfer !== null) return refuse(server, id, 'transferring');
  if (to === options.id) return output(server, { type: 'transferred', id, leader: to });
  const next = to ?? bestSuccessor(server);
  if (next === undefined || !canTakeOver(server, next)) return refuse(server, id, 'noSuccessor');
  state.transfer = { id, to: next };
  state.timers.transfer = server.now + options.electionTimeoutMs;
}

/** The responsive voter with the highest `matchIndex`. In a tie, the voter that was heard from most recently. */
export function bestSuccessor(server: Server): NodeId | undefined {
  const candidates = server.state.peers.filter(
    (peer) => canTakeOver(server, peer.id) && isRecentlyActive(server, peer),
  );
  return candidates.sort((a, b) => b.matchIndex - a.matchIndex || b.heardAt - a.heardAt)[0]?.id;
}

function canTakeOver(server: Server, id: NodeId): boolean {
  const { state, options, protocol } = server;
  if (protocol.mayLead?.(server, id) === false) return false;
  return id !== options.id && currentConfiguration(state).voters.some((voter) => voter.id === id);
}

/**
 * Sends TimeoutNow once the successor's log is complete. Repeats it after each batch of inputs, since messages can be
 * lost.
 */
export function advanceTransfer(server: Server, { to }: PendingTransfer): void {
  const { state } = server;
  const peer = peerOf(server, to);
  if (peer === undefined || peer.matchIndex < state.log.lastIndex || !canTakeOver(server, peer.id)) return;
  state.leaseRevoked = true; // the successor may now be elected at any time, even long after the transfer timed out
  send(server, peer.id, { type: 'timeoutNow', term: state.currentTerm });
}

/** Former leaders: reports the outcome of the transfer to the host, once a new leader is known. */
export function settleTransfer(server: Server, { id, to }: PendingTransfer): void {
  const { state } = server;
  if (state.leader === null) return;
  endTransfer(server);
  if (state.leader === to) output(server, { type: 'transferred', id, leader: to });
  else refuse(server, id);
}

/**
 * Fails a transfer that has timed out. The successor may still have been elected without this server learning of it, if
 * this server is partitioned or was removed.
 */
export function transferTimeout(server: Server): void {
  const { transfer } = server.state;
  endTransfer(server);
  refuse(server, transfer!.id, 'timeout');
}

function endTransfer({ state }: Server): void {
  state.transfer = null;
  state.timers.transfer = Infinity;
}
