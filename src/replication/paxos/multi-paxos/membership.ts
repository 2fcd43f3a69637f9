import type { NodeId } from '../../../base/core/node-id.js';
import { isQuorum } from '../../../base/quorum/decide.js';
import { idsOf } from '../../../io/driver/members.js';
import { isReachable, nextMembers, targetOf, type Membership } from '../../log/membership.js';
import type { MembershipChange } from '../../log/replicated-log.js';
import { accept, isHeard, output, quorumsOf, refuse, type Node } from './context.js';
import { prepare } from './election.js';
import { entryBytes } from './entry.js';
import type { ResolvedMultiPaxosOptions } from './options.js';
import { isChangingMembers, reachedByQuorum } from './proposer.js';
import { becomeFollower, isVoter } from './roles.js';
import { currentMembership, type PendingChange } from './state.js';

/*
 * Who the members are is a value in the log, and counts for all places behind it ("Paxos Made Simple", section 3). So any
 * set of members can follow any other, if nothing is proposed behind a change before it is chosen, and if then a quorum of
 * the new members has promised: some of them may have accepted something there from another leader.
 */

/** Takes a change in; {@link advanceMembership} does it step by step. One at a time. */
export function changeMembers(node: Node, id: number, change: MembershipChange): void {
  const { state, options } = node;
  if (state.leader !== options.id) return refuse(node, id);
  if (state.change !== null) return refuse(node, id, 'changing');
  const current = currentMembership(state).data;
  const target = targetOf(current, change);
  if (!isAllowed(node, current, target)) return refuse(node, id, 'invalidChange');
  state.change = { id, ...target, begun: false };
}

function isAllowed(node: Node, current: Membership, target: Membership): boolean {
  if (!isReachable(idsOf(current.voters, current.learners), target)) return false;
  try {
    return quorumsOf(node.options, target) !== null;
  } catch {
    return false; // the option says so: these voters have no quorums that meet
  }
}

/** Whether these nodes are enough for each step to a target: the members before it choose it, and those after it promise anew. */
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
    return true; // these voters have no quorums that meet, which `changeMembers` refuses
  }
}

/** Gives a change up. A step that was proposed may be chosen all the same. */
export function cancelChange(node: Node, id: number): void {
  if (node.state.change?.id !== id) return;
  node.state.change = null;
  output(node, { type: 'lost', id });
}

/**
 * Leaders: takes the next step of a change, once the one before is chosen and known, and the new voters have caught up. Who is
 * no voter any more leads no more then.
 */
export function advanceMembership(node: Node): void {
  const { state, options } = node;
  const { change } = state;
  const isSettled = change === null && isVoter(node, options.id);
  if (isSettled || isChangingMembers(node) || state.chosenIndex < state.startIndex || !isMembershipKnown(node)) return;
  const current = currentMembership(state);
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
 * Whether a quorum of the members knows that it is one. All heartbeats of this ballot say it, and who answers one has made it
 * durable. Before that, those who were members until now are needed.
 */
function isMembershipKnown(node: Node): boolean {
  const { index } = currentMembership(node.state);
  return reachedByQuorum(node, node.state.round, (peer) => (peer.acceptedIndex >= index ? peer.round : 0)) > 0;
}

/** Who has what was chosen a heartbeat ago has caught up. */
function hasCaughtUp(node: Node, id: NodeId): boolean {
  const peer = node.state.peers.find((other) => other.id === id);
  return peer !== undefined && peer.known && isHeard(node, peer) && peer.acceptedIndex >= node.state.chosenBefore;
}

/**
 * Leaders: a change of members is chosen, and the others have been told. The promises of those who are members now are needed
 * for what follows.
 */
export function followMembership(node: Node): void {
  if (currentMembership(node.state).index !== node.state.electedIn) prepare(node);
}
