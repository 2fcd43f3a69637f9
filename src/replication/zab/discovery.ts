import type { NodeId } from '../../core/node-id.ts';
import { endsBeforeJoin, leaderIsAlive, mayVote, tallyVotes } from '../../raft/leader-log/candidates.ts';
import { send } from '../../raft/leader-log/context.ts';
import { becomeLeader } from '../../raft/leader-log/leader.ts';
import { becomeFollower, randomizeElectionTimeout, voterIds } from '../../raft/leader-log/roles.ts';
import type { AckEpoch, FollowerInfo, LeaderInfo, Vote } from './messages.ts';
import { isAhead, lastZxid, newElection, ownVote, type Zab } from './state.ts';

/*
 * Discovery, the phase of Zab on which safety depends. Step numbers refer to the Zab paper, and `currentTerm` is the
 * last epoch that this server has promised. A server leads an epoch once a majority has promised it that epoch, and no
 * server of that majority has a more recent history. The leader then appends NEWLEADER, an empty entry of the epoch. A
 * follower accepts that entry only after the leader's whole history, and the journal keeps this order. So no server
 * ever has the new `currentEpoch` without the history.
 */

/** Chooses the server to follow, and gives that server an election timeout to become the leader. */
export function join(zab: Zab, vote: Vote): void {
  const { state } = zab;
  state.role = 'joining';
  state.leader = null;
  state.votes = {};
  const { round, passedOver, hasFailedWinner } = state.election;
  state.election = { ...newElection(round), vote, passedOver, ...(hasFailedWinner && { hasFailedWinner }) };
  randomizeElectionTimeout(zab);
}

/** Step f.1.1: sends the elected server the last epoch that this server has promised. */
export function sendFollowerInfo(zab: Zab, to: NodeId): void {
  send<FollowerInfo>(zab, to, { type: 'followerInfo', acceptedEpoch: zab.state.currentTerm });
}

/** Starts discovery after this server has won the election. The winner counts as its own first follower. */
export function becomeElected(zab: Zab): void {
  enterRole(zab, 'elected');
  recordEpoch(zab, zab.options.id, zab.state.currentTerm);
}

function enterRole(zab: Zab, role: 'elected' | 'prospective'): void {
  const { state } = zab;
  state.role = role;
  state.leader = null;
  state.votes = {};
  state.election = { ...newElection(state.election.round), vote: ownVote(zab) };
  randomizeElectionTimeout(zab);
}

/**
 * Collects the last promised epoch of each voter. A voter that has promised a greater epoch than the proposed epoch
 * would never follow, so this server then proposes again.
 */
export function handleFollowerInfo(zab: Zab, from: NodeId, { acceptedEpoch }: FollowerInfo): void {
  const { role, currentTerm } = zab.state;
  if (!voterIds(zab).includes(from)) return;
  if (role === 'elected') recordEpoch(zab, from, acceptedEpoch);
  else if (role === 'prospective' && acceptedEpoch > currentTerm) proposeEpoch(zab, acceptedEpoch, false);
}

function recordEpoch(zab: Zab, from: NodeId, acceptedEpoch: number): void {
  const { votes, election } = zab.state;
  votes[from] = true;
  election.greatestEpoch = Math.max(election.greatestEpoch, acceptedEpoch);
  if (tallyVotes(zab) === 'won') proposeEpoch(zab, election.greatestEpoch, false);
}

/**
 * Step l.1.1: this server promises `greatestEpoch + 1` to itself, and proposes that epoch to the voters. No message is
 * sent before the promise is durable.
 */
export function proposeEpoch(zab: Zab, greatestEpoch: number, isHandover: boolean): void {
  // There is no next epoch; only forged messages can raise the epoch this far.
  if (greatestEpoch >= Number.MAX_SAFE_INTEGER) return;
  enterRole(zab, 'prospective');
  promise(zab, greatestEpoch + 1, zab.options.id);
  zab.state.election.isHandover = isHandover;
  sendLeaderInfo(zab);
  recordAckEpoch(zab, zab.options.id, true);
}

function promise({ state, turn }: Zab, epoch: number, to: NodeId): void {
  if (state.currentTerm !== epoch || state.votedFor !== to) turn.hardStateChanged = true;
  state.currentTerm = epoch;
  state.votedFor = to;
}

/** Proposes the epoch to the voters that have not answered. */
export function sendLeaderInfo(zab: Zab): void {
  const { state, options, now } = zab;
  const { currentTerm: newEpoch, votes, election } = state;
  election.resendAt = now + options.heartbeatIntervalMs;
  const message = { type: 'leaderInfo', newEpoch, isHandover: election.isHandover, ...lastZxid(zab) } as const;
  for (const id of voterIds(zab)) if (id !== options.id && votes[id] === undefined) send<LeaderInfo>(zab, id, message);
}

/**
 * Step f.1.2: promises a greater epoch, and replies once the promise is durable. A repeated proposal from the same
 * server is acknowledged again, since replies can be lost.
 */
export function handleLeaderInfo(zab: Zab, from: NodeId, message: LeaderInfo): void {
  const { state } = zab;
  const { newEpoch, isHandover, epoch, index } = message;
  if (!mayVote(zab) || endsBeforeJoin(zab, { lastLogTerm: epoch, lastLogIndex: index })) return;
  if (leaderIsAlive(zab) && !isHandover) return;
  const canPromise =
    newEpoch > state.currentTerm ||
    (newEpoch === state.currentTerm && state.votedFor === null && state.leader === null);
  if (canPromise) {
    becomeFollower(zab, newEpoch, null);
    promise(zab, newEpoch, from);
    // A removed server must not take part in elections again.
    if (state.timers.election !== Infinity) join(zab, { leader: from, epoch, index });
  }
  if (newEpoch !== state.currentTerm || state.votedFor !== from) return sendFollowerInfo(zab, from);
  send<AckEpoch>(zab, from, { type: 'ackEpoch', newEpoch, ...lastZxid(zab) });
}

/**
 * Step l.1.2: a follower with a more recent history does not count, since it may have committed entries that this
 * server lacks.
 */
export function handleAckEpoch(zab: Zab, from: NodeId, message: AckEpoch): void {
  const { role, currentTerm } = zab.state;
  if (role !== 'prospective' || message.newEpoch !== currentTerm || !voterIds(zab).includes(from)) return;
  recordAckEpoch(zab, from, !isAhead(message, lastZxid(zab)));
}

function recordAckEpoch(zab: Zab, from: NodeId, follows: boolean): void {
  const { state } = zab;
  state.votes[from] = follows;
  const result = tallyVotes(zab);
  if (result === 'won') becomeLeader(zab);
  else if (result === 'lost') becomeFollower(zab, state.currentTerm, null); // and wait for the next election
}
