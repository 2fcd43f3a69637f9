/**
 * The leader's record of each follower's replication progress. The leader first probes a follower, one append at a
 * time, to find where their logs match. Then it pipelines appends, up to the in-flight limits.
 */
import type { NodeId } from '../../core/node-id.ts';
import { newWindow } from '../../host/consensus/send-window.ts';
import { memberIdsIn, reachedIn } from './configuration.ts';
import type { Server } from './context.ts';
import type { ResolvedLeaderLogOptions } from './options.ts';
import { configurationBefore, currentConfiguration, type PeerState } from './state.ts';

/**
 * The initial replication state for a follower. A new leader assumes that the follower's log matches its own, until the
 * follower rejects an append (Raft paper, section 5.3). {@link PeerState} describes the fields.
 */
function newPeer({ now }: Server, id: NodeId, nextIndex: number): PeerState {
  return {
    id,
    nextIndex,
    matchIndex: 0,
    flow: 'probe',
    inflight: [],
    inflightBytes: [],
    maxBytes: Infinity,
    skipped: 0,
    lacks: 0,
    toldCommit: 0,
    readingLog: false,
    round: 0,
    heardAt: now,
    snapshot: null,
    window: newWindow(),
  };
}

/**
 * Updates the leader's `peers` to hold one record for each other member. A removed member keeps its record until the
 * removal is committed, so that it is sent the new configuration. New peers are probed at `nextIndex`, and their
 * replies show which entries they lack.
 */
export function syncPeers(server: Server, nextIndex: number): void {
  const { state, options } = server;
  const ids = new Set([...memberIdsIn(currentConfiguration(state)), ...memberIdsIn(configurationBefore(state))]);
  ids.delete(options.id);
  state.peers = [...ids].sort().map((id) => peerOf(server, id) ?? newPeer(server, id, nextIndex));
}

/** The leader's replication state for a member; `undefined` if this server does not replicate to that member. */
export function peerOf({ state }: Server, id: NodeId): PeerState | undefined {
  return state.peers.find((peer) => peer.id === id);
}

/** Whether a follower was heard from within an election timeout. */
export function isRecentlyActive({ options, now }: Server, { heardAt }: PeerState): boolean {
  return now - heardAt < options.electionTimeoutMs;
}

/** Returns to probing for the last matching entry. A peer that is already being probed gets the same probe again. */
export function startProbing(peer: PeerState): void {
  if (peer.flow !== 'probe') peer.nextIndex = peer.matchIndex + 1;
  peer.flow = 'probe';
  clearInflight(peer);
  peer.snapshot = null;
}

/**
 * Whether another append may be sent to a follower. One append may be in flight while probing, otherwise as many as the
 * limits allow.
 */
export function canSendAppend(peer: PeerState, options: ResolvedLeaderLogOptions): boolean {
  const { inflight, inflightBytes } = peer;
  if (inflight.length === 0) return true;
  if (peer.flow === 'probe' || inflight.length >= options.maxInflightAppends) return false;
  let bytes = 0;
  for (let i = 0; i < inflightBytes.length; i++) bytes += inflightBytes[i]!;
  return bytes < options.maxInflightBytes;
}

/** Removes the appends up to `matchIndex` from the appends in flight. */
export function freeInflight(peer: PeerState, matchIndex: number): void {
  while (peer.inflight.length > 0 && peer.inflight[0]! <= matchIndex) {
    peer.inflight.shift();
    peer.inflightBytes.shift();
  }
}

/** Treats all appends in flight as lost. */
export function clearInflight(peer: PeerState): void {
  peer.inflight.length = 0;
  peer.inflightBytes.length = 0;
}

/**
 * The highest value that a quorum has reached. `peerValue` returns a peer's value. `ownValue` counts only if this
 * server is a voter.
 */
export function reachedByQuorum(server: Server, ownValue: number, peerValue: (peer: PeerState) => number): number {
  const valueOf = (id: NodeId): number => {
    if (id === server.options.id) return ownValue;
    const peer = peerOf(server, id);
    // A member without a peer counts as 0. That happens if the protocol stores its quorum outside the log, and the
    // quorum still lists a removed member.
    return peer === undefined ? 0 : peerValue(peer);
  };
  return server.protocol.reached?.(server, valueOf) ?? reachedIn(currentConfiguration(server.state), valueOf);
}
