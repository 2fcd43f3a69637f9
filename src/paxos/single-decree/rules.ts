/**
 * The rules of single-decree Paxos; sections refer to "Paxos Made Simple". `state.wanted` is the value that this node
 * is trying to get chosen. An inquiry is a periodic message that asks for the chosen value and announces this node's
 * journal identity. A node votes only once it is `admitted`, normally after all other members have confirmed that
 * identity.
 */
import type { NodeId } from '../../core/node-id.ts';
import { nextRandom } from '../../core/random.ts';
import { exponentialMs } from '../../core/waiting/index.ts';
import { isQuorum } from '../../quorum/decide.ts';
import { ballotAbove, compareBallots } from '../ballot.ts';
import { conflictsWithVote, promise } from './acceptor.ts';
import { handleInquiry, inquire, isIntroduced, handleInquiryReply, setAdmitted } from './admission.ts';
import { othersOf, output, sendDurably, broadcast, write, type PaxosContext } from './context.ts';
import { isChosen, recordAccepted } from './learner.ts';
import type { Accept, Accepted, PaxosMessage, Prepare, PromiseReply, Refused } from './messages.ts';

/** The maximum number of times that the timeout of an attempt doubles. */
const MAX_DOUBLINGS = 6;

/** Handles a message from a member. */
export function receive(paxos: PaxosContext, from: NodeId, message: PaxosMessage): void {
  if (message.type === 'chosen') return learn(paxos, message.value);
  if (paxos.state.chosen !== null) return replyWithChosen(paxos, from, message);
  switch (message.type) {
    case 'prepare':
      return handlePrepare(paxos, from, message);
    case 'promise':
      return handlePromise(paxos, from, message);
    case 'accept':
      return handleAccept(paxos, from, message);
    case 'accepted':
      return handleAccepted(paxos, from, message);
    case 'refused':
      return backOff(paxos, message);
    case 'inquiry':
      return handleInquiry(paxos, from, message);
    case 'inquiryReply':
      return handleInquiryReply(paxos, from, message);
  }
}

/** Once the chosen value is known, answers every request with that value. */
function replyWithChosen(paxos: PaxosContext, to: NodeId, { type }: PaxosMessage): void {
  const { chosen } = paxos.state;
  const isRequest = type === 'prepare' || type === 'accept' || type === 'inquiry';
  if (isRequest) sendDurably(paxos, to, { type: 'chosen', value: chosen! });
}

/** Handles a proposal from the host. If the host proposes several values, only the first is used. */
export function propose(paxos: PaxosContext, value: Uint8Array): void {
  const { state } = paxos;
  if (state.chosen !== null) return output(paxos, { type: 'chosen', value: state.chosen });
  state.wanted ??= value;
}

/** Runs at the end of each step: delivers this node's messages to itself, and starts a due inquiry or attempt. */
export function finishStep(paxos: PaxosContext): void {
  const { state, options, now } = paxos;
  while (state.toSelf.length > 0 && state.toSelf[0]!.after <= state.storedCount) {
    receive(paxos, options.id, state.toSelf.shift()!.message);
  }
  if (state.chosen !== null) {
    state.timers = { attempt: Infinity, inquiry: Infinity };
    return;
  }
  if (now >= state.timers.inquiry) {
    reproposeAccepted(paxos);
    inquire(paxos);
  }
  if (!state.admitted && isIntroduced(paxos)) setAdmitted(paxos, true);
  if (!state.admitted || state.wanted === null) return;
  if (state.attempt === null || now >= state.timers.attempt) startAttempt(paxos);
}

/**
 * Proposes the value that this acceptor accepted, if no decision has arrived in time. The original proposer may have
 * crashed, and the value may be chosen although no node knows that. To find out, a learner "can have a proposer issue a
 * proposal" (section 2.3). A node that has just started sends an inquiry first.
 */
function reproposeAccepted({ state }: PaxosContext): void {
  const { acceptor, timers } = state;
  if (acceptor.accepted !== null && timers.inquiry !== -Infinity) state.wanted ??= acceptor.accepted.value;
}

/**
 * Phase 1 (a): picks a ballot above all known ballots, and sends a prepare request to all acceptors. This node promises
 * first, and the requests wait until that promise is durable, so the node never reuses a ballot after a restart.
 */
function startAttempt(paxos: PaxosContext): void {
  const { state, options, rules, now } = paxos;
  // This node's messages to itself stay queued until earlier writes are durable. If some are still queued, the disk is
  // stalled, and a new attempt would only add to the queue.
  const isDiskStalled = state.toSelf.length > 0;
  if (!isDiskStalled) state.attempts++;
  state.timers.attempt = now + attemptTimeoutMs(paxos);
  if (isDiskStalled) return;
  const { promised, accepted } = state.acceptor;
  if (rules.hasFastRound && promised === null && accepted === null) return startFastRound(paxos);
  const ballot = ballotAbove(options.id, promised, state.attempt?.outbid ?? null);
  if (ballot === null) return;
  state.attempt = { ballot, promises: {}, value: null, outbid: null };
  handlePrepare(paxos, options.id, { type: 'prepare', ballot });
  for (const other of othersOf(options)) sendDurably(paxos, other, { type: 'prepare', ballot });
}

