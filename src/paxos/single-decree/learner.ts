import type { NodeId } from '../../core/node-id.ts';
import { isQuorum } from '../../quorum/decide.ts';
import type { QuorumSystem } from '../../quorum/system.ts';
import { compareBallots, type Ballot } from '../ballot.ts';

/** For each acceptor, the highest ballot in which it is known to have accepted a value. */
export type Acceptances = Record<NodeId, Ballot | null>;

/** Records that an acceptor has accepted a ballot's proposal. A late reply for a lower ballot is ignored. */
export function recordAccepted(acceptances: Acceptances, acceptor: NodeId, ballot: Ballot | null): void {
  if (compareBallots(ballot, acceptances[acceptor] ?? null) >= 0) acceptances[acceptor] = ballot;
}

/**
 * Whether the proposal of a ballot is chosen, that is, accepted by a quorum ("Paxos Made Simple", sections 2.2 and
 * 2.3). Each ballot is counted separately: votes in different ballots do not add up, even for the same value.
 */
export function isChosen(acceptances: Acceptances, ballot: Ballot | null, phase2: QuorumSystem): boolean {
  const acceptors = Object.keys(acceptances);
  return isQuorum(
    phase2,
    acceptors.filter((acceptor) => compareBallots(acceptances[acceptor]!, ballot) === 0),
  );
}
