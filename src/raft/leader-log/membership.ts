import type { NodeId } from '../../core/node-id.ts';
import { existedAtJoin } from '../../host/consensus/joining.ts';
import { idsOf } from '../../host/driver/members.ts';
import { isReachable, nextMembers, targetOf, type Membership } from '../../host/log/membership.ts';
import type { MembershipChange } from '../../host/log/replicated-log.ts';
import { isQuorum } from '../../quorum/decide.ts';
import { configurationOf, isJoint, memberIdsIn, quorumIn } from './configuration.ts';
import { output, send, type Server } from './context.ts';
import type { Configuration } from './entry.ts';
import { termAt } from './log.ts';
import type { Removed } from './messages.ts';
import { isRecentlyActive, peerOf, syncPeers } from './progress.ts';
import { appendAsLeader } from './replication.ts';
import { becomeFollower, isVoter, memberIds, refuse } from './roles.ts';
import { configurationIndex, currentConfiguration, type PendingChange } from './state.ts';
import { bestSuccessor } from './transfer.ts';

/*
 * Cluster membership changes (Raft paper, section 6; Raft thesis, chapter 4). A configuration takes effect as soon as
 * it is in the log. Three rules make that safe, and hold for every requested change:
 *
 * - Two consecutive configurations differ by at most one voter, or one of the two is joint. So their majorities always
 *   overlap (thesis, section 4.1; paper, section 6).
 * - A leader appends a configuration only after the previous configuration is committed.
 * - A leader appends a configuration only after an entry of its own term is committed (Ongaro, raft-dev, 2015).
 *   Otherwise two leaders could each change the same configuration, with majorities that do not overlap.
 */

/** Accepts a membership change, unless another is in progress. {@link advanceMembership} performs the steps. */
export function changeMembers(server: Server, id: number, change: MembershipChange): void {
  const { state } = server;
  if (state.role !== 'leader') return refuse(server, id);
  if (state.transfer !== null) return refuse(server, id, 'transferring');
  if (state.change !== null) return refuse(server, id, 'changing');
  const current = currentConfiguration(state);
  const { voters, learners } = targetOf(current, change);
  if (!isReachable(memberIdsIn(current), { voters, learners })) return refuse(server, id, 'invalidChange');
  state.change = { id, voters, learners, begun: false, catchUp: [] };
}

/**
 * Cancels a change. A configuration that is already in the log may still be committed, and a joint configuration still
 * proceeds to the new voters.
 */
export function cancelChange(server: Server, id: number): void {
  if (server.state.change?.id !== id) return;
  server.state.change = null;
  output(server, { type: 'lost', id });
}

/**
 * The next configuration on the way to `target`; `null` if no step is left, `undefined` while a future voter is still
 * catching up. No record of earlier steps is needed, so a new leader can continue where the old leader stopped.
 *
 * - A joint configuration proceeds to the new voters, even without a target (section 6).
 * - New servers get the log first, as learners (thesis, section 4.2.1). So do learners at a new address.
 * - Adding or removing one voter is one step (thesis, section 4.1). Larger changes use a joint configuration.
 */
export function nextConfiguration(
  current: Configuration,
  target: Membership | null,
  hasCaughtUp: (id: NodeId) => boolean,
): Configuration | null | undefined {
  if (isJoint(current)) return configurationOf(current.voters, current.learners);
  if (target === null) return null;
  const next = nextMembers(current, target, hasCaughtUp);
  if (next === 'later') return undefined;
  if (next === 'reached') return null;
  const [before, after] = [idsOf(current.voters), idsOf(next.voters)];
  const changed = [...before, ...after].filter((id) => !before.includes(id) || !after.includes(id));
  return { voters: next.voters, outgoing: changed.length > 1 ? current.voters : [], learners: next.learners };
}

/** Whether the servers in `alive` form a quorum of each configuration on the way to `target`. */
export function canReach(current: Configuration, target: Membership, alive: readonly NodeId[]): boolean {
  const next = nextConfiguration(current, target, () => true) ?? null;
  return next === null || (isQuorum(quorumIn(next), alive) && canReach(next, target, alive));
}

