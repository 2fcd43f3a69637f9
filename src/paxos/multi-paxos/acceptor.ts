/**
 * The acceptor's side of Multi-Paxos: it promises ballots to candidates (phase 1b), and votes for a leader's entries
 * (phase 2b).
 */
import type { NodeId } from '../../core/node-id.ts';
import { isBeforeJoining, recordJoinPosition } from '../../host/consensus/joining.ts';
import { compareBallots, type Ballot } from '../ballot.ts';
import { accept, learn, readVotes, saveChosen, send, write, type Node } from './context.ts';
import { entryBytes, type LogEntry, type Vote } from './entry.ts';
import type { Accept, Prepare, Promised } from './messages.ts';
import { isFarBehind, isPageInFlight, recordPage } from './promise-pages.ts';
import { becomeFollower, isVoter, resetElectionTimer } from './roles.ts';
import { currentMembership, enterBallot, storedIndex } from './state.ts';
import { countVotesThatFit } from './too-large.ts';
import { ballotAt, entryAt, lastIndex } from './vote-log.ts';

const NO_ENTRIES: readonly LogEntry[] = [];

/**
 * Journal reads are tagged with the id of the node that they are for. This sentinel tags a read that answers a
 * candidate's `prepare`. It cannot collide, since no node has an empty id.
 */
export const CANDIDATE_READER = '';

/** How far past the end of its log an acceptor accepts entries. A leader is not expected to leave a larger gap. */
const MAX_GAP = 65_536;

/**
 * Whether this node leads, or has heard from a leader within the election timeout. If so, other candidates are ignored
 * (leader stickiness). That avoids needless repeats of phase 1, and read leases depend on it.
 */
function leaderIsAlive({ state, options, now }: Node): boolean {
  return state.leader === options.id || now - state.leaderContact < options.electionTimeoutMs;
}

/**
 * Phase 1b ("Paxos Made Simple", section 2.2, for all log indexes at once as in section 3): unless a higher ballot was
 * promised, promises this ballot and reports the votes from `message.from` on. The candidate requests them in pages.
 */
export function handlePrepare(node: Node, from: NodeId, message: Prepare): void {
  const { state } = node;
  const { ballot } = message;
  const { snapshotIndex, firstIndex, memoryFrom } = state.log;
  if (node.quorums === null) return; // this node was never a member, or has lost its journal and its promises
  if (predatesJoin(node, Math.max(state.chosenIndex, message.from - 1))) return;
  if (wasRemoved(node, from, message)) return send(node, from, { type: 'truncated', ballot, snapshotIndex });
  if (refuseLowerBallot(node, from, ballot)) return;
  const isHigher = compareBallots(ballot, state.promised) > 0;
  if (isHigher && from !== state.leader && leaderIsAlive(node)) return;
  if (message.from < firstIndex) return send(node, from, { type: 'truncated', ballot, snapshotIndex });
  if (isHigher && isRedundantCandidate(node, from, message)) return;
  if (outranks(node, ballot) || isFarBehind(node, from, message)) return;
  if (message.preVote === 'request') return answerPreVote(node, from, message);
  if (isHigher) {
    becomeFollower(node, from === state.leader ? from : null); // the current leader may start a new ballot
    promise(node, ballot);
  }
  if (isPageInFlight(node, message.from)) return resetElectionTimer(node);
  if (message.from < memoryFrom) return readForCandidate(node, from, message);
  sendPromise(node, from, { type: 'promised', ballot, ...votesFrom(node, message.from) });
}

/**
 * Whether this node is collecting promises for a higher ballot. It makes its own promise last, so without this check,
 * two simultaneous candidates would each step down for the other.
 */
function outranks({ state }: Node, ballot: Ballot): boolean {
  return state.role === 'candidate' && !state.preVotes && compareBallots(state.ballot, ballot) > 0;
}

/**
 * Grants a pre-vote, unless this node is reporting its votes in an ongoing election (`state.promisePaging`). Otherwise
 * two candidates that cannot hear each other could interrupt each other's elections forever. A non-voter always grants
 * the pre-vote: its long election timeout would keep `state.promisePaging` set long after an election has failed.
 */
