/**
 * Leader election in Raft, with pre-votes. Figures and sections refer to the Raft paper, and "thesis" to Diego Ongaro's
 * dissertation.
 */
import type { NodeId } from '../core/node-id.ts';
import {
  isEligible,
  endsBeforeJoin,
  isUpToDate,
  lastEntry,
  leaderIsAlive,
  mayBeRemoved,
  mayVote,
  tallyVotes,
} from './leader-log/candidates.ts';
import { send, type Server } from './leader-log/context.ts';
import { diskStalled } from './leader-log/durability.ts';
import { becomeLeader } from './leader-log/leader.ts';
import { notifyRemoved } from './leader-log/membership.ts';
import type { Protocol } from './leader-log/protocol.ts';
import {
  becomeFollower,
  randomizeElectionTimeout,
  memberIds,
  resetElectionTimer,
  voterIds,
} from './leader-log/roles.ts';
import type { PreVote, PreVoteReply, RequestVote, RequestVoteReply, VoteMessage } from './messages.ts';
import type { ResolvedRaftOptions } from './options.ts';
import type { RaftState, Role } from './state.ts';

type Raft = Server<RaftState, ResolvedRaftOptions>;

/** Raft elects a leader with one vote per server and term, and commits the entries that a majority has stored. */
export const RAFT: Protocol<Raft, VoteMessage> = { receive, electionTimeout, campaign };

/** Rules for all servers (figure 2): first compare the terms, then handle the message. */
function receive(raft: Raft, from: NodeId, message: VoteMessage): void {
  const { type, term } = message;
  const { currentTerm } = raft.state;
  if (type === 'preVote' || type === 'requestVote') notifyRemoved(raft, from);
  if (type === 'preVote') return handlePreVote(raft, from, message);
  if (term < currentTerm && type === 'requestVote') return sendVoteReply(raft, from, false);
  if (term < currentTerm && type === 'requestVoteReply') return;
  if (term > currentTerm) {
    if (type === 'requestVote' && !message.transfer && leaderIsAlive(raft)) return; // thesis, section 4.2.3
    // Ignore replies from non-members. A vote request is accepted from any server, because the candidate may have been
    // added by a configuration that this server has not received yet.
    if (type !== 'requestVote' && !memberIds(raft).includes(from)) return;
    becomeFollower(raft, term, null);
  }
  if (type === 'requestVote') handleRequestVote(raft, from, message);
  else if (type === 'requestVoteReply') handleRequestVoteReply(raft, from, message);
  else handlePreVoteReply(raft, from, message);
}

/**
 * No leader was heard from for an election timeout: followers and candidates start a new election (section 5.2).
 * Learners and servers that may have been removed send a pre-vote too. They ignore the votes, but a removed server
 * learns of its removal this way.
 */
function electionTimeout(raft: Raft): void {
  if (isEligible(raft)) {
    if (!diskStalled(raft)) return campaign(raft, false);
  } else if (mayBeRemoved(raft)) {
    askVoters(raft, preVote(raft.state));
  }
  raft.state.leader = null; // presume the leader gone, so that reads do not wait for it
  randomizeElectionTimeout(raft);
}

/** Starts an election. A leadership transfer skips the pre-vote (thesis, section 3.10). */
function campaign(raft: Raft, transfer: boolean): void {
  randomizeElectionTimeout(raft);
  // There is no next term; only forged messages can raise the term this far.
  if (raft.state.currentTerm >= Number.MAX_SAFE_INTEGER) return;
  if (endsBeforeJoin(raft, lastEntry(raft.state))) return;
  if (raft.options.preVote && !transfer) becomePreCandidate(raft);
  else becomeCandidate(raft, transfer);
}

/** Asks whether this server could win an election, without raising the term (thesis, section 9.6). */
function becomePreCandidate(raft: Raft): void {
  askForVotes(raft, 'preCandidate', preVote(raft.state));
}

function preVote(state: RaftState): PreVote {
  return { type: 'preVote', term: state.currentTerm + 1, ...lastEntry(state) };
}

/** On conversion to candidate: increment the term, vote for self, reset the timer, ask for votes (figure 2). */
function becomeCandidate(raft: Raft, transfer: boolean): void {
  const { state } = raft;
  state.currentTerm++;
  state.votedFor = raft.options.id;
  raft.turn.hardStateChanged = true;
  askForVotes(raft, 'candidate', { type: 'requestVote', term: state.currentTerm, ...lastEntry(state), transfer });
}

function askForVotes(raft: Raft, role: Role, message: PreVote | RequestVote): void {
  const { state } = raft;
  state.role = role;
  state.leader = null;
  state.votes = { [raft.options.id]: true };
  askVoters(raft, message);
  countVotes(raft);
}

function askVoters(raft: Raft, message: PreVote | RequestVote): void {
  for (const voter of voterIds(raft)) if (voter !== raft.options.id) send<VoteMessage>(raft, voter, message);
}

function countVotes(raft: Raft): void {
  const result = tallyVotes(raft);
  if (result === 'won') {
    if (raft.state.role === 'preCandidate') becomeCandidate(raft, false);
    else becomeLeader(raft);
  } else if (result === 'lost') {
    becomeFollower(raft, raft.state.currentTerm, null); // and wait for the next election timeout
  }
}

/** Grants a {@link PreVote} if this server would vote for the sender and has no live leader. Changes no state. */
function handlePreVote(raft: Raft, from: NodeId, message: PreVote): void {
  const term = raft.state.currentTerm;
  const granted = message.term > term && mayVote(raft) && isUpToDate(raft, message) && !leaderIsAlive(raft);
  send<VoteMessage>(raft, from, { type: 'preVoteReply', term, campaignTerm: message.term, granted });
}

/** Counts a pre-vote, if this server is still a pre-candidate for that term. */
function handlePreVoteReply(raft: Raft, from: NodeId, message: PreVoteReply): void {
  const { state } = raft;
  if (state.role === 'preCandidate' && message.campaignTerm === state.currentTerm + 1) {
    recordVote(raft, from, message.granted);
  }
}

/** RequestVote RPC, receiver (figure 2): one vote per term, for the first candidate with an up-to-date log. */
function handleRequestVote(raft: Raft, from: NodeId, message: RequestVote): void {
  const { state } = raft;
  const canVote = state.votedFor === null || state.votedFor === from;
  const needsLeader = message.transfer || !leaderIsAlive(raft);
  const voteGranted = canVote && needsLeader && mayVote(raft) && isUpToDate(raft, message);
  if (voteGranted) {
    if (state.votedFor === null) raft.turn.hardStateChanged = true;
    state.votedFor = from;
    if (state.timers.election < Infinity) resetElectionTimer(raft); // a removed server's timer stays off
  }
  sendVoteReply(raft, from, voteGranted);
}

/** Tells a candidate of this or an older term whether it has this server's vote. */
function sendVoteReply(raft: Raft, to: NodeId, voteGranted: boolean): void {
  send<VoteMessage>(raft, to, { type: 'requestVoteReply', term: raft.state.currentTerm, voteGranted });
}

/** Counts a vote of the current term. */
function handleRequestVoteReply(raft: Raft, from: NodeId, message: RequestVoteReply): void {
  if (raft.state.role === 'candidate') recordVote(raft, from, message.voteGranted);
}

/** Records a voter's answer. Other senders are ignored: they do not count, and `votes` could grow without limit. */
function recordVote(raft: Raft, from: NodeId, granted: boolean): void {
  if (!voterIds(raft).includes(from)) return;
  raft.state.votes[from] = granted;
  countVotes(raft);
}
