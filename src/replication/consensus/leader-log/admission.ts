import type { NodeId } from '../../../base/core/node-id.js';
import { majoritySize } from '../../../base/quorum/majority.js';
import { JOINED } from '../../log/new-voters.js';
import { knownJournal, noteAnswer } from '../admission.js';
import { joiningNote, noteJoining, positionIn, type Position } from '../joining.js';
import { voterIdsIn } from './configuration.js';
import { hardState, output, saveHardState, send, write, type Server } from './context.js';
import type { Identity, Introduced, LeaderLogRecord } from './entry.js';
import type { Introduction, IntroductionReply } from './messages.js';
import { peerOf, reachedByQuorum } from './progress.js';
import { becomeFollower, memberIds, resetElectionTimer, voterIds } from './roles.js';
import { configurationAt, configurationIndex } from './state.js';

/**
 * How many of the others must have noted a member's identity before it takes part: so many that any two such groups
 * share one server that still has its journal, as long as a minority of all has lost theirs. All others of three, three
 * others of five.
 */
export function introductionsNeeded(members: number): number {
  const others = members - 1;
  const minority = members - majoritySize(members);
  return Math.ceil((others + minority) / 2);
}

/** Tells those who have not answered yet, and tries again after a heartbeat interval. */
export function introduce(server: Server): void {
  server.state.timers.introduction = server.now + server.options.heartbeatIntervalMs;
  for (const voter of voterIds(server)) introduceTo(server, voter);
}

/** Tells one that came into reach, unless there is no need. */
export function introduceTo(server: Server, id: NodeId): void {
  const { identity, introduced, introductions } = server.state;
  if (identity === null || introduced || introductions[id] !== undefined) return;
  if (id !== server.options.id && voterIds(server).includes(id)) send(server, id, { type: 'introduction', identity });
}

/** Notes whose journal that is, the first time, and answers what is noted, once that is durable. */
export function handleIntroduction(server: Server, from: NodeId, { identity }: Introduction): void {
  if (!memberIds(server).includes(from)) return; // a founding member may be a learner by now
  const isAnother = (server.state.acquaintances[from] ?? identity) !== identity;
  if (isAnother && mayBeReleased(server, from)) return release(server, from, identity);
  const note = (): number => write(server, { type: 'introduced', member: from, identity });
  const known = knownJournal(server.state, from, identity, note);
  send(server, from, { type: 'introductionReply', identity, known }, server.state.writeCount);
}

/**
 * Whether nothing that this server knows of counts on a member's former journal: it is a learner that has acknowledged nothing. A follower
 * leaves the answer to the leader, unless that is no founder and is not asked.
 */
function mayBeReleased(server: Server, id: NodeId): boolean {
  const { state } = server;
  if ([...voterIds(server), ...voterIdsIn(configurationAt(state, state.commitIndex))].includes(id)) return false;
  if (state.role === 'leader') return peerOf(server, id)?.matchIndex === 0;
  return state.leader === null || (state.acquaintances[state.leader] ?? JOINED) !== JOINED;
}

/**
 * Leaders: tells a learner where the log stands without its former journal. As for a read, a quorum must have answered a heartbeat that
 * was sent after the new journal was heard of: a leader that was replaced does not know whether the member has had a vote since.
 */
function release(server: Server, id: NodeId, identity: string): void {
  const { currentTerm: term, commitIndex: index, termStartIndex, round } = server.state;
  const peer = peerOf(server, id);
  if (peer === undefined) return;
  if (peer.returning?.identity !== identity) peer.returning = { identity, round };
  const isConfirmed = reachedByQuorum(server, round, (other) => other.round) > peer.returning.round;
  if (isConfirmed && index >= termStartIndex)
    send(server, id, { type: 'introductionReply', identity, known: joiningNote({ term, index }) });
}

/** Joins as a new member does, and in the leader's term, so that it acknowledges nothing to an earlier one. */
function acceptRelease(server: Server, identity: string, position: Position): void {
  const { state, options } = server;
  if (position.term > state.currentTerm) becomeFollower(server, position.term, null);
  saveHardState(server); // a torn append must not leave the admission without the term
  noteJoining(state, options.id, position, (note) =>
    write(server, { type: 'introduced', member: options.id, identity: note }),
  );
  admit(server, identity);
}

/**
 * Admits this server once enough members know its journal, or the leader has released its former one. Refuses it if any of them counts on
 * another journal.
 */
export function handleIntroductionReply(server: Server, from: NodeId, reply: IntroductionReply): void {
  const { state } = server;
  if (state.introduced || !voterIds(server).includes(from)) return;
  const denied = Object.values(state.introductions).includes(false);
  const isKnown = noteAnswer(state, from, reply);
  if (isKnown === null || denied) return;
  const released = positionIn(reply.known);
  if (released !== null && !state.admitted) return acceptRelease(server, reply.identity, released);
  if (!isKnown) return deny(server, from);
  const needed = introductionsNeeded(voterIds(server).length);
  if (Object.keys(state.introductions).length >= needed) admit(server, reply.identity);
}

/**
 * Whether this server leads the cluster that it founded alone, and never added anybody. No other leader can know of it then, unless it
 * has lost the journal with which it added members. Its entries look like those of that journal, so the logs would differ unnoticed.
 */
export function hasAlwaysLedAlone(server: Server): boolean {
  return server.state.role === 'leader' && configurationIndex(server.state) === 1 && memberIds(server).length === 1;
}

/** Somebody knew this member with another journal: it takes part in nothing. */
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

/** Everything durable that is no log entry: what a checkpoint must carry. */
export function carriedRecords(server: Server): LeaderLogRecord[] {
  const { identity, acquaintances } = server.state;
  const own: LeaderLogRecord[] = identity === null ? [] : [identityRecord(identity, server)];
  const others = Object.entries(acquaintances).map(([member, known]): Introduced => {
    return { type: 'introduced', member, identity: known };
  });
  return [hardState(server), ...own, ...others];
}
