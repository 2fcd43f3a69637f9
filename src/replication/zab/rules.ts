/** Plugs Zab's election and discovery phases into the log replication code that it shares with Raft. */
import type { NodeId } from '../../core/node-id.ts';
import { isEligible, mayBeRemoved } from '../../raft/leader-log/candidates.ts';
import { send } from '../../raft/leader-log/context.ts';
import { notifyRemoved } from '../../raft/leader-log/membership.ts';
import type { Protocol } from '../../raft/leader-log/protocol.ts';
import { becomeFollower, randomizeElectionTimeout, voterIds } from '../../raft/leader-log/roles.ts';
import { handleAckEpoch, handleFollowerInfo, handleLeaderInfo, proposeEpoch, sendLeaderInfo } from './discovery.ts';
import { decide, handleNotification, lookForLeader, mayLookForLeader, broadcastVote } from './election.ts';
import type { ElectionMessage, ObserverInfo } from './messages.ts';
import { newElection, type Zab } from './state.ts';

/** Zab finds a leader by election and discovery, and commits the entries that a majority has stored. */
export const ZAB: Protocol<Zab, ElectionMessage> = {
  receive,
  electionTimeout,
  campaign,
  wakeAt,
  wake,
  finishTurn,
};

function receive(zab: Zab, from: NodeId, message: ElectionMessage): void {
  switch (message.type) {
    case 'notification':
      if (message.state === 'looking') notifyRemoved(zab, from);
      return handleNotification(zab, from, message);
    case 'followerInfo':
      return handleFollowerInfo(zab, from, message);
    case 'leaderInfo':
      return handleLeaderInfo(zab, from, message);
    case 'ackEpoch':
      return handleAckEpoch(zab, from, message);
    case 'observerInfo':
      return notifyRemoved(zab, from);
  }
}

/** Starts the next election round, because the leader is silent or the last round produced no leader. */
function electionTimeout(zab: Zab): void {
  if (mayLookForLeader(zab)) return lookForLeader(zab);
  becomeFollower(zab, zab.state.currentTerm, null);
  randomizeElectionTimeout(zab);
  if (isEligible(zab) || !mayBeRemoved(zab)) return;
  for (const id of voterIds(zab)) if (id !== zab.options.id) send<ObserverInfo>(zab, id, { type: 'observerInfo' });
}

/** Skips the election and proposes an epoch: this server is the only voter, or the leader's chosen successor. */
function campaign(zab: Zab, isHandover: boolean): void {
  if (isEligible(zab)) proposeEpoch(zab, zab.state.currentTerm, isHandover);
}

function isElecting({ state: { role } }: Zab): boolean {
  return role !== 'leader' && role !== 'follower';
}

function wakeAt(zab: Zab): number {
  const { resendAt, decideAt } = zab.state.election;
  return isElecting(zab) ? Math.min(resendAt, decideAt) : Infinity;
}

function wake(zab: Zab): void {
  if (isElecting(zab) && zab.now >= zab.state.election.decideAt) decide(zab);
  if (!isElecting(zab) || zab.now < zab.state.election.resendAt) return;
  if (zab.state.role === 'prospective') sendLeaderInfo(zab);
  else broadcastVote(zab);
}

/** Clears the state of a finished election. A message from an established leader can end an election at any step. */
function finishTurn(zab: Zab): void {
  const { state } = zab;
  if (state.election.vote !== null && !isElecting(zab)) state.election = newElection(state.election.round);
}
