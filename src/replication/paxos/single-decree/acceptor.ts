import { compareBallots, type Ballot } from '../ballot.js';

/** A value that was proposed, with the ballot in which it was. @group Machine */
export interface Proposal {
  /** `null` is the fast round of Fast Paxos, which is below all ballots. Plain Paxos has none. */
  readonly ballot: Ballot | null;
  readonly value: Uint8Array;
}

/**
 * What an acceptor must never forget ("Paxos Made Simple", section 2.5): it answers when this is durable.
 *
 * @group Machine
 */
export interface Acceptor {
  /** The highest ballot that it takes part in: it answers none below. */
  readonly promised: Ballot | null;
  /** The proposal of the highest ballot that it has accepted; its ballot is often below `promised`. */
  readonly accepted: Proposal | null;
}

/**
 * Phase 1 (b): a prepare request that is not below any to which it has already responded is answered "with a promise not
 * to accept any more proposals numbered less" than it, and with the highest-numbered proposal that it has accepted.
 *
 * @returns the acceptor after its promise; `null` when it refuses
 */
export function promise(acceptor: Acceptor, ballot: Ballot): Acceptor | null {
  if (compareBallots(ballot, acceptor.promised) < 0) return null;
  return { promised: ballot, accepted: acceptor.accepted };
}

/**
 * Phase 2 (b): it accepts a proposal "unless it has already responded to a prepare request having a number greater". It
 * need not have promised this very ballot. Accepting promises the ballot too: what it accepts next is not below.
 *
 * @returns the acceptor after it has accepted; `null` when it refuses
 */
export function accept(acceptor: Acceptor, proposal: Proposal): Acceptor | null {
  if (compareBallots(proposal.ballot, acceptor.promised) < 0) return null;
  return { promised: proposal.ballot, accepted: proposal };
}
