import type { NodeId } from '../../core/node-id.ts';
import { compareBallots, type Ballot } from '../ballot.ts';
import type { Proposal } from './acceptor.ts';

/** An attempt of a proposer to have a value chosen: one ballot. */
export interface Attempt {
  /** The ballot of the attempt; `null` in the fast round of Fast Paxos. */
  readonly ballot: Ballot | null;
  /** What each acceptor that promised the ballot had accepted until then. */
  readonly promises: Promises;
  /** The proposed value; `null` during phase 1. */
  value: Uint8Array | null;
  /** The highest competing ballot that an acceptor has promised. The next attempt must use a higher ballot. */
  outbid: Ballot | null;
}

/** What acceptors had accepted when they promised a ballot. */
export type Promises = Record<NodeId, Proposal | null>;

/**
 * Phase 2 (a) of "Paxos Made Simple": the proposer must propose "the value of the highest-numbered proposal among the
 * responses", because that value may already be chosen.
 *
 * @returns that value; `null` if the responses report no proposal, so that "any value" may be proposed
 */
export function valueToKeep(promises: Promises): Uint8Array | null {
  let highest: Proposal | null = null;
  for (const accepted of Object.values(promises)) {
    if (accepted === null) continue;
    if (highest === null || compareBallots(accepted.ballot, highest.ballot) > 0) highest = accepted;
  }
  return highest?.value ?? null;
}
