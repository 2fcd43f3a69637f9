/**
 * Answers a retry of `commit`, or a call whose result the protocol cannot prove, from the records of the participants.
 * It starts no new attempt: a participant votes no on a transaction that it has finished and forgotten, so a new
 * attempt cannot tell an abort from an old commit.
 */
import type { Clock } from '../../../core/clock.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { exponentialMs, sleepInBackground } from '../../../core/waiting/index.ts';
import type { CommitDecision } from './participant.ts';

/** A node's knowledge of a transaction. `pending`: ask again. `unknown`: the node has no record of it. */
export type KnownOutcome = CommitDecision | 'pending' | 'unknown';

/** The inputs of {@link searchOutcome}. */
export interface OutcomeSearch {
  readonly transaction: string;
  readonly nodes: Iterable<NodeId>;
  readonly clock: Clock;
  /** Ends the search. The caller must abort it once the search has a result. */
  readonly signal: AbortSignal;
  ask(node: NodeId): Promise<KnownOutcome>;
}

const FIRST_POLL_MS = 5;
const MAX_POLL_MS = 200;

/**
 * Resolves with the first decision that a node reports. Keeps asking nodes that are undecided or unreachable.
 *
 * @throws QuorateError with code `commit-unknown` if no node has a record
 */
export function searchOutcome(search: OutcomeSearch): Promise<CommitDecision> {
  return Promise.any(Array.from(search.nodes, (node) => pollForDecision(search, node))).catch(() => {
    const problem = `no participant has a record of ${search.transaction}, so it may have committed long ago`;
    const remedy = 'check your data: if the change is missing, the transaction has not committed';
    throw new QuorateError('commit-unknown', `${problem}; ${remedy}`, { outcome: 'unknown' });
  });
}

/** Rejects if the node has no record, or the search has ended. */
async function pollForDecision(search: OutcomeSearch, node: NodeId): Promise<CommitDecision> {
  const { clock, signal } = search;
  for (let polls = 0; !signal.aborted; polls++) {
    const known = await search.ask(node).catch(() => 'pending' as const);
    if (known === 'unknown') break;
    if (known !== 'pending') return known;
    await sleepInBackground(clock, exponentialMs(FIRST_POLL_MS, polls, MAX_POLL_MS), signal);
  }
  throw new Error(`${node} has reported no decision`);
}
