import { compareBallots, type Ballot } from '../ballot.js';

/** A proposed value and its ballot. @group Machine */
export interface Proposal {
  /** The ballot; `null` only for the fast round of Fast Paxos, which is below all ballots. */
  readonly ballot: Ballot | null;
  readonly value: Uint8Array;
}

/**
 * The state that an acceptor must store durably before it answers ("Paxos Made Simple", section 2.5).
 *
 * @group Machine
 */
export interface Acceptor {
  /** The highest ballot that the acceptor promised. It accepts no lower ballot. */
  readonly promised: Ballot | null;
  /** The accepted proposal with the highest ballot. That ballot is often below `promised`. */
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
