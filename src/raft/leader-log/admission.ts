/**
 * Admission keeps a member that has lost its journal from voting again. Each journal has a random identity, which an
 * initial member announces to the other voters in an `introduction` message. They store it in `state.acquaintances`,
 * and the member collects their replies in `state.introductions`. The member takes part once enough replies confirm its
 * identity. `state.admitted` says that it takes part, and `state.introduced` that it needs no more replies.
 */
import type { NodeId } from '../../core/node-id.ts';
import { registerIdentity, recordIntroductionReply } from '../../host/consensus/admission.ts';
import {
  decodeJoinPosition,
  encodeJoinPosition,
  recordJoinPosition,
  type Position,
} from '../../host/consensus/joining.ts';
import { CLUSTER_ID_KEY } from '../../host/log/cluster-id.ts';
import { JOINED_IDENTITY } from '../../host/log/identity-announcer.ts';
import { memberIdsIn, voterIdsIn } from './configuration.ts';
import { hardState, output, saveHardState, send, write, type Server } from './context.ts';
import type { Identity, Introduced, LeaderLogRecord } from './entry.ts';
import type { Introduction, IntroductionReply } from './messages.ts';
import { peerOf, reachedByQuorum } from './progress.ts';
import { becomeFollower, memberIds, resetElectionTimer, voterIds } from './roles.ts';
import { configurationAt, configurationIndex, currentConfiguration, type LeaderLogState } from './state.ts';

/**
 * How many other members must store a member's identity before that member takes part. Any two groups of this size
 * share a server that still has its journal, provided that only a minority of the members have lost their journals. The
 * result is 2 for three members, and 3 for five.
 */
export function introductionsNeeded(members: number): number {
  const others = members - 1;
  const minority = Math.floor(others / 2);
  return Math.ceil((others + minority) / 2);
}

/** Sends the introduction to the voters that have not replied yet, and retries after a heartbeat interval. */
export function introduce(server: Server): void {
  server.state.timers.introduction = server.now + server.options.heartbeatIntervalMs;
  for (const voter of voterIds(server)) introduceTo(server, voter);
}

/** Sends the introduction to one voter, if its reply is still needed. */
export function introduceTo(server: Server, id: NodeId): void {
  const { identity, introduced, introductions } = server.state;
  if (identity === null || introduced || introductions[id] !== undefined) return;
  if (id !== server.options.id && voterIds(server).includes(id)) send(server, id, { type: 'introduction', identity });
}

/** Stores the first journal identity that a member announces, and replies with that identity once it is durable. */
export function handleIntroduction(server: Server, from: NodeId, { identity }: Introduction): void {
  // Learners are accepted too, because an initial member may have been demoted.
  if (!memberIds(server).includes(from)) return;
  const hasNewJournal = (server.state.acquaintances[from] ?? identity) !== identity;
  if (hasNewJournal && mayRejoin(server, from)) return allowRejoin(server, from, identity);
  const persist = (): number => write(server, { type: 'introduced', member: from, identity });
  const known = registerIdentity(server.state, from, identity, persist);
  send(server, from, { type: 'introductionReply', identity, known }, server.state.writeCount);
}

/**
 * Whether a member that lost its journal may rejoin with a new one, as far as this server knows. That is safe only for
 * a learner that has acknowledged no entries, since no decision depends on its lost journal.
 *
 * Only the leader can check this, so a follower returns true, sends no reply, and leaves the decision to the leader.
 * But a leader that joined the cluster later receives no introductions. Under such a leader, the follower returns false
 * and replies itself.
 */
function mayRejoin(server: Server, id: NodeId): boolean {
  const { state } = server;
  if ([...voterIds(server), ...voterIdsIn(configurationAt(state, state.commitIndex))].includes(id)) return false;
  if (state.role === 'leader') return peerOf(server, id)?.matchIndex === 0;
  return state.leader === null || (state.acquaintances[state.leader] ?? JOINED_IDENTITY) !== JOINED_IDENTITY;
}

/**
 * Leaders: lets a learner rejoin with a new journal, and sends it the log position at which it joins. The leader first
 * confirms its leadership, as for a linearizable read: a quorum must answer a heartbeat sent after the introduction
 * arrived. `peer.returning` records the heartbeat round at that arrival. Without this check, a deposed leader would not
 * know if its successor had made the learner a voter.
 */
