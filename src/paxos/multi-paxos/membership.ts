import { tryOrUndefined } from '../../core/callback-results.ts';
import type { NodeId } from '../../core/node-id.ts';
import { idsOf } from '../../host/driver/members.ts';
import { isReachable, nextMembers, targetOf, type Membership } from '../../host/log/membership.ts';
import type { MembershipChange } from '../../host/log/replicated-log.ts';
import { isQuorum } from '../../quorum/decide.ts';
import { accept, isRecentlyActive, output, quorumsOf, refuse, type Node } from './context.ts';
import { prepare } from './election.ts';
import { entryBytes } from './entry.ts';
import type { ResolvedMultiPaxosOptions } from './options.ts';
import { isChangingMembers, reachedByQuorum } from './proposer.ts';
import { becomeFollower, isVoter } from './roles.ts';
import { currentMembership, type PendingChange } from './state.ts';

/*
 * The membership is a value in the log, and applies to all later indexes ("Paxos Made Simple", section 3). So any set
 * of members can replace any other, on two conditions. First, the leader proposes nothing after a change until the
 * change is chosen. Second, the leader then gets promises from a quorum of the new members, because they may have
 * accepted another leader's entries at those later indexes.
 */

/** Registers a membership change, which {@link advanceMembership} carries out in steps. One change at a time. */
export function changeMembers(node: Node, id: number, change: MembershipChange): void {
  const { state, options } = node;
  if (state.leader !== options.id) return refuse(node, id);
  if (state.change !== null) return refuse(node, id, 'changing');
  const current = currentMembership(state).data;
  const target = targetOf(current, change);
  if (!isAllowed(node, current, target)) return refuse(node, id, 'invalidChange');
  state.change = { id, ...target, request: change, begun: false };
}

function isAllowed(node: Node, current: Membership, target: Membership): boolean {
  if (!isReachable(idsOf(current.voters, current.learners), target)) return false;
  // `quorumsOf` throws if the `quorums` option has no intersecting quorums for these voters.
  return tryOrUndefined(() => quorumsOf(node.options, target) !== null) ?? false;
}

/**
 * Whether the nodes in `alive` can complete every step towards `target`. Each step needs a phase 2 quorum of the old
 * members to choose it, and quorums of both phases among the new members.
 */
export function canReach(
  options: ResolvedMultiPaxosOptions,
  current: Membership,
  target: Membership,
  alive: readonly NodeId[],
): boolean {
  const next = nextMembers(current, target, () => true);
  if (typeof next === 'string') return true;
  try {
    const [before, after] = [quorumsOf(options, current)!, quorumsOf(options, next)!];
    const needed = [before.phase2, after.phase1, after.phase2];
    return needed.every((system) => isQuorum(system, alive)) && canReach(options, next, target, alive);
  } catch {
    return true; // No valid quorums exist for these voters. Let `changeMembers` reject the change as invalid.
  }
}

/** Abandons a membership change. A step that was already proposed may still be chosen. */
export function cancelChange(node: Node, id: number): void {
  if (node.state.change?.id !== id) return;
  node.state.change = null;
  output(node, { type: 'lost', id });
}

/**
 * On leaders: proposes the next step of a membership change, once the previous step is chosen and known to a quorum,
 * and the new voters have caught up. After the last step, a leader that is no longer a voter steps down.
 */
export function advanceMembership(node: Node): void {
  const { state, options } = node;
  const { change } = state;
  const isSettled = change === null && isVoter(node, options.id);
  if (isSettled || isChangingMembers(node) || state.chosenIndex < state.startIndex || !isMembershipKnown(node)) return;
  const current = currentMembership(state);
  if (change?.request !== undefined && !change.begun) {
    // Recompute the target: entries that were still undecided at the time of the request may have changed the members.
    Object.assign(change, targetOf(current.data, change.request));
    if (!isAllowed(node, current.data, change)) {
      state.change = null;
      return refuse(node, change.id, 'invalidChange');
    }
  }
  const next = change === null ? 'reached' : nextMembers(current.data, change, (id) => hasCaughtUp(node, id));
  if (next === 'later') return;
  if (next !== 'reached') return proposeMembership(node, change!, next);
  state.change = null;
  if (change !== null) output(node, { type: 'membersChanged', id: change.id, index: current.index });
  if (!isVoter(node, options.id)) becomeFollower(node, null);
}

function proposeMembership(node: Node, change: PendingChange, data: Membership): void {
  const { state } = node;
  const entry = { type: 'membership', index: state.acceptedIndex + 1, ballot: state.ballot!, data } as const;
  change.begun = true;
  state.openBytes += entryBytes(entry);
  accept(node, [entry]);
}

/**
 * Whether a quorum of the current members knows that this membership is chosen. Every heartbeat of this ballot
 * announces that, and a member stores it durably before replying. Until then, the former members are still needed.
 */
function isMembershipKnown(node: Node): boolean {
  const { index } = currentMembership(node.state);
  return reachedByQuorum(node, node.state.round, (peer) => (peer.acceptedIndex >= index ? peer.round : 0)) > 0;
}

/** Whether a member is responsive, and has all entries that were chosen at the last heartbeat. */
function hasCaughtUp(node: Node, id: NodeId): boolean {
  const peer = node.state.peers.find((other) => other.id === id);
  return (
    peer !== undefined && peer.known && isRecentlyActive(node, peer) && peer.acceptedIndex >= node.state.chosenBefore
  );
}

/**
 * On leaders: repeats phase 1 once a membership change is chosen and announced, because later indexes need the promises
 * of the new members. `state.electedIn` is the index of the membership that elected this leader.
 */
export function reelectIfMembersChanged(node: Node): void {
  if (currentMembership(node.state).index !== node.state.electedIn) prepare(node);
}
