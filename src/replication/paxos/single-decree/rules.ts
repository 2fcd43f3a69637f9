import type { NodeId } from '../../../base/core/node-id.js';
import { nextRandom } from '../../../base/core/random.js';
import { isQuorum } from '../../../base/quorum/decide.js';
import { doubled } from '../../../base/waiting/index.js';
import { ballotAbove, compareBallots } from '../ballot.js';
import { promise } from './acceptor.js';
import { answerInquiry, inquire, isIntroduced, noteIntroduction, setAdmitted } from './admission.js';
import { othersOf, output, sendDurably, tellOthers, write, type Paxos } from './context.js';
import { isChosen, noteAccepted } from './learner.js';
import type { Accept, Accepted, PaxosMessage, Prepare, PromiseReply, Refused } from './messages.js';

/** How often the time for an attempt doubles. */
const MAX_DOUBLINGS = 6;

/** A message of a member arrived. */
export function receive(paxos: Paxos, from: NodeId, message: PaxosMessage): void {
  if (message.type === 'chosen') return learn(paxos, message.value);
  if (paxos.state.chosen !== null) return tellChosen(paxos, from, message);
  switch (message.type) {
    case 'prepare':
      return answerPrepare(paxos, from, message);
    case 'promise':
      return countPromise(paxos, from, message);
    case 'accept':
      return answerAccept(paxos, from, message);
    case 'accepted':
      return countAccepted(paxos, from, message);
    case 'refused':
      return backOff(paxos, message);
    case 'inquiry':
      return answerInquiry(paxos, from, message);
    case 'inquiryReply':
      return noteIntroduction(paxos, from, message);
  }
}

/** Every question has the same answer once a value is known to be chosen. */
function tellChosen(paxos: Paxos, to: NodeId, { type }: PaxosMessage): void {
  const { chosen } = paxos.state;
  const asks = type === 'prepare' || type === 'accept' || type === 'inquiry';
  if (asks) sendDurably(paxos, to, { type: 'chosen', value: chosen! });
}

/** The host asks that a value be chosen. Of several values that it asks for, the first counts. */
export function propose(paxos: Paxos, value: Uint8Array): void {
  const { state } = paxos;
  if (state.chosen !== null) return output(paxos, { type: 'chosen', value: state.chosen });
  state.wanted ??= value;
}

/** What is due: at the end of each step. */
export function proceed(paxos: Paxos): void {
  const { state, options, now } = paxos;
  while (state.toSelf.length > 0 && state.toSelf[0]!.after <= state.storedCount) {
    receive(paxos, options.id, state.toSelf.shift()!.message);
  }
  if (state.chosen !== null) {
    state.timers = { attempt: Infinity, inquiry: Infinity };
    return;
  }
  if (now >= state.timers.inquiry) {
    finishWhatWasBegun(paxos);
    inquire(paxos);
  }
  if (!state.admitted && isIntroduced(paxos)) setAdmitted(paxos, true);
  if (!state.admitted || state.wanted === null) return;
  if (state.attempt === null || now >= state.timers.attempt) attempt(paxos);
}

/**
 * An acceptor has accepted a value and does not hear what came of it: its proposer may be gone, and the value be chosen
 * without anybody knowing. To find out, "it can have a proposer issue a proposal" (section 2.3). One that has just started
 * asks first.
 */
function finishWhatWasBegun({ state }: Paxos): void {
  const { acceptor, timers } = state;
  if (acceptor.accepted !== null && timers.inquiry !== -Infinity) state.wanted ??= acceptor.accepted.value;
}

/**
 * Phase 1 (a): chooses a ballot above all that it knows of, and asks all acceptors for a promise. The first to promise is
 * this node itself, and nobody hears of the ballot before that is durable: so no later run of it uses the ballot again.
 */
function attempt(paxos: Paxos): void {
  const { state, options, rules, now } = paxos;
  const diskHangs = state.toSelf.length > 0; // then it gets no more to write
  if (!diskHangs) state.attempts++;
  state.timers.attempt = now + longestAttempt(paxos);
  if (diskHangs) return;
  const { promised, accepted } = state.acceptor;
  if (rules.hasFastRound && promised === null && accepted === null) return attemptFast(paxos);
  const ballot = ballotAbove(options.id, promised, state.attempt?.outbid ?? null);
  if (ballot === null) return;
  state.attempt = { ballot, promises: {}, value: null, outbid: null };
  answerPrepare(paxos, options.id, { type: 'prepare', ballot });
  for (const other of othersOf(options)) sendDurably(paxos, other, { type: 'prepare', ballot });
}

