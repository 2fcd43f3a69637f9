import type { NodeId } from '../../../base/core/node-id.js';
import { isBeforeJoining, noteJoining } from '../../consensus/joining.js';
import { compareBallots, type Ballot } from '../ballot.js';
import { accept, learn, readVotes, saveChosen, send, write, type Node } from './context.js';
import { entryBytes, type LogEntry, type Vote } from './entry.js';
import type { Accept, Prepare, Promised } from './messages.js';
import { becomeFollower, isVoter, resetElectionTimer } from './roles.js';
import { currentMembership, enterBallot, storedIndex } from './state.js';
import { fittingFor } from './too-large.js';
import { ballotAt, entryAt, lastIndex } from './vote-log.js';

const NO_ENTRIES: readonly LogEntry[] = [];

/** Names the candidate as the reader of a journal: no node is called that. */
export const CANDIDATE = '';

/** How far ahead of its log an acceptor takes entries: more is empty places than a leader ever leaves. */
const MAX_GAP = 65_536;

/**
 * Whether a leader was heard from so recently that nobody should take its place: it would only have to begin anew. Leases
 * count on it, too.
 */
function leaderIsAlive({ state, options, now }: Node): boolean {
  return state.leader === options.id || now - state.leaderContact < options.electionTimeoutMs;
}

/**
 * Phase 1b ("Paxos Made Simple", section 2.2, for all places at once as in section 3): if the ballot is higher than any
 * promised, promise it, and tell the votes from `from` on. They are asked for in pieces.
 */
export function handlePrepare(node: Node, from: NodeId, message: Prepare): void {
  const { state } = node;
  const { ballot } = message;
  const { snapshotIndex, firstIndex, memoryFrom } = state.log;
  if (node.quorums === null) return; // never was a member, or has forgotten it, and with it what it promised
  if (isOfThePast(node, Math.max(state.chosenIndex, message.from - 1))) return;
  if (wasRemoved(node, from, message)) return send(node, from, { type: 'truncated', ballot, snapshotIndex });
  if (refuseLower(node, from, ballot)) return;
  const isNews = compareBallots(ballot, state.promised) > 0;
  if (isNews && from !== state.leader && leaderIsAlive(node)) return;
  if (message.from < firstIndex) return send(node, from, { type: 'truncated', ballot, snapshotIndex });
  if (isNews) {
    becomeFollower(node, from === state.leader ? from : null); // a leader goes on in another ballot
    promise(node, ballot);
  }
  if (message.from < memoryFrom) return readForCandidate(node, from, message);
  tellVotes(node, from, { type: 'promised', ballot, ...votesFrom(node, message.from) });
}

/** Whether all that is known to be chosen ends before this node joined: a voter with its id there is a former member. */
export function isOfThePast({ state, options }: Node, chosenIndex: number): boolean {
  return isBeforeJoining(state, options.id, { term: 0, index: chosenIndex });
}

function join(node: Node, { chosenIndex: index }: Accept): void {
  const { id: member } = node.options;
  const save = (identity: string): number => write(node, { type: 'acquaintance', member, identity });
  noteJoining(node.state, member, { term: 0, index }, save);
}

/**
 * Whether a candidate does not know that it votes no more, which the checkpoint here would tell it. It would go on wanting to lead,
 * and be in the way of those who can.
 */
function wasRemoved(node: Node, candidate: NodeId, { from }: Prepare): boolean {
  const { index } = currentMembership(node.state);
  return from <= index && index <= node.state.log.snapshotIndex && !isVoter(node, candidate);
}

/**
 * Tells a candidate votes, as many as fit into a message to it. If the first does not, it cannot lead with this node, which waits
 * for it no longer than for nobody; but it gets the checkpoint where that covers the vote.
 */
function tellVotes(node: Node, to: NodeId, { votes: all, ...message }: Promised): void {
  const { snapshotIndex } = node.state.log;
  const fitting = fittingFor(
    node,
    to,
    all.map(({ entry }) => entry),
  ).length;
  if (all.length > 0 && fitting === 0) {
    if (all[0]!.entry.index <= snapshotIndex)
      send(node, to, { type: 'truncated', ballot: message.ballot, snapshotIndex });
    return;
  }
  resetElectionTimer(node); // the candidate gets on
  const next = fitting < all.length ? all[fitting]!.entry.index : message.next;
  send(node, to, { ...message, votes: all.slice(0, fitting), next });
}

/** What a candidate is to be told has left memory. It is told to the last one that asked. */
function readForCandidate(node: Node, to: NodeId, { ballot, from }: Prepare): void {
  node.state.telling = { to, ballot, from };
  readVotes(node, CANDIDATE, from, node.options.maxAcceptBytes);
}