/**
 * Starts the fast round, which needs no phase 1. The requests wait until this node's own vote is durable, so the node
 * never proposes a second value in the fast round.
 */
function startFastRound(paxos: PaxosContext): void {
  const { state, options } = paxos;
  const value = state.wanted!;
  state.attempt = { ballot: null, promises: {}, value, outbid: null };
  handleAccept(paxos, options.id, { type: 'accept', ballot: null, value });
  for (const other of othersOf(options)) sendDurably(paxos, other, { type: 'accept', ballot: null, value });
}

function attemptTimeoutMs({ state, options }: PaxosContext): number {
  return exponentialMs(options.attemptMs, Math.min(state.attempts - 1, MAX_DOUBLINGS));
}

/**
 * Phase 1 (b): promises the ballot unless a higher ballot was promised, and replies with the last accepted proposal.
 */
function handlePrepare(paxos: PaxosContext, from: NodeId, { ballot }: Prepare): void {
  const { state } = paxos;
  if (!state.admitted) return;
  const promised = promise(state.acceptor, ballot);
  if (promised === null) return refuse(paxos, from, ballot);
  if (compareBallots(ballot, state.acceptor.promised) > 0) write(paxos, { type: 'promised', ballot });
  state.acceptor = promised;
  sendDurably(paxos, from, { type: 'promise', ballot, accepted: promised.accepted });
}

/**
 * Phase 2 (a): once a quorum has promised the current ballot, proposes the value that may already be chosen, or else
 * this node's own value.
 */
function handlePromise(paxos: PaxosContext, from: NodeId, promised: PromiseReply): void {
  const { state, options, rules } = paxos;
  const { attempt } = state;
  if (attempt === null || attempt.value !== null || compareBallots(promised.ballot, attempt.ballot) !== 0) return;
  attempt.promises[from] = promised.accepted;
  if (!isQuorum(options.quorums.phase1, Object.keys(attempt.promises))) return;
  const value = rules.valueToKeep(attempt.promises) ?? state.wanted!;
  attempt.value = value;
  const proposal: Accept = { type: 'accept', ballot: attempt.ballot, value };
  broadcast(paxos, proposal);
  handleAccept(paxos, options.id, proposal);
}

/** Phase 2 (b): accepts the proposal if the acceptor's rules allow it, and replies once the vote is durable. */
function handleAccept(paxos: PaxosContext, from: NodeId, { ballot, value }: Accept): void {
  const { state, options, rules, now } = paxos;
  if (!state.admitted) return;
  const before = state.acceptor.accepted;
  const accepted = rules.accept(state.acceptor, { ballot, value });
  if (accepted === null) return refuse(paxos, from, ballot);
  if (conflictsWithVote(state.acceptor, { ballot, value })) return; // forged: a ballot has one value
  const isNew = before === null || compareBallots(ballot, before.ballot) > 0;
  if (isNew) write(paxos, { type: 'accepted', ballot, value });
  state.acceptor = accepted;
  state.timers.inquiry = now + options.inquiryMs; // a proposer is active, so do not compete yet
  sendDurably(paxos, from, { type: 'accepted', ballot });
}

/**
 * Counts a vote, and announces the value once it is chosen. The proposer is the distinguished learner of its own
 * ballots (section 2.3).
 */
function handleAccepted(paxos: PaxosContext, from: NodeId, { ballot }: Accepted): void {
  const { state, rules } = paxos;
  const { attempt, acceptances } = state;
  recordAccepted(acceptances, from, ballot);
  if (attempt === null || attempt.value === null) return;
  if (!isChosen(acceptances, attempt.ballot, rules.acceptors(attempt.ballot))) return;
  broadcast(paxos, { type: 'chosen', value: attempt.value });
  learn(paxos, attempt.value);
}

function refuse(paxos: PaxosContext, to: NodeId, ballot: Refused['ballot']): void {
  sendDurably(paxos, to, { type: 'refused', ballot, promised: paxos.state.acceptor.promised });
}

/**
 * Handles a refusal: another proposer has preempted this ballot. The next attempt starts after a random fraction of the
 * current timeout. Until then the current attempt can still succeed, if the other acceptors form a quorum.
 */
function backOff(paxos: PaxosContext, { ballot, promised }: Refused): void {
  const { state, now } = paxos;
  const { attempt, timers } = state;
  if (attempt === null || compareBallots(ballot, attempt.ballot) !== 0) return;
  if (compareBallots(promised, attempt.outbid) > 0) attempt.outbid = promised;
  timers.attempt = Math.min(timers.attempt, now + nextRandom(state.random) * attemptTimeoutMs(paxos));
}

/** Records the chosen value. From now on the node only answers requests with that value. */
function learn(paxos: PaxosContext, value: Uint8Array): void {
  const { state } = paxos;
  if (state.chosen !== null) return;
  state.chosen = value;
  state.wanted = null;
  state.attempt = null;
  state.acceptances = {};
  state.toSelf = [];
  write(paxos, { type: 'chosen', value });
  output(paxos, { type: 'chosen', value });
}