function answerPreVote(node: Node, to: NodeId, request: Prepare): void {
  if (!node.state.promisePaging || !isVoter(node, node.options.id)) send(node, to, { ...request, preVote: 'granted' });
}

/**
 * Whether `chosenIndex` is from before this node joined. If the log lists this node's id as a voter at that index, it
 * means a former member with the same id, so this node must not vote.
 */
export function predatesJoin({ state, options }: Node, chosenIndex: number): boolean {
  return isBeforeJoining(state, options.id, { term: 0, index: chosenIndex });
}

/**
 * Persists the leader's chosen index when this node joins with an empty log. An `acquaintance` record stores a string
 * under a member's id.
 */
function saveJoinPosition(node: Node, { chosenIndex: index }: Accept): void {
  const { id: member } = node.options;
  const save = (encoded: string): number => write(node, { type: 'acquaintance', member, identity: encoded });
  recordJoinPosition(node.state, member, { term: 0, index }, save);
}

/**
 * Whether a candidate is no longer a voter, has missed that change, and can learn it from this node's checkpoint.
 * Otherwise the candidate would keep campaigning, and disrupt the elections of the voters.
 */
function wasRemoved(node: Node, candidate: NodeId, { from }: Prepare): boolean {
  const { index } = currentMembership(node.state);
  return from <= index && index <= node.state.log.snapshotIndex && !isVoter(node, candidate);
}

/**
 * Whether to ignore a candidate that is not a voter, because this node is a voter, is at least as up to date, and can
 * campaign itself. Non-voters do not see each other's campaigns, so they could preempt each other's ballots forever
 * (dueling proposers).
 */
function isRedundantCandidate(node: Node, candidate: NodeId, { from }: Prepare): boolean {
  const { state, options } = node;
  if (candidate === state.leader || from > state.chosenIndex + 1) return false;
  return isVoter(node, options.id) && !isVoter(node, candidate);
}

/**
 * Sends a candidate as many votes as fit into one message. If not even the first vote fits, the candidate cannot count
 * this node's promise, so the election timer is not reset. If the checkpoint covers that vote, the candidate is told to
 * fetch the checkpoint.
 */
function sendPromise(node: Node, to: NodeId, { votes: allVotes, ...message }: Promised): void {
  const { snapshotIndex } = node.state.log;
  const fittingCount = countVotesThatFit(node, to, allVotes);
  if (allVotes.length > 0 && fittingCount === 0) {
    if (allVotes[0]!.entry.index <= snapshotIndex)
      send(node, to, { type: 'truncated', ballot: message.ballot, snapshotIndex });
    return;
  }
  resetElectionTimer(node); // the candidate is making progress
  const next = fittingCount < allVotes.length ? allVotes[fittingCount]!.entry.index : message.next;
  const page = { ...message, votes: allVotes.slice(0, fittingCount), next };
  send(node, to, page);
  recordPage(node, to, page);
}

/**
 * Reads votes that are no longer in memory from the journal. `state.telling` holds the pending request, so only the
 * latest candidate to ask gets a reply.
 */
function readForCandidate(node: Node, to: NodeId, { ballot, from }: Prepare): void {
  node.state.telling = { to, ballot, from };
  readVotes(node, CANDIDATE_READER, from, node.options.maxAcceptBytes);
}

/**
 * Sends a candidate the entries that were read from the journal. They are reported as votes in the candidate's own
 * ballot, so they win over all other votes. That is safe, because only chosen entries are evicted from memory.
 */
export function handleCandidateLogRead(node: Node, entries: readonly LogEntry[]): void {
  const { telling: request, promised } = node.state;
  node.state.telling = null;
  if (request === null || entries[0]?.index !== request.from || compareBallots(request.ballot, promised) !== 0) return;
  const { to, ballot, from } = request;
  const votes = entries.map((entry): Vote => ({ ballot, entry }));
  sendPromise(node, to, { type: 'promised', ballot, from, votes, next: from + entries.length });
}

