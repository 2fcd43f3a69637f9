/** A Multi-Paxos node's role in the cluster: whether it votes, its election timer, and its transition to follower. */
import type { NodeId } from '../../core/node-id.ts';
import { nextRandom } from '../../core/random.ts';
import { idsOf } from '../../host/driver/members.ts';
import { output, refuse, type Node } from './context.ts';
import { currentMembership } from './state.ts';

/**
 * How many times longer than a voter a non-voter waits before it campaigns. Non-voters must be able to lead, because
 * they may be the only nodes that know the current membership. They step down once the voters know it too.
 */
const NON_VOTER_TIMEOUT_FACTOR = 10;

/** Restarts the election timer. The timeout is random each time, so that candidates do not tie forever. */
export function resetElectionTimer(node: Node): void {
  const { state, options, now } = node;
  const factor = isVoter(node, options.id) ? 1 : NON_VOTER_TIMEOUT_FACTOR;
  state.timers.election = now + factor * options.electionTimeoutMs * (1 + nextRandom(state.random));
}

/** Whether `id` is a voter in the latest membership that this node knows. */
export function isVoter({ voters }: Node, id: NodeId): boolean {
  return voters.includes(id);
}

/** Whether this node has campaigned or led since it last followed a leader. */
export function ownsLastBallot({ state, options }: Node): boolean {
  return state.ballot?.proposer === options.id;
}

/** All members except this node, in ascending order of id. */
export function otherMembers({ state, options }: Node): NodeId[] {
  const { voters, learners } = currentMembership(state).data;
  return idsOf(voters, learners).filter((id) => id !== options.id);
}

/** All voters except this node. */
export function otherVoters(node: Node): NodeId[] {
  return otherMembers(node).filter((id) => isVoter(node, id));
}

/** Becomes a follower of `leader`, which is `null` if unknown. Fails the pending requests that need a leader. */
export function becomeFollower(node: Node, leader: NodeId | null): void {
  const { state } = node;
  state.leader = leader;
  if (state.role === 'follower') return;
  state.role = 'follower';
  endBallot(node);
  resetElectionTimer(node);
  for (const { id, from } of state.reads) if (from === null) refuse(node, id);
  for (const { id } of state.waiting) refuse(node, id);
  if (state.change?.begun === true) output(node, { type: 'lost', id: state.change.id });
  else if (state.change !== null) refuse(node, state.change.id);
  state.openBytes = 0;
  state.reads = [];
  state.waiting = [];
  state.change = null;
}

/** On candidates and leaders: clears the state and timers of the current ballot. A leader may start a new ballot. */
export function endBallot({ state }: Node): void {
  state.preVotes = null;
  state.promises = [];
  state.reported = [];
  state.peers = [];
  // Pending reads start over: the next ballot numbers its own rounds, and may find entries that another leader chose.
  for (const read of state.reads) read.round = 0;
  state.rounds = [];
  state.leaseUntil = -Infinity;
  state.timers.heartbeat = Infinity;
  state.timers.quorum = Infinity;
}
