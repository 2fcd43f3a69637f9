import type { NodeId } from '../../core/node-id.ts';
import { registerIdentity, recordIntroductionReply } from '../../host/consensus/admission.ts';
import { othersOf, output, sendDurably, write, type PaxosContext } from './context.ts';
import type { Inquiry, InquiryReply } from './messages.ts';

/*
 * Keeps a node that has lost its journal, and so its promises, from voting again. Each journal has a random identity. A
 * node votes and proposes only after every other member has recorded the identity of its journal. So a node that has
 * voted and then restarts with a new journal is denied, whatever the quorums are, as long as one other member still has
 * that record. A denied node remains a learner, because learning the chosen value needs no vote.
 */

/**
 * Sends all other members an inquiry: a message that asks for the chosen value, and announces this node's journal
 * identity. Repeats every `inquiryMs` until the value is known.
 */
export function inquire(paxos: PaxosContext): void {
  const { state, options, now } = paxos;
  state.timers.inquiry = now + options.inquiryMs;
  for (const other of othersOf(options)) sendInquiry(paxos, other);
}

/** Sends an inquiry to one member, unless the chosen value is already known. */
export function sendInquiry(paxos: PaxosContext, other: NodeId): void {
  const { identity, chosen } = paxos.state;
  if (identity !== null && chosen === null) sendDurably(paxos, other, { type: 'inquiry', identity });
}

/**
 * Records the sender's journal identity at first contact, and replies with the recorded identity once that is durable.
 *
 * A sender that has just started has missed this node's own inquiry. That inquiry is resent at once, because this node
 * needs the reply to be admitted, and the sender may stop before the next periodic inquiry.
 */
export function handleInquiry(paxos: PaxosContext, from: NodeId, { identity }: Inquiry): void {
  const { admitted, acquaintances, introductions } = paxos.state;
  const missedInquiry = !admitted && !Object.hasOwn(acquaintances, from) && !Object.hasOwn(introductions, from);
  const persist = (): void => write(paxos, { type: 'introduced', member: from, identity });
  const known = registerIdentity(paxos.state, from, identity, persist);
  sendDurably(paxos, from, { type: 'inquiryReply', identity, known });
  if (missedInquiry) sendInquiry(paxos, from);
}

/** Handles the reply to an inquiry. This node is denied if the sender has recorded a different journal for it. */
export function handleInquiryReply(paxos: PaxosContext, from: NodeId, reply: InquiryReply): void {
  const { state } = paxos;
  if (recordIntroductionReply(state, from, reply) !== false) return;
  setAdmitted(paxos, false);
  state.attempt = null;
  state.timers.attempt = Infinity;
  output(paxos, { type: 'denied', by: from });
}

/** Whether every other member has confirmed this node's journal identity. `state.introductions` holds their replies. */
export function isIntroduced({ state, options }: PaxosContext): boolean {
  return state.identity !== null && othersOf(options).every((other) => state.introductions[other] === true);
}

/** Sets whether this node may vote and propose, and writes any change to the journal. */
export function setAdmitted(paxos: PaxosContext, admitted: boolean): void {
  const { state } = paxos;
  if (state.admitted === admitted) return;
  state.admitted = admitted;
  write(paxos, { type: 'identity', identity: state.identity!, admitted });
}