/** Raises the promised ballot. From now on this acceptor refuses all lower ballots. */
export function promise({ state, turn }: Node, ballot: Ballot): void {
  if (compareBallots(ballot, state.promised) <= 0) return;
  state.promised = ballot;
  state.promisePaging = null;
  turn.ballotsChanged = true;
}

/**
 * Refuses a ballot below the promised ballot, and returns `true` in that case. The reply tells the proposer which
 * ballot to exceed.
 */
function refuseLowerBallot(node: Node, from: NodeId, ballot: Ballot): boolean {
  const { promised } = node.state;
  if (promised === null || compareBallots(ballot, promised) >= 0) return false;
  send(node, from, { type: 'refused', ballot, promised });
  return true;
}

/** Returns as many votes from index `from` on as fit into a message, and the index of the next page. */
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
 * Phase 2b: accepts the entries unless a higher ballot was promised. Accepting also promises the ballot.
 *
 * Then learns the chosen entries. The leader announces only its own proposals as chosen, so up to the leader's chosen
 * index, a vote in the leader's ballot holds the chosen value.
 */
export function handleAccept(node: Node, from: NodeId, message: Accept): void {
  const { state } = node;
  const { ballot, entries, round } = message;
  if (isStaleLeader(node, from, message) || refuseLowerBallot(node, from, ballot)) return;
  promise(node, ballot);
  enterBallot(state, ballot);
  becomeFollower(node, from);
  state.leaderContact = node.now;
  state.promisePaging = null;
  state.measuredLag = null;
  resetElectionTimer(node);
  if (node.quorums === null && lastIndex(state.log) === 0) saveJoinPosition(node, message);
  const missing = isDiskBehind(node) ? NO_ENTRIES : missingEntries(node, entries);
  if (missing.length > 0) accept(node, missing);
  learn(node, Math.min(message.chosenIndex, state.acceptedIndex));
  if (round > 0) {
    saveChosen(node);
    send(node, from, { type: 'accepted', ballot, acceptedIndex: storedIndex(state), round });
  } else if (entries.length > 0) node.turn.accepted = true;
}

/**
 * Whether the sender is a stale leader: it has missed the membership change that removed it as a voter, and the new
 * members have a live leader. The stale leader must not depose that leader, and will learn of the change from the
 * members that elected it.
 */
function isStaleLeader(node: Node, from: NodeId, { chosenIndex }: Accept): boolean {
  const { state } = node;
  if (from === state.leader || isVoter(node, from) || !leaderIsAlive(node)) return false;
  return chosenIndex < currentMembership(state).index;
}

/**
 * Whether the votes that wait for the disk have reached `maxOpenBytes`. The leader keeps sending as long as a quorum
 * keeps up, so nothing else limits this node's backlog. Entries ignored for this reason count as lost, and are resent.
 */
function isDiskBehind({ state, options }: Node): boolean {
  let bytes = 0;
  for (let i = 0; i < state.unstored.length; i++) bytes += state.unstored[i]!.bytes;
  return bytes >= options.maxOpenBytes;
}

/**
 * The entries of a message that still need a vote, usually all of them. Excludes entries that are chosen, already
 * accepted in this ballot, or more than `MAX_GAP` past the end of the log.
 */
function missingEntries({ state }: Node, entries: readonly LogEntry[]): readonly LogEntry[] {
  const { log, ballot, chosenIndex } = state;
  const last = lastIndex(log);
  const first = entries[0]?.index ?? 0;
  if (first > last && first + entries.length <= last + MAX_GAP) return entries;
  return entries.filter(({ index }) => {
    if (index <= chosenIndex || index > last + MAX_GAP) return false;
    return compareBallots(ballotAt(log, index), ballot) !== 0;
  });
}

/** Sends the leader one reply for all votes cast in this batch of inputs, once they are durable. */
export function sendAccepted(node: Node): void {
  const { state, turn } = node;
  if (!turn.accepted || state.leader === null) return;
  const { ballot, acceptedIndex, unstored } = state;
  const message = { type: 'accepted', ballot: ballot!, acceptedIndex, round: 0 } as const;
  send(node, state.leader, message, unstored.at(-1)?.write);
}
