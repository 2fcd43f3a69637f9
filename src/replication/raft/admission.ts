import type { NodeId } from '../../base/core/node-id.js';
import { majoritySize } from '../../base/quorum/majority.js';
import { knownJournal, noteAnswer } from '../consensus/admission.js';
import { hardState, output, send, write, type Raft } from './context.js';
import type { Identity, Introduced, RaftRecord } from './entry.js';
import type { Introduction, IntroductionReply } from './messages.js';
import { becomeFollower, memberIds, resetElectionTimer, voterIds } from './roles.js';
import { configurationIndex } from './state.js';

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
export function introduce(raft: Raft): void {
  raft.state.timers.introduction = raft.now + raft.options.heartbeatIntervalMs;
  for (const voter of voterIds(raft)) introduceTo(raft, voter);
}

/** Tells one that came into reach, unless there is no need. */
export function introduceTo(raft: Raft, id: NodeId): void {
  const { identity, introduced, introductions } = raft.state;
  if (identity === null || introduced || introductions[id] !== undefined) return;
  if (id !== raft.options.id && voterIds(raft).includes(id)) send(raft, id, { type: 'introduction', identity });
}

/** Notes whose journal that is, the first time, and answers what is noted, once that is durable. */
export function handleIntroduction(raft: Raft, from: NodeId, { identity }: Introduction): void {
  if (!memberIds(raft).includes(from)) return; // a founding member may be a learner by now
  const note = (): number => write(raft, { type: 'introduced', member: from, identity });
  const known = knownJournal(raft.state, from, identity, note);
  send(raft, from, { type: 'introductionReply', identity, known }, raft.state.writeCount);
}

/** Takes part when enough know this journal; never when somebody knew another one. */
export function handleIntroductionReply(raft: Raft, from: NodeId, reply: IntroductionReply): void {
  const { state } = raft;
  if (state.introduced || !voterIds(raft).includes(from)) return;
  const denied = Object.values(state.introductions).includes(false);
  const isKnown = noteAnswer(state, from, reply);
  if (isKnown === null || denied) return;
  if (!isKnown) return deny(raft, from);
  const needed = introductionsNeeded(voterIds(raft).length);
  if (Object.keys(state.introductions).length >= needed) admit(raft, reply.identity);
}

/**
 * Whether this server leads the cluster that it founded alone, and never added anybody. No other leader can know of it then, unless it
 * has lost the journal with which it added members. Its entries look like those of that journal, so the logs would differ unnoticed.
 */
export function hasAlwaysLedAlone(raft: Raft): boolean {
  return raft.state.role === 'leader' && configurationIndex(raft.state) === 1 && memberIds(raft).length === 1;
}

/** Somebody knew this member with another journal: it takes part in nothing. */
export function deny(raft: Raft, by: NodeId): void {
  const { state } = raft;
  if (state.admitted) becomeFollower(raft, state.currentTerm, null);
  state.admitted = false;
  state.timers.introduction = Infinity;
  state.timers.election = Infinity;
  output(raft, { type: 'denied', by });
}

function admit(raft: Raft, identity: string): void {
  const { state } = raft;
  if (!state.admitted) resetElectionTimer(raft);
  state.admitted = true;
  state.introduced = true;
  state.introductions = {};
  state.timers.introduction = Infinity;
  write(raft, identityRecord(identity, raft));
}

function identityRecord(identity: string, { state }: Raft): Identity {
  return { type: 'identity', identity, admitted: state.admitted, introduced: state.introduced };
}

/** Everything durable that is no log entry: what a checkpoint must carry. */
export function carriedRecords(raft: Raft): RaftRecord[] {
  const { identity, acquaintances } = raft.state;
  const own: RaftRecord[] = identity === null ? [] : [identityRecord(identity, raft)];
  const others = Object.entries(acquaintances).map(([member, known]): Introduced => {
    return { type: 'introduced', member, identity: known };
  });
  return [hardState(raft), ...own, ...others];
}
