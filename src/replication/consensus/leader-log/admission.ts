import type { NodeId } from '../../../base/core/node-id.js';
import { majoritySize } from '../../../base/quorum/majority.js';
import { JOINED } from '../../log/new-voters.js';
import { knownJournal, noteAnswer } from '../admission.js';
import { joiningNote, noteJoining, positionIn } from '../joining.js';
import { leaderIsAlive } from './candidates.js';
import { voterIdsIn } from './configuration.js';
import { hardState, output, send, write, type Server } from './context.js';
import type { Identity, Introduced, LeaderLogRecord } from './entry.js';
import type { Introduction, IntroductionReply } from './messages.js';
import { peerOf } from './progress.js';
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
  const { acquaintances, currentTerm: term, commitIndex: index } = server.state;
  if ((acquaintances[from] ?? identity) !== identity && isReleased(server, from))
    return send(server, from, { type: 'introductionReply', identity, known: joiningNote({ term, index }) });
  if (!memberIds(server).includes(from)) return; // a founding member may be a learner by now
  const note = (): number => write(server, { type: 'introduced', member: from, identity });
  const known = knownJournal(server.state, from, identity, note);
  send(server, from, { type: 'introductionReply', identity, known }, server.state.writeCount);
}

/**
 * Whether nothing that this server knows of counts on a member's former journal: it was removed, and is at most a learner again. A follower
 * says so only under a leader that the member asks too, since the leader alone knows what a learner has acknowledged.
 */
function isReleased(server: Server, id: NodeId): boolean {
  const { state } = server;
  const mayVote = [...voterIds(server), ...voterIdsIn(configurationAt(state, state.commitIndex))].includes(id);
  if (mayVote || state.leader === null || !leaderIsAlive(server)) return false;
  if (state.role !== 'leader') return (state.acquaintances[state.leader] ?? JOINED) !== JOINED;
  return state.commitIndex >= state.termStartIndex && (peerOf(server, id)?.matchIndex ?? 0) === 0;
}

/** A member says that it has released the former journal of this server, which then joins as a new member does. That counts as a yes. */
function acceptRelease(server: Server, reply: IntroductionReply): IntroductionReply {
  const { state, options } = server;
  const position = positionIn(reply.known);
  if (position === null || state.admitted || reply.identity !== state.identity) return reply;
  noteJoining(state, options.id, position, (identity) =>
    write(server, { type: 'introduced', member: options.id, identity }),
  );
  return { ...reply, known: reply.identity };
}

/**
 * Admits this server once enough members know its journal, or all other founders have released its former one. Refuses it if any of them
 * still counts on another journal.
 */
export function handleIntroductionReply(server: Server, from: NodeId, reply: IntroductionReply): void {
  const { state } = server;
  if (state.introduced || !voterIds(server).includes(from)) return;
  const denied = Object.values(state.introductions).includes(false);
  const isKnown = noteAnswer(state, from, acceptRelease(server, reply));
  if (isKnown === null || denied) return;
  if (!isKnown) return deny(server, from);
  const founders = voterIds(server).length;
  const isReturning = state.acquaintances[server.options.id] !== undefined;
  const needed = isReturning ? founders - 1 : introductionsNeeded(founders);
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
