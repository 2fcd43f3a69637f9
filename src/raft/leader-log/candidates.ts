import type { NodeId } from '../../core/node-id.ts';
import { isBeforeJoining } from '../../host/consensus/joining.ts';
import type { VoteResult } from '../../quorum/decide.ts';
import { reachedIn, voterIdsIn } from './configuration.ts';
import type { Server } from './context.ts';
import { diskStalled } from './durability.ts';
import { lastTerm } from './log.ts';
import { isVoter, mayCampaign, memberIds, voterIds } from './roles.ts';
import { configurationBefore, configurationIndex, currentConfiguration, type LeaderLogState } from './state.ts';

/* Which servers may lead, and which may vote: the rules that the elections of all protocols share. */

/** Whether this server may lead, according to its own log. */
export function isEligible(server: Server): boolean {
  return mayCampaign(server) && !endsBeforeJoin(server, lastEntry(server.state));
}

/**
 * Whether this server may have been removed without knowing it: its log still lists it as a member, or its latest
 * configuration is uncommitted. If so, it keeps contacting the voters to find out, even if it cannot be elected.
 */
export function mayBeRemoved(server: Server): boolean {
  const { state, options } = server;
  return memberIds(server).includes(options.id) || configurationIndex(state) > state.commitIndex;
}

/**
 * Starts an election at once if this server is the only voter. With `leaseReads`, the server must first know that the
 * removal of the other voters is committed. Until then a removed voter may still lead, and serve reads under a lease
 * that this server granted before it restarted.
 */
export function leadIfAlone(server: Server): void {
  const { state, options } = server;
  const isSelf = (id: NodeId): boolean => id === options.id;
  if (state.role !== 'follower' || !state.admitted || !isVoter(server) || !voterIds(server).every(isSelf)) return;
  if (!options.leaseReads || voterIdsIn(configurationBefore(state)).every(isSelf))
    server.protocol.campaign(server, false);
}

/** Leadership transfer: starts an election at once, although the other servers still hear from the leader. */
export function handleTimeoutNow(server: Server, from: NodeId): void {
  const { state } = server;
  if (state.role === 'leader' || !isVoter(server) || diskStalled(server) || state.install !== null) return;
  if (state.leader === from || state.leader === null) server.protocol.campaign(server, true);
}

/** The index and term of a log's last entry. */
export interface LastEntry {
  readonly lastLogIndex: number;
  readonly lastLogTerm: number;
}

/** The index and term of this server's last entry. */
export function lastEntry({ log }: LeaderLogState): LastEntry {
  return { lastLogIndex: log.lastIndex, lastLogTerm: lastTerm(log) };
}

/**
 * Whether a candidate's log ends before the position at which this server joined. If such a log lists this server's id
 * as a voter, it means a former member with the same id, so this server must not vote for that candidate.
 */
export function endsBeforeJoin(
  { state, options }: Server,
  { lastLogTerm: term, lastLogIndex: index }: LastEntry,
): boolean {
  return isBeforeJoining(state, options.id, { term, index });
}

/**
 * Whether the candidate's log is at least as up-to-date as this server's log (Raft paper, section 5.4.1), and does not
 * end before this server joined.
 */
export function isUpToDate(server: Server, message: LastEntry): boolean {
  const { log } = server.state;
  if (endsBeforeJoin(server, message)) return false;
  if (message.lastLogTerm !== lastTerm(log)) return message.lastLogTerm > lastTerm(log);
  return message.lastLogIndex >= log.lastIndex;
}

/**
 * Whether a leader was heard from so recently that no server should start an election (Raft thesis, section 4.2.3).
 * Always false without `checkQuorum`: a leader that can send but not receive would then block elections for ever.
 */
export function leaderIsAlive(server: Server): boolean {
  const { state, options } = server;
  if (!options.checkQuorum) return false;
  return state.role === 'leader' || server.now - state.leaderContact < options.electionTimeoutMs;
}

/** A server that knows no configuration must not vote: it has lost its journal, or never was a member. */
export function mayVote(server: Server): boolean {
  return currentConfiguration(server.state).voters.length > 0;
}

/** The result of the current phase of an election: whether a quorum has said yes, or no quorum can any more. */
export function tallyVotes({ state }: Server): VoteResult {
  const { votes } = state;
  const answer = reachedIn(currentConfiguration(state), (id) => (votes[id] === undefined ? 0 : votes[id] ? 1 : -1));
  return answer > 0 ? 'won' : answer < 0 ? 'lost' : 'pending';
}
