/**
 * A server's role in the cluster: whether it votes, its election timer, and its transition to follower. Sections refer
 * to the Raft paper, and "thesis" to Diego Ongaro's dissertation.
 */
import type { NodeId } from '../../core/node-id.ts';
import { nextRandom } from '../../core/random.ts';
import type { Refusal } from './commands.ts';
import { memberIdsIn, voterIdsIn } from './configuration.ts';
import { output, type Server } from './context.ts';
import { configurationBefore, currentConfiguration, raiseTerm } from './state.ts';

/** The ids of the servers whose votes count. */
export function voterIds({ state }: Server): readonly NodeId[] {
  return voterIdsIn(currentConfiguration(state));
}

/** The ids of all members, learners too. */
export function memberIds({ state }: Server): readonly NodeId[] {
  return memberIdsIn(currentConfiguration(state));
}

/** Whether this server's vote counts. */
export function isVoter(server: Server): boolean {
  return voterIds(server).includes(server.options.id);
}

/**
 * Whether this server may start an election: it is a voter, or a voter whose removal is not committed yet. A voter that
 * is being removed may have the only copy of the new configuration. Its log is then the longest, so it votes for no
 * other server, and may be the only server that can win (thesis, section 4.2.2).
 */
export function mayCampaign(server: Server): boolean {
  return isVoter(server) || voterIdsIn(configurationBefore(server.state)).includes(server.options.id);
}

/**
 * Draws a new random election timeout, so that split votes do not repeat (section 5.2), and restarts the timer. A
 * server with a lower priority waits longer, so that preferred servers start their elections first. Votes do not depend
 * on the priority.
 */
export function randomizeElectionTimeout(server: Server): void {
  const { electionTimeoutMs, electionPriority } = server.options;
  server.state.electionTimeout = electionTimeoutMs * (2 - electionPriority + nextRandom(server.state.random));
  resetElectionTimer(server);
}

/** Restarts the election timer. */
export function resetElectionTimer(server: Server): void {
  server.state.timers.election = server.now + server.state.electionTimeout;
}

/**
 * All servers: convert to follower on seeing a higher term (section 5.1). Also called when a candidate finds a leader
 * of its own term, and when a leader steps down.
 */
export function becomeFollower(server: Server, term: number, leader: NodeId | null): void {
  const { state } = server;
  if (raiseTerm(state, term)) server.turn.hardStateChanged = true;
  state.leader = leader;
  if (state.role === 'leader') clearLeaderState(server);
  state.role = 'follower';
  state.votes = {};
}

function clearLeaderState(server: Server): void {
  const { state } = server;
  for (const read of state.reads) if (read.from === null) refuse(server, read.id);
  state.reads = [];
  state.rounds = [];
  state.leaseUntil = -Infinity;
  state.peers = [];
  state.refusedBytes = 0;
  endChange(server);
  state.timers.heartbeat = Infinity;
  state.timers.quorum = Infinity;
  randomizeElectionTimeout(server);
}

/**
 * Fails the pending membership change when the leader steps down. If a configuration was already appended, the outcome
 * is unknown (`lost`), because the next leader may complete the change.
 */
function endChange(server: Server): void {
  const { change } = server.state;
  if (change === null) return;
  server.state.change = null;
  if (change.begun) output(server, { type: 'lost', id: change.id });
  else refuse(server, change.id);
}

/** Tells the host that a request is refused, with the reason and the current leader. */
export function refuse(server: Server, id: number, reason: Refusal = 'notLeader'): void {
  output(server, { type: 'refused', id, reason, leader: server.state.leader });
}

/** Records a message from the leader of the current term. A candidate of this term has lost, and becomes a follower. */
export function recordLeaderContact(server: Server, leader: NodeId): void {
  const { state } = server;
  if (state.role !== 'follower' || state.leader !== leader) becomeFollower(server, state.currentTerm, leader);
  state.leaderContact = server.now;
  resetElectionTimer(server);
}
