import { reachedIn, voterIdsIn } from './configuration.ts';
import { output, send, type Server } from './context.ts';
import { clearInflight, isRecentlyActive, startProbing } from './progress.ts';
import { becomeFollower } from './roles.ts';
import { beginSnapshot } from './snapshot-sending.ts';
import { currentConfiguration, type PeerState } from './state.ts';

/*
 * Members may have different limits on message size, and the log may hold an entry that exceeds a member's current
 * limit. That member gets a snapshot that covers the entry. No such snapshot exists until the entry is committed. If
 * the members that cannot receive the entry form a quorum, the leader steps down, so that it does not block the
 * cluster.
 */

/**
 * Sets the maximum bytes of entries in one message to a peer. If the limit changed, the appends in flight are treated
 * as lost. If it rose, entries that were too large may now fit, so the leader forgets which ones it has skipped
 * (`peer.skipped`) or could not send (`peer.lacks`).
 */
export function limitMessages(peer: PeerState, maxBytes: number, batchBytes?: number): void {
  if (maxBytes === peer.maxBytes && batchBytes === peer.batchBytes) return;
  if (maxBytes > (peer.maxBytes ?? Infinity)) peer.skipped = peer.lacks = 0;
  peer.maxBytes = maxBytes;
  if (batchBytes === undefined) delete peer.batchBytes;
  else peer.batchBytes = batchBytes;
  clearInflight(peer);
}

/** Skips an entry that is too large to send, and probes after it: the follower may already have the entry. */
export function skipOversized(peer: PeerState, index: number): void {
  startProbing(peer);
  peer.skipped = index;
  peer.nextIndex = index + 1;
}

/** The follower lacks an entry that is too large to send. Sends a snapshot that covers the entry, once available. */
export function awaitSnapshot(server: Server, peer: PeerState): void {
  const { nextIndex: index } = peer;
  if (server.state.log.snapshotIndex >= index) return beginSnapshot(server, peer);
  server.turn.blockedBySize = true;
  if (peer.lacks !== index) output(server, { type: 'tooLarge', peer: peer.id, index });
  peer.lacks = index;
  if (server.state.snapshotAsked || server.state.lastApplied < index) return;
  server.state.snapshotAsked = true;
  output(server, { type: 'snapshotNeeded' });
}

/** The index of the entry that a follower lacks and that is too large to send; 0 for none. */
export function oversizedIndexOf({ lacks = 0, matchIndex }: PeerState): number {
  return matchIndex < lacks ? lacks : 0;
}

/**
 * Leaders: steps down if a quorum of followers lacks an entry that is too large to send. The entry is not committed,
 * and this leader can never commit it. One of those followers can be elected, and then overwrites the entry.
 */
export function stepDownIfBlocked(server: Server): void {
  const { state } = server;
  const configuration = currentConfiguration(state);
  const blocked = state.peers.filter((peer) => {
    return oversizedIndexOf(peer) > 0 && isRecentlyActive(server, peer) && voterIdsIn(configuration).includes(peer.id);
  });
  if (reachedIn(configuration, (id) => (blocked.some((peer) => peer.id === id) ? 1 : 0)) === 0) return;
  const [best] = blocked.sort((a, b) => b.matchIndex - a.matchIndex);
  send(server, best!.id, { type: 'timeoutNow', term: state.currentTerm });
  becomeFollower(server, state.currentTerm, null);
}