/** Entries for a candidate came from the journal. All that leaves memory is chosen. */
export function logReadForCandidate(node: Node, entries: readonly LogEntry[]): void {
  const { telling, promised } = node.state;
  node.state.telling = null;
  if (telling === null || entries[0]?.index !== telling.from || compareBallots(telling.ballot, promised) !== 0) return;
  const { to, ballot, from } = telling;
  const votes = entries.map((entry): Vote => ({ ballot, entry }));
  tellVotes(node, to, { type: 'promised', ballot, from, votes, next: from + entries.length });
}

/** Raises the promise: nothing below this ballot is accepted here any more. */
export function promise({ state, turn }: Node, ballot: Ballot): void {
  if (compareBallots(ballot, state.promised) <= 0) return;
  state.promised = ballot;
  turn.ballotsChanged = true;
}

/** Says no to a ballot below the promised one, and names that one, so that the proposer need not find out by itself. */
function refuseLower(node: Node, from: NodeId, ballot: Ballot): boolean {
  const { promised } = node.state;
  if (promised === null || compareBallots(ballot, promised) >= 0) return false;
  send(node, from, { type: 'refused', ballot, promised });
  return true;
}

/** Votes from a place on, as many as fit into a message; and where to go on. */
function votesFrom({ state, options }: Node, from: number): { from: number; votes: Vote[]; next: number | null } {
  const { log } = state;
  const votes: Vote[] = [];
  let bytes = 0;
  for (let index = from; index <= lastIndex(log); index++) {
    const entry = entryAt(log, index);
    if (entry === null) continue;
    bytes += entryBytes(entry);
    if (bytes > options.maxAcceptBytes && votes.length > 0) return { from, votes, next: index };
    votes.push({ ballot: ballotAt(log, index)!, entry });
  }
  return { from, votes, next: null };
}

/**
 * Phase 2b: accept unless a higher ballot was promised, and promise the ballot by that. Then learn: what the leader says
 * to be chosen is what it proposed, so a vote in its ballot is one for the chosen value.
 */
export function handleAccept(node: Node, from: NodeId, message: Accept): void {
  const { state } = node;
  const { ballot, entries, round } = message;
  if (isOutdated(node, from, message) || refuseLower(node, from, ballot)) return;
  promise(node, ballot);
  enterBallot(state, ballot);
  becomeFollower(node, from);
  state.leaderContact = node.now;
  resetElectionTimer(node);
  if (node.quorums === null && lastIndex(state.log) === 0) join(node, message);
  const missing = isBehind(node) ? NO_ENTRIES : missingOf(node, entries);
  if (missing.length > 0) accept(node, missing);
  learn(node, Math.min(message.chosenIndex, state.acceptedIndex));
  if (round > 0) {
    saveChosen(node);
    send(node, from, { type: 'accepted', ballot, acceptedIndex: storedIndex(state), round });
  } else if (entries.length > 0) node.turn.accepted = true;
}

/**
 * Whether this comes from a leader of former members, who does not know of the change after which he votes no more, while those
 * who are members since have a leader. He learns it from those who made him one, and must not depose the other.
 */
function isOutdated(node: Node, from: NodeId, { chosenIndex }: Accept): boolean {
  const { state } = node;
  if (from === state.leader || isVoter(node, from) || !leaderIsAlive(node)) return false;
  return chosenIndex < currentMembership(state).index;
}

/**
 * Whether as much waits for the disk as a leader may have open. A leader that others keep up with sends on, and nothing but this
 * bounds what piles up here; what is not taken counts as lost, and comes again.
 */
function isBehind({ state, options }: Node): boolean {
  let bytes = 0;
  for (let i = 0; i < state.unstored.length; i++) bytes += state.unstored[i]!.bytes;
  return bytes >= options.maxOpenBytes;
}

/** What of these entries is not accepted in the ballot yet, nor known to be chosen: as a rule all. */
function missingOf({ state }: Node, entries: readonly LogEntry[]): readonly LogEntry[] {
  const { log, ballot, chosenIndex } = state;
  const last = lastIndex(log);
  const first = entries[0]?.index ?? 0;
  if (first > last && first + entries.length <= last + MAX_GAP) return entries;
  return entries.filter(({ index }) => {
    if (index <= chosenIndex || index > last + MAX_GAP) return false;
    return compareBallots(ballotAt(log, index), ballot) !== 0;
  });
}

/** One answer for all votes of the turn, once they are durable. */
export function sendAccepted(node: Node): void {
  const { state, turn } = node;
  if (!turn.accepted || state.leader === null) return;
  const { ballot, acceptedIndex, unstored } = state;
  const message = { type: 'accepted', ballot: ballot!, acceptedIndex, round: 0 } as const;
  send(node, state.leader, message, unstored.at(-1)?.write);
}
