import type { NodeId } from '../../../base/core/node-id.js';
import { knownJournal, noteAnswer } from '../../consensus/admission.js';
import { othersOf, output, sendDurably, write, type Paxos } from './context.js';
import type { Inquiry, InquiryReply } from './messages.js';

/*
 * A node votes and proposes only once every other member knows it by the journal that it has. So whoever voted before comes back
 * with another journal in vain as long as a single other member still has its own, whatever the quorums are. Whoever is denied
 * still learns: when a value is chosen there is nothing left to vote about.
 */

/** Asks all others what is chosen, and introduces this node; again after a while, until a value is known. */
export function inquire(paxos: Paxos): void {
  const { state, options, now } = paxos;
  state.timers.inquiry = now + options.inquiryMs;
  for (const other of othersOf(options)) inquireOf(paxos, other);
}

/** Asks one that came into reach. */
export function inquireOf(paxos: Paxos, other: NodeId): void {
  const { identity, chosen } = paxos.state;
  if (identity !== null && chosen === null) sendDurably(paxos, other, { type: 'inquiry', identity });
}

/** Keeps whose journal that is, the first time, and answers what is kept, once that is durable. */
export function answerInquiry(paxos: Paxos, from: NodeId, { identity }: Inquiry): void {
  const note = (): void => write(paxos, { type: 'introduced', member: from, identity });
  const known = knownJournal(paxos.state, from, identity, note);
  sendDurably(paxos, from, { type: 'inquiryReply', identity, known });
}

/** Another member says by which journal it knows this node. */
export function noteIntroduction(paxos: Paxos, from: NodeId, reply: InquiryReply): void {
  const { state } = paxos;
  if (noteAnswer(state, from, reply) !== false) return;
  setAdmitted(paxos, false);
  state.attempt = null;
  state.timers.attempt = Infinity;
  output(paxos, { type: 'denied', by: from });
}

/** Whether every other member knows this node by its journal. */
export function isIntroduced({ state, options }: Paxos): boolean {
  return state.identity !== null && othersOf(options).every((other) => state.introductions[other] === true);
}

/** Lets this node vote and propose, or not. */
export function setAdmitted(paxos: Paxos, admitted: boolean): void {
  const { state } = paxos;
  if (state.admitted === admitted) return;
  state.admitted = admitted;
  write(paxos, { type: 'identity', identity: state.identity!, admitted });
}
