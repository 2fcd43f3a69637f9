import { equalBytes } from '../../core/bytes.ts';
import type { NodeId } from '../../core/node-id.ts';
import { isQuorum } from '../../quorum/decide.ts';
import type { QuorumSystem } from '../../quorum/system.ts';
import { compareBallots } from '../ballot.ts';
import { accept, type Acceptor, type Proposal } from '../single-decree/acceptor.ts';
import type { Promises } from '../single-decree/proposer.ts';

/**
 * Phase 2 (b) of Fast Paxos, where proposers send values directly to the acceptors. In the fast round, whose ballot is
 * `null`, an acceptor accepts only the first value that it receives ("Fast Paxos", section 2.2). Other ballots work as
 * in classic Paxos.
 */
export function acceptFast(acceptor: Acceptor, proposal: Proposal): Acceptor | null {
  const { accepted } = acceptor;
  const isConflictingFastValue =
    proposal.ballot === null && accepted !== null && !equalBytes(accepted.value, proposal.value);
  return isConflictingFastValue ? null : accept(acceptor, proposal);
}

/**
 * The value that a coordinator must propose after a quorum Q has promised ("Fast Paxos", section 2.2, figure 1). Only
 * the highest ballot in which a member of Q has voted counts. If all votes in that ballot are for one value, that value
 * is kept. Otherwise the value that satisfies observation O4 is kept: there is a fast quorum whose members in Q all
 * voted for the value, so it may be chosen. The quorum sizes ensure that at most one value satisfies O4.
 *
 * @returns that value; `null` if any value may be proposed
 */
export function fastValueToKeep(
  promises: Promises,
  members: readonly NodeId[],
  fastQuorums: QuorumSystem,
): Uint8Array | null {
  const votes = highestVotes(promises);
  const [first] = votes;
  if (first === undefined) return null;
  if (votes.every(([, value]) => equalBytes(value, first[1]))) return first[1];
  const silent = members.filter((member) => !(member in promises));
  const mayBeChosen = (value: Uint8Array): boolean => {
    const voters = votes.filter(([, other]) => equalBytes(other, value)).map(([voter]) => voter);
    return isQuorum(fastQuorums, [...silent, ...voters]);
  };
  return votes.find(([, value]) => mayBeChosen(value))?.[1] ?? null;
}

/** The votes, as acceptor and value, of the highest ballot that the promises report. */
function highestVotes(promises: Promises): readonly [NodeId, Uint8Array][] {
  const votes = Object.entries(promises).filter((vote): vote is [NodeId, Proposal] => vote[1] !== null);
  const isHighest = ([, { ballot }]: [NodeId, Proposal]): boolean =>
    votes.every(([, other]) => compareBallots(ballot, other.ballot) >= 0);
  return votes.filter(isHighest).map(([voter, { value }]) => [voter, value]);
}
