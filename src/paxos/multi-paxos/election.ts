/**
 * Leader election in Multi-Paxos, which is phase 1 for all undecided log indexes at once. A candidate collects
 * promises, along with the acceptors' earlier votes (`state.reported`), and proposes those entries again once it leads.
 */
import type { NodeId } from '../../core/node-id.ts';
import { newWindow } from '../../host/consensus/send-window.ts';
import { isQuorum } from '../../quorum/decide.ts';
import { ballotAbove, compareBallots, type Ballot } from '../ballot.ts';
import { predatesJoin, promise } from './acceptor.ts';
import { accept, diskStalled, send, type Node } from './context.ts';
import { entryBytes, type LogEntry, type Vote } from './entry.ts';
import type { Promised, Refused } from './messages.ts';
import { propose } from './proposer.ts';
import {
  becomeFollower,
  endBallot,
  isVoter,
  otherMembers,
  otherVoters,
  ownsLastBallot,
  resetElectionTimer,
} from './roles.ts';
import { currentMembership, enterBallot, type PeerState, type PromiseState } from './state.ts';
import { ballotAt, entryAt, lastIndex } from './vote-log.ts';

/** A candidate that lacks more entries than this gives up, because it would have to hold them all in memory. */
const MAX_REPORTED = 1 << 20;

/** How many more election timeouts a candidate waits for a page of votes once a quorum has answered it. */
const PAGE_TIMEOUTS = 4;

/**
 * Starts an election, if this node is able to lead. Called when no leader has been heard from. A node whose last ballot
 * has failed starts with a pre-vote, so a node that cannot win disturbs the others at most once.
 */
export function campaign(node: Node): void {
  resetElectionTimer(node);
  becomeFollower(node, null);
  node.state.promisePaging = null;
  if (predatesJoin(node, node.state.chosenIndex)) return;
  if (node.state.admitted && !node.state.installing && node.quorums !== null) prepare(node, ownsLastBallot(node));
}

/**
 * Starts an election at once if this node is the only voter. With `leaseReads`, the node still waits if its last
 * promise was to another node. That other node may still lead, and serve reads under a lease that this node granted
 * before restarting.
 */
export function leadIfAlone(node: Node): void {
  const { state, options } = node;
  if (state.role !== 'follower' || !isVoter(node, options.id) || node.voters.length > 1) return;
  if (!options.leaseReads || state.promised === null || state.promised.proposer === options.id) campaign(node);
}

/**
 * Phase 1a for all undecided indexes: starts a ballot above all ballots that this node has promised, started (`begun`)
 * or seen in a refusal (`heardOf`), and asks for promises. The candidate makes its own promise last, in `becomeLeader`,
 * so that a partitioned candidate can still follow the current leader when the partition heals. A leader that moves to
 * a new ballot keeps its pending requests.
 */
export function prepare(node: Node, withPreVote = false): void {
  const { state, options } = node;
  if (state.timers.election === Infinity) resetElectionTimer(node); // only a leader has no running timer
  endBallot(node);
  const ballot = ballotAbove(options.id, state.promised, state.begun, state.heardOf);
  if (ballot === null || diskStalled(node)) return becomeFollower(node, null);
  state.begun = ballot;
  node.turn.ballotsChanged = true;
  state.role = 'candidate';
  enterBallot(state, ballot);
  const from = state.chosenIndex + 1;
  for (let index = from; index <= lastIndex(state.log); index++) {
    const entry = entryAt(state.log, index);
    if (entry !== null) recordVote(node, { ballot: ballotAt(state.log, index)!, entry });
  }
  state.promises = otherVoters(node).map((id): PromiseState => ({ id, next: from }));
  state.preVotes = withPreVote ? [] : null;
  askForPromises(node);
  leadIfQuorum(node);
}

/**
 * On candidates: requests the missing promises and votes, and sets the timer to ask again. Acceptors that have sent all
 * their votes also get a request, which shows them that the election is still in progress.
 */
export function askForPromises(node: Node): void {
  const { state, options, now } = node;
  const end = state.chosenIndex + state.reported.length + 1;
  state.timers.heartbeat = now + options.heartbeatIntervalMs;
  for (const { id, next } of state.promises) {
    const request = { type: 'prepare', ballot: state.ballot!, from: next ?? end } as const;
    send(node, id, state.preVotes ? { ...request, preVote: 'request' } : request);
  }
}

/** Records a granted pre-vote. Once a quorum has granted it, sends the real `prepare` requests. */
export function handlePreVote(node: Node, from: NodeId, ballot: Ballot): void {
  const { state } = node;
  if (!state.preVotes || !isCurrent(node, ballot) || state.preVotes.includes(from) || !isVoter(node, from)) return;
  state.preVotes.push(from);
  if (!isQuorumWith(node, state.preVotes)) return;
  state.preVotes = null;
  extendElectionTimer(node, true);
  askForPromises(node);
}

/**
 * Restarts the election timer. If a quorum has answered (`canWin`), the timeout is extended, because a large page of
 * votes may be slow to arrive.
 */
function extendElectionTimer(node: Node, canWin: boolean): void {
  resetElectionTimer(node);
  if (canWin) node.state.timers.election += PAGE_TIMEOUTS * node.options.electionTimeoutMs;
}

/** Whether this node and `others` form a phase 1 quorum. */
function isQuorumWith({ quorums, options }: Node, others: readonly NodeId[]): boolean {
  return isQuorum(quorums!.phase1, [...others, options.id]);
}

