import { equalBytes } from '../../core/bytes.ts';
import { assertInvariant } from '../../core/invariant.ts';
import { compareBallots, type Ballot } from '../ballot.ts';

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
 * Phase 1 (b): unless the acceptor has promised a higher ballot, it answers a prepare request "with a promise not to
 * accept any more proposals numbered less" than this ballot, and with its highest-numbered accepted proposal.
 *
 * @returns the acceptor's new state; `null` if the acceptor refuses
 */
export function promise(acceptor: Acceptor, ballot: Ballot): Acceptor | null {
  if (compareBallots(ballot, acceptor.promised) < 0) return null;
  return { promised: ballot, accepted: acceptor.accepted };
}

/**
 * Phase 2 (b): an acceptor accepts a proposal "unless it has already responded to a prepare request having a number
 * greater". The acceptor need not have promised this ballot before. Accepting also promises the ballot, so that no
 * lower ballot is accepted later.
 *
 * @returns the acceptor's new state; `null` if the acceptor refuses
 */
export function accept(acceptor: Acceptor, proposal: Proposal): Acceptor | null {
  if (compareBallots(proposal.ballot, acceptor.promised) < 0) return null;
  return { promised: proposal.ballot, accepted: proposal };
}

/** Whether the acceptor has accepted another value in the proposal's ballot. */
export function conflictsWithVote({ accepted }: Acceptor, { ballot, value }: Proposal): boolean {
  return accepted !== null && compareBallots(ballot, accepted.ballot) === 0 && !equalBytes(value, accepted.value);
}

/** Asserts that the acceptor has kept its promise and its vote. */
export function assertAcceptorChange(before: Acceptor, { promised, accepted }: Acceptor): void {
  assertInvariant(compareBallots(promised, before.promised) >= 0, 'the promised ballot never falls');
  if (accepted === before.accepted) return;
  assertInvariant(accepted !== null, 'a vote is never forgotten');
  assertInvariant(compareBallots(accepted.ballot, before.promised) >= 0, 'no vote below the promised ballot');
  assertInvariant(!conflictsWithVote(before, accepted), 'one vote per ballot');
}