/** Leaders: takes a change's next step, once the previous step is committed and the new voters have caught up. */
export function advanceMembership(server: Server): void {
  const { state } = server;
  const { change, commitIndex, termStartIndex } = state;
  const current = currentConfiguration(state);
  if (change !== null) measureCatchUp(server, change);
  if (configurationIndex(state) > commitIndex || commitIndex < termStartIndex || state.transfer !== null) return;
  const hasCaughtUp = (id: NodeId): boolean =>
    change!.catchUp.some((progress) => progress.id === id && progress.done) &&
    state.peers.some((peer) => peer.id === id && isRecentlyActive(server, peer)); // a silent voter would not help form a quorum
  const next = nextConfiguration(current, change, hasCaughtUp);
  if (next === null) return completeChange(server, change!);
  if (next === undefined || server.protocol.mayChangeTo?.(server, next) === false) return;
  if (change !== null) change.begun = true;
  appendConfiguration(server, next);
}

function completeChange(server: Server, { id }: PendingChange): void {
  server.state.change = null;
  output(server, { type: 'membersChanged', id, index: configurationIndex(server.state) });
}

function appendConfiguration(server: Server, data: Configuration): void {
  appendAsLeader(server, 'configuration', data);
  syncPeers(server, server.state.log.lastIndex);
}

/**
 * Tracks whether each learner that is to become a voter has caught up. Progress is measured in rounds, each of which
 * replicates the entries that existed at its start. A learner has caught up once a round takes at most an election
 * timeout, so promoting it will not delay commits for longer than that.
 */
function measureCatchUp(server: Server, change: PendingChange): void {
  const { state, now, options } = server;
  const { voters } = currentConfiguration(state);
  for (const { id } of change.voters) {
    const peer = peerOf(server, id);
    if (peer === undefined || idsOf(voters).includes(id)) continue;
    let progress = change.catchUp.find((other) => other.id === id);
    if (progress === undefined) {
      change.catchUp.push((progress = { id, end: state.log.lastIndex, startedAt: now, done: false }));
    }
    if (progress.done || peer.matchIndex < progress.end) continue;
    progress.done = now - progress.startedAt <= options.electionTimeoutMs;
    progress.end = state.log.lastIndex;
    progress.startedAt = now;
  }
}

/**
 * Leaders: called when the current configuration is committed. Stops replication to removed members. A leader that
 * removed or demoted itself has kept leading until this commit, without counting itself in quorums (thesis, section
 * 4.2.2). It now steps down, and tells the most up-to-date voter to start an election at once.
 */
export function configurationCommitted(server: Server): void {
  const { state } = server;
  syncPeers(server, state.log.lastIndex);
  if (isVoter(server)) return;
  const next = bestSuccessor(server);
  if (next !== undefined) send(server, next, { type: 'timeoutNow', term: state.currentTerm });
  becomeFollower(server, state.currentTerm, null);
}

/**
 * Notifies a server that is not in the committed configuration. A server that was removed while unreachable does not
 * know of its removal, and asks for votes when it returns.
 */
export function notifyRemoved(server: Server, to: NodeId): void {
  const { log, commitIndex: index } = server.state;
  if (configurationIndex(server.state) > index || memberIds(server).includes(to)) return;
  send(server, to, { type: 'removed', term: termAt(log, index)!, index });
}

/**
 * Handles a notice of removal by stopping the election timer. Ignores a notice that is older than this server's
 * configuration: the server may have been added since, and be needed. If the server is added again later, the leader's
 * first message restarts the timer.
 */
export function handleRemoved(server: Server, from: NodeId, { term, index }: Removed): void {
  const { state } = server;
  if (existedAtJoin(state, server.options.id, { term, index })) return;
  const configIndex = configurationIndex(state);
  const configTerm = configIndex > state.commitIndex ? termAt(state.log, configIndex)! : 0;
  const isNewer = index > state.commitIndex && (term > configTerm || (term === configTerm && index >= configIndex));
  if (!isNewer || state.timers.election === Infinity || !memberIds(server).includes(from)) return;
  becomeFollower(server, state.currentTerm, null);
  state.timers.election = Infinity;
  server.turn.removed = true;
}