/** The fast round needs no phase 1. Its vote for itself is durable first, so that it proposes one value there, ever. */
function attemptFast(paxos: Paxos): void {
  const { state, options } = paxos;
  const value = state.wanted!;
  state.attempt = { ballot: null, promises: {}, value, outbid: null };
  answerAccept(paxos, options.id, { type: 'accept', ballot: null, value });
  for (const other of othersOf(options)) sendDurably(paxos, other, { type: 'accept', ballot: null, value });
}

function longestAttempt({ state, options }: Paxos): number {
  return doubled(options.attemptMs, Math.min(state.attempts - 1, MAX_DOUBLINGS));
}

/** Phase 1 (b). */
function answerPrepare(paxos: Paxos, from: NodeId, { ballot }: Prepare): void {
  const { state } = paxos;
  if (!state.admitted) return;
  const promised = promise(state.acceptor, ballot);
  if (promised === null) return refuse(paxos, from, ballot);
  if (compareBallots(ballot, state.acceptor.promised) > 0) write(paxos, { type: 'promised', ballot });
  state.acceptor = promised;
  sendDurably(paxos, from, { type: 'promise', ballot, accepted: promised.accepted });
}

/** Phase 2 (a): when a quorum has promised this very ballot, proposes the value that may have been chosen, or its own. */
function countPromise(paxos: Paxos, from: NodeId, promised: PromiseReply): void {
  const { state, options, rules } = paxos;
  const { attempt } = state;
  if (attempt === null || attempt.value !== null || compareBallots(promised.ballot, attempt.ballot) !== 0) return;
  attempt.promises[from] = promised.accepted;
  if (!isQuorum(options.quorums.phase1, Object.keys(attempt.promises))) return;
  const value = rules.valueToKeep(attempt.promises) ?? state.wanted!;
  attempt.value = value;
  const proposal: Accept = { type: 'accept', ballot: attempt.ballot, value };
  tellOthers(paxos, proposal);
  answerAccept(paxos, options.id, proposal);
}

/** Phase 2 (b). */
function answerAccept(paxos: Paxos, from: NodeId, { ballot, value }: Accept): void {
  const { state, options, rules, now } = paxos;
  if (!state.admitted) return;
  const before = state.acceptor.accepted;
  const accepted = rules.accept(state.acceptor, { ballot, value });
  if (accepted === null) return refuse(paxos, from, ballot);
  const isNew = before === null || compareBallots(ballot, before.ballot) > 0;
  if (isNew) write(paxos, { type: 'accepted', ballot, value });
  state.acceptor = accepted;
  state.timers.inquiry = now + options.inquiryMs; // its proposer is at work
  sendDurably(paxos, from, { type: 'accepted', ballot });
}

/** The proposer is the distinguished learner of its ballots (section 2.3): it counts, and tells the others. */
function countAccepted(paxos: Paxos, from: NodeId, { ballot }: Accepted): void {
  const { state, rules } = paxos;
  const { attempt, acceptances } = state;
  noteAccepted(acceptances, from, ballot);
  if (attempt === null || attempt.value === null) return;
  if (!isChosen(acceptances, attempt.ballot, rules.acceptors(attempt.ballot))) return;
  tellOthers(paxos, { type: 'chosen', value: attempt.value });
  learn(paxos, attempt.value);
}

function refuse(paxos: Paxos, to: NodeId, ballot: Refused['ballot']): void {
  sendDurably(paxos, to, { type: 'refused', ballot, promised: paxos.state.acceptor.promised });
}

/**
 * Another proposer has outbid this one. The next attempt comes after a random part of the time that this one has, and this
 * one may still succeed meanwhile, if other acceptors are a quorum.
 */
function backOff(paxos: Paxos, { ballot, promised }: Refused): void {
  const { state, now } = paxos;
  const { attempt, timers } = state;
  if (attempt === null || compareBallots(ballot, attempt.ballot) !== 0) return;
  if (compareBallots(promised, attempt.outbid) > 0) attempt.outbid = promised;
  timers.attempt = Math.min(timers.attempt, now + nextRandom(state.random) * longestAttempt(paxos));
}

/** A value is chosen: nothing is left to do but to tell whoever asks. */
function learn(paxos: Paxos, value: Uint8Array): void {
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