function allowRejoin(server: Server, id: NodeId, identity: string): void {
  const { currentTerm: term, commitIndex: index, termStartIndex, round } = server.state;
  const peer = peerOf(server, id);
  if (peer === undefined) return;
  if (peer.returning?.identity !== identity) peer.returning = { identity, round };
  const isConfirmed = reachedByQuorum(server, round, (other) => other.round) > peer.returning.round;
  if (isConfirmed && index >= termStartIndex)
    send(server, id, { type: 'introductionReply', identity, known: encodeJoinPosition({ term, index }) });
}

/** Rejoins as a new member. Adopts the leader's term, so that this server acknowledges nothing to an earlier leader. */
function rejoin(server: Server, identity: string, position: Position): void {
  const { state, options } = server;
  if (position.term > state.currentTerm) becomeFollower(server, position.term, null);
  saveHardState(server); // Written first, so that a crash mid-write cannot store the admission without the term.
  recordJoinPosition(state, options.id, position, (encoded) =>
    write(server, { type: 'introduced', member: options.id, identity: encoded }),
  );
  admit(server, identity);
}

/**
 * Admits this server once enough members have recorded its journal's id, or the leader lets it rejoin with a new
 * journal. Denies this server if any voter has recorded a different journal id for it.
 */
export function handleIntroductionReply(server: Server, from: NodeId, reply: IntroductionReply): void {
  const { state } = server;
  if (state.introduced || !voterIds(server).includes(from)) return;
  const denied = Object.values(state.introductions).includes(false);
  const isKnown = recordIntroductionReply(state, from, reply);
  if (isKnown === null || denied) return;
  const rejoinPosition = decodeJoinPosition(reply.known);
  if (rejoinPosition !== null && !state.admitted) return rejoin(server, reply.identity, rejoinPosition);
  if (!isKnown) return deny(server, from);
  const needed = introductionsNeeded(voterIds(server).length);
  if (Object.keys(state.introductions).length >= needed) admit(server, reply.identity);
}

/**
 * Whether this server leads a cluster that it bootstrapped alone, and has never added a member. If another leader
 * contacts such a server, the server must have belonged to that leader's cluster, lost its journal, and bootstrapped
 * again. Its new entries reuse the indexes and terms of the lost entries, so log matching would not detect that the
 * logs differ.
 */
export function hasAlwaysLedAlone({ state }: { readonly state: LeaderLogState }): boolean {
  return (
    state.role === 'leader' && configurationIndex(state) === 1 && memberIdsIn(currentConfiguration(state)).length === 1
  );
}

/**
 * Persists the encoded cluster id that the host provides. It is stored like a member's identity, under a reserved key.
 */
export function saveClusterId(server: Server, encoded: string): void {
  server.state.acquaintances[CLUSTER_ID_KEY] = encoded;
  write(server, { type: 'introduced', member: CLUSTER_ID_KEY, identity: encoded });
}

/** Stops this server from taking part, because the member `by` knows it by a different journal. */
export function deny(server: Server, by: NodeId): void {
  const { state } = server;
  if (state.admitted) becomeFollower(server, state.currentTerm, null);
  state.admitted = false;
  state.timers.introduction = Infinity;
  state.timers.election = Infinity;
  output(server, { type: 'denied', by });
}

function admit(server: Server, identity: string): void {
  const { state } = server;
  if (!state.admitted) resetElectionTimer(server);
  state.admitted = true;
  state.introduced = true;
  state.introductions = {};
  state.timers.introduction = Infinity;
  write(server, identityRecord(identity, server));
}

function identityRecord(identity: string, { state }: Server): Identity {
  return { type: 'identity', identity, admitted: state.admitted, introduced: state.introduced };
}

/** The records to store with a checkpoint: all durable state except the log entries. */
export function checkpointRecords(server: Server): LeaderLogRecord[] {
  const { identity, acquaintances } = server.state;
  const ownIdentity: LeaderLogRecord[] = identity === null ? [] : [identityRecord(identity, server)];
  const others = Object.entries(acquaintances).map(([member, known]): Introduced => {
    return { type: 'introduced', member, identity: known };
  });
  return [hardState(server), ...ownIdentity, ...others];
}
