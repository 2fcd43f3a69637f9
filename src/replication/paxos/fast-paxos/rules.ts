import { equalBytes } from '../../../base/core/bytes.js';
import type { NodeId } from '../../../base/core/node-id.js';
import { isQuorum } from '../../../base/quorum/decide.js';
import type { QuorumSystem } from '../../../base/quorum/system.js';
import { compareBallots } from '../ballot.js';
import { accept, type Acceptor, type Proposal } from '../single-decree/acceptor.js';
import type { Promises } from '../single-decree/proposer.js';

/**
 * Phase 2 (b) where values come from proposers at once: an acceptor accepts the first one in the fast round, and no other
 * there ("Fast Paxos", section 2.2). Other ballots are as in plain Paxos.
 */
export function acceptFast(acceptor: Acceptor, proposal: Proposal): Acceptor | null {
  const { accepted } = acceptor;
  const isSecond = proposal.ballot === null && accepted !== null && !equalBytes(accepted.value, proposal.value);
  return isSecond ? null : accept(acceptor, proposal);
}

/**
 * The value that a coordinator must propose after a quorum Q has promised ("Fast Paxos", section 2.2, figure 1). Of the
 * highest ballot in which any of them accepted it is the only value; or, if there are several, the one for which observation
 * O4 holds: it may have been chosen, since there is a fast quorum all of whose members that are in Q accepted it. Quorums
 * are so large that this holds for one value at most.
 *
 * @returns that value; `null` when any may be proposed
 */
export function fastValueToKeep(promises: Promises, members: readonly NodeId[], fast: QuorumSystem): Uint8Array | null {
  const votes = highestVotes(promises);
  const [first] = votes;
  if (first === undefined) return null;
  if (votes.every(([, value]) => equalBytes(value, first[1]))) return first[1];
  const silent = members.filter((member) => !(member in promises));
  const mayBeChosen = (value: Uint8Array): boolean => {
    const voters = votes.filter(([, other]) => equalBytes(other, value)).map(([voter]) => voter);
    return isQuorum(fast, [...silent, ...voters]);
  };
  return votes.find(([, value]) => mayBeChosen(value))?.[1] ?? null;
}

/** Who accepted what in the highest ballot in which any of them did. */
function highestVotes(promises: Promises): readonly [NodeId, Uint8Array][] {
  const votes = Object.entries(promises).filter((vote): vote is [NodeId, Proposal] => vote[1] !== null);
  const isHighest = ([, { ballot }]: [NodeId, Proposal]): boolean =>
    votes.every(([, other]) => compareBallots(ballot, other.ballot) >= 0);
  return votes.filter(isHighest).map(([voter, { value }]) => [voter, value]);
}