/** Records a reported vote. For each log index, the vote with the highest ballot wins. */
function recordVote({ state }: Node, vote: Vote): void {
  const offset = vote.entry.index - state.chosenIndex - 1;
  while (state.reported.length <= offset) state.reported.push(null);
  const highest = state.reported[offset]!;
  if (highest === null || compareBallots(vote.ballot, highest.ballot) > 0) state.reported[offset] = vote;
}

/** Whether this node is a candidate or leader in this ballot. */
function isCurrent({ state }: Node, ballot: Ballot): boolean {
  return state.role !== 'follower' && compareBallots(ballot, state.ballot) === 0;
}

/** Handles a promise with one page of votes, and requests the next page, if any. */
export function handlePromised(node: Node, from: NodeId, message: Promised): void {
  const { state } = node;
  if (state.role !== 'candidate' || !isCurrent(node, message.ballot)) return;
  const progress = state.promises.find(({ id }) => id === from);
  if (progress === undefined || progress.next !== message.from) return;
  if (message.votes.some(({ entry }) => entry.index > state.chosenIndex + MAX_REPORTED)) {
    return becomeFollower(node, null);
  }
  for (const vote of message.votes) recordVote(node, vote);
  progress.next = message.next;
  if (message.next === null) leadIfQuorum(node);
  else {
    const answered = state.promises.filter(({ next }) => next !== state.chosenIndex + 1).map(({ id }) => id);
    extendElectionTimer(node, isQuorumWith(node, answered));
    send(node, from, { type: 'prepare', ballot: message.ballot, from: message.next });
  }
}

function leadIfQuorum(node: Node): void {
  const { promises } = node.state;
  const promised = promises.filter(({ next }) => next === null).map(({ id }) => id);
  if (isQuorumWith(node, promised)) becomeLeader(node);
}

/**
 * Becomes leader after a quorum has promised. For each undecided index, proposes the value reported with the highest
 * ballot. Fills gaps with no-ops, so that later entries can be applied ("Paxos Made Simple", section 3).
 */
function becomeLeader(node: Node): void {
  const { state, options, now } = node;
  const ballot = state.ballot!;
  promise(node, ballot);
  const recovered = recoveredEntries(node, ballot);
  state.role = 'leader';
  state.snapshotAsked = false;
  state.leader = options.id;
  state.electedIn = currentMembership(state).index;
  state.startIndex = state.chosenIndex + recovered.length;
  state.settledIndex = state.chosenIndex;
  state.openBytes = recovered.reduce((sum, entry) => sum + entryBytes(entry), 0);
  state.round = 0;
  state.peers = otherMembers(node).map((id) => newPeer(node, id, state.chosenIndex + 1));
  state.preVotes = null;
  state.measuredLag = null;
  state.promises = [];
  state.reported = [];
  if (recovered.length > 0) accept(node, recovered);
  state.timers.election = Infinity;
  state.timers.quorum = now + options.electionTimeoutMs;
  state.timers.heartbeat = now;
  const { waiting } = state;
  state.waiting = [];
  for (const { id, payloads } of waiting) propose(node, id, payloads);
}

/**
 * The entries that a new leader proposes first: the reported entries, with no-ops in the gaps. In a new log, the first
 * gap gets the state machine's `firstCommand` instead of a no-op, because a former leader may have proposed it there,
 * ahead of other commands. If a reported command comes before any gap, `firstCommand` is not added.
 *
 * The list ends at the first membership change. Later indexes need the promises of the new members, which are requested
 * once the change is chosen.
 */
function recoveredEntries({ state }: Node, ballot: Ballot): LogEntry[] {
  const entries: LogEntry[] = [];
  let firstCommand = state.hasCommands === false ? (state.firstCommand ?? null) : null;
  for (let offset = 0; offset < state.reported.length || firstCommand !== null; offset++) {
    const slot = { index: state.chosenIndex + 1 + offset, ballot };
    const filler: LogEntry =
      firstCommand === null ? { ...slot, type: 'noop', data: null } : { ...slot, type: 'command', data: firstCommand };
    const entry = state.reported[offset]?.entry ?? filler;
    entries.push(entry);
    if (entry.type === 'command') firstCommand = null;
    if (entry.type === 'membership') break;
  }
  return entries;
}

/**
 * The initial replication state for a member. It is not `known` until it replies in this ballot. `toldChosen` is the
 * last chosen index sent to it, and `heardAt` the time of its last reply.
 */
function newPeer({ now }: Node, id: NodeId, nextIndex: number): PeerState {
  return {
    id,
    nextIndex,
    acceptedIndex: 0,
    known: false,
    toldChosen: 0,
    catchingUp: [],
    tooLarge: 0,
    readingLog: false,
    round: 0,
    acceptedBefore: 0,
    heardAt: now,
    window: newWindow(),
  };
}

/**
 * Handles a refusal: an acceptor has promised a higher ballot. A candidate steps down, and will start above that ballot
 * if another election is needed. A leader starts a higher ballot at once, after every refusal, because its followers
 * still prefer their current leader.
 */
export function handleRefused(node: Node, { ballot, promised }: Refused): void {
  const { state } = node;
  if (compareBallots(promised, state.heardOf) > 0) state.heardOf = promised;
  if (!isCurrent(node, ballot)) return;
  if (state.leader === node.options.id) prepare(node);
  else becomeFollower(node, null);
}
