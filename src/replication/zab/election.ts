import type { NodeId } from '../../core/node-id.ts';
import { isEligible, leaderIsAlive, mayVote, tallyVotes } from '../../raft/leader-log/candidates.ts';
import { send } from '../../raft/leader-log/context.ts';
import { diskStalled } from '../../raft/leader-log/durability.ts';
import { randomizeElectionTimeout, voterIds } from '../../raft/leader-log/roles.ts';
import { becomeElected, join, sendFollowerInfo } from './discovery.ts';
import type { Notification, Vote } from './messages.ts';
import { isAhead, lastZxid, newElection, ownVote, type Zab } from './state.ts';

/*
 * Zab's fast leader election. Safety does not depend on it, and it persists nothing. It only makes it likely that a
 * single, up-to-date server starts the next phase (discovery), and succeeds there. `state.votes` is true for the
 * servers that vote as this server does.
 */

/** Whether this server takes part in elections. A server that was notified of its removal has no election timer. */
export function mayLookForLeader(zab: Zab): boolean {
  return isEligible(zab) && !diskStalled(zab) && zab.state.timers.election !== Infinity;
}

/** Starts an election round, by default the next: this server votes for itself and notifies all voters. */
export function lookForLeader(zab: Zab, round = Math.min(zab.state.election.round + 1, Number.MAX_SAFE_INTEGER)): void {
  const { state } = zab;
  // If the last round's winner never became leader, do not vote for it in this round (`passedOver`). The server with
  // the best history may be able to send but not receive, or may reach no majority.
  const passedOver = state.role === 'joining' ? state.election.vote!.leader : null;
  const hasFailedWinner = state.election.passedOver !== null || state.election.hasFailedWinner;
  const hasFailedTwice = passedOver !== null && hasFailedWinner;
  state.election = { ...newElection(round), passedOver, ...(hasFailedWinner && { hasFailedWinner }) };
  // Two rounds of this election had a winner that failed to lead, so this server tries to lead itself. It may be the
  // only server that reaches a majority.
  if (hasFailedTwice) return claimVictory(zab);
  state.role = 'looking';
  state.leader = null;
  randomizeElectionTimeout(zab);
  adoptVote(zab, ownVote(zab));
  countVotes(zab);
}

function adoptVote(zab: Zab, vote: Vote): void {
  const { state } = zab;
  state.election.vote = vote;
  state.election.decideAt = Infinity;
  state.votes = { [zab.options.id]: true };
  broadcastVote(zab);
}

/** Sends this server's vote to the voters and to the candidate, which may be a new member not known here yet. */
export function broadcastVote(zab: Zab): void {
  const { state, options, now } = zab;
  state.election.resendAt = now + options.heartbeatIntervalMs;
  for (const id of new Set([...voterIds(zab), state.election.vote!.leader])) if (id !== options.id) notify(zab, id);
}

function notify(zab: Zab, to: NodeId): void {
  const { role, election } = zab.state;
  const state = role === 'looking' ? role : role === 'joining' ? 'following' : 'leading';
  send<Notification>(zab, to, { type: 'notification', round: election.round, state, ...election.vote! });
}

/** The order of votes: by (currentEpoch, last zxid, id). */
function isBetter(a: Vote, b: Vote): boolean {
  return isAhead(a, b) || (!isAhead(b, a) && a.leader > b.leader);
}

/** Handles a vote. Votes are ignored while a leader is alive: the sender will hear from that leader too. */
export function handleNotification(zab: Zab, from: NodeId, message: Notification): void {
  const { state } = zab;
  if (state.role === 'leader' || leaderIsAlive(zab) || !mayVote(zab)) return;
  if (state.role === 'follower' && !mayLookForLeader(zab)) return endorseVote(zab, from, message);
  if (message.state === 'leading') return handleElected(zab, from, message);
  if (message.state === 'looking' && (state.role === 'follower' || hasGivenUp(zab, from, message))) {
    if (mayLookForLeader(zab)) lookForLeader(zab, Math.max(message.round, state.election.round));
  }
  if (state.role === 'looking') compareVote(zab, from, message);
  else if (state.role !== 'follower' && message.state === 'looking') notify(zab, from);
}

/** Whether the sender is the winner that this server waits for, and has moved on to a later round or another vote. */
function hasGivenUp({ state }: Zab, from: NodeId, { round, leader }: Notification): boolean {
  const { role, election } = state;
  return role === 'joining' && election.vote!.leader === from && (round > election.round || leader !== from);
}

/**
 * Answers a vote on a server that cannot be elected itself, such as a learner. It supports any candidate whose history
 * is at least as recent as its own. Its vote may be needed, because a configuration that it has not received yet may
 * have made it a voter.
 */
function endorseVote(zab: Zab, from: NodeId, message: Notification): void {
  if (isAhead(lastZxid(zab), message)) return;
  if (message.state === 'leading') sendFollowerInfo(zab, from);
  if (message.state === 'looking') send<Notification>(zab, from, { ...message, state: 'following' });
}

/** Handles the sender's claim to have won. A server that is late for the election follows without counting votes. */
function handleElected(zab: Zab, from: NodeId, { round, leader, epoch, index }: Notification): void {
  const { role, election } = zab.state;
  if (role === 'joining' && election.vote!.leader === from) return sendFollowerInfo(zab, from);
  if ((role !== 'looking' && role !== 'follower') || leader !== from) return;
  if (isAhead(lastZxid(zab), { epoch, index })) return;
  election.round = Math.max(election.round, round);
  join(zab, { leader, epoch, index });
  sendFollowerInfo(zab, from);
}

/**
 * Compares a vote with this server's vote. A higher round clears the tally, a vote of a lower round does not count, and
 * a better vote is adopted and broadcast.
 */
function compareVote(zab: Zab, from: NodeId, { round, state: senderState, leader, epoch, index }: Notification): void {
  const { state, options } = zab;
  if (round < state.election.round) return senderState === 'looking' ? notify(zab, from) : undefined;
  if (round > state.election.round) lookForLeader(zab, round);
  if (state.role !== 'looking') return; // this server is the only voter, and has already won
  const vote = { leader, epoch, index };
  // Never adopt a vote for this server, which knows its own history better than the sender does.
  const isExcluded = leader === state.election.passedOver || leader === options.id;
  if (!isExcluded && isBetter(vote, state.election.vote!)) adoptVote(zab, vote);
  if (!voterIds(zab).includes(from)) return;
  state.votes[from] ||= leader === state.election.vote!.leader;
  countVotes(zab);
}

/** Decides at once if all voters agree. If only a majority agrees, waits `finalizeWaitMs` for a better vote. */
function countVotes(zab: Zab): void {
  const { state, options, now } = zab;
  const agreeing = voterIds(zab).filter((id) => state.votes[id] === true);
  if (agreeing.length === voterIds(zab).length) return decide(zab);
  if (tallyVotes(zab) !== 'won') return;
  state.election.decideAt = Math.min(state.election.decideAt, now + options.finalizeWaitMs);
}

/** The election is over for this server, and discovery begins. */
export function decide(zab: Zab): void {
  const vote = zab.state.election.vote!;
  if (vote.leader === zab.options.id) return claimVictory(zab);
  join(zab, vote);
  sendFollowerInfo(zab, vote.leader);
}

/** Declares this server the winner, and notifies the voters. */
function claimVictory(zab: Zab): void {
  becomeElected(zab);
  if (zab.state.role === 'elected') broadcastVote(zab);
}
