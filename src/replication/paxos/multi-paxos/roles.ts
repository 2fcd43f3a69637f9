import type { NodeId } from '../../../base/core/node-id.js';
import { nextRandom } from '../../../base/core/random.js';
import { idsOf } from '../../../io/driver/members.js';
import { output, refuse, type Node } from './context.js';
import { currentMembership } from './state.js';

/**
 * How many times longer than a voter others wait before they want to lead. They must, should only they know who the members
 * are; and give way as soon as those know it.
 */
const PATIENCE_OF_OTHERS = 10;

/** Waits for a leader: from now for an election timeout, drawn anew each time so that candidates do not tie for ever. */
export function resetElectionTimer(node: Node): void {
  const { state, options, now } = node;
  const patience = isVoter(node, options.id) ? 1 : PATIENCE_OF_OTHERS;
  state.timers.election = now + patience * options.electionTimeoutMs * (1 + nextRandom(state.random));
}

/** Whether the promises and votes of a node count, as far as it knows. */
export function isVoter({ voters }: Node, id: NodeId): boolean {
  return voters.includes(id);
}

/** All members but this one, ascending. */
export function otherMembers({ state, options }: Node): NodeId[] {
  const { voters, learners } = currentMembership(state).data;
  return idsOf(voters, learners).filter((id) => id !== options.id);
}

/** All others whose votes count. */
export function otherVoters(node: Node): NodeId[] {
  return otherMembers(node).filter((id) => isVoter(node, id));
}

/** Gives way to a leader, or to nobody known. What only a leader can do is refused. */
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

/** Candidates and leaders: nothing more is done in the ballot. A leader may go on in another one. */
export function endBallot({ state }: Node): void {
  state.promises = [];
  state.reported = [];
  state.peers = [];
  state.rounds = [];
  state.leaseUntil = -Infinity;
  state.timers.heartbeat = Infinity;
  state.timers.quorum = Infinity;
}
