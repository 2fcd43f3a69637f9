/**
 * The record of outcomes that all commit protocols share. `commit` both begins a transaction and asks for its outcome,
 * and a resource votes no on a transaction that it has finished. So every role checks this record before it treats a
 * name as new. A name that is not in the record is unknown, not aborted.
 */
import { addToHistory, emptyHistory, findInHistory, type CommitHistory } from './commit-history.js';
import type { CommitDecision } from './participant.js';

/** The part of a protocol's state that outlives its transactions. Each history is bounded separately. */
export interface Outcomes {
  /** The commits that the protocol relies on this node to remember. */
  remembered?: CommitHistory<unknown>;
  /** The aborts that the protocol relies on this node to remember. */
  aborted?: CommitHistory<unknown>;
  /** The outcomes of other nodes' transactions, which must not evict this node's own. */
  witnessed?: CommitHistory<CommitDecision>;
}

/** The recorded outcome of a transaction, if any. */
export function outcomeOf({ remembered, aborted, witnessed }: Outcomes, name: string): CommitDecision | undefined {
  if (findInHistory(aborted, name) !== undefined) return 'aborted';
  return findInHistory(remembered, name) === undefined ? findInHistory(witnessed, name) : 'committed';
}

/** Records an outcome that the protocol relies on this node to remember. The first outcome of a name wins. */
export function recordOutcome(outcomes: Outcomes, name: string, decision: CommitDecision): void {
  if (outcomeOf(outcomes, name) !== undefined) return;
  addToHistory((outcomes[decision === 'committed' ? 'remembered' : 'aborted'] ??= emptyHistory()), name, true);
}

/** Records the outcome of a transaction that another node began. The first outcome of a name wins. */
export function recordWitnessed(outcomes: Outcomes, name: string, decision: CommitDecision): void {
  if (outcomeOf(outcomes, name) === undefined) addToHistory((outcomes.witnessed ??= emptyHistory()), name, decision);
}
