/**
 * Remembers how recent transactions ended, for all commit protocols.
 *
 * A caller may repeat `commit` to learn a transaction's outcome. Running the protocol again could wrongly abort it,
 * because a participant votes no on a transaction that it has already finished. So every role looks a transaction up
 * here before treating it as new. A transaction that is not found has an unknown outcome; it did not necessarily abort.
 */
import { addToHistory, emptyHistory, findInHistory, isEmpty, type CommitHistory } from './commit-history.ts';
import type { CommitDecision } from './participant.ts';

/** An outcome that a node has seen. `unproven`: a commit that may have been chosen after an abort was forgotten. */
export type Witnessed = CommitDecision | 'unproven';

/** The part of a protocol's state that outlives its transactions. Each history is bounded separately. */
export interface Outcomes {
  /** The commits that the protocol relies on this node to remember. */
  remembered?: CommitHistory<unknown>;
  /** The aborts that the protocol relies on this node to remember. */
  aborted?: CommitHistory<unknown>;
  /**
   * The outcomes of transactions that other nodes began. They are kept separately, so that they cannot evict the
   * outcomes above.
   */
  witnessed?: CommitHistory<Witnessed>;
}

/** The recorded outcome of a transaction, if any. */
export function outcomeOf({ remembered, aborted, witnessed }: Outcomes, name: string): CommitDecision | undefined {
  if (findInHistory(aborted, name) !== undefined) return 'aborted';
  if (findInHistory(remembered, name) !== undefined) return 'committed';
  const outcome = findInHistory(witnessed, name);
  return outcome === 'unproven' ? 'committed' : outcome;
}

/** Whether the histories may have evicted a commit. */
export function mayHaveForgotten({ remembered, witnessed }: Outcomes): boolean {
  return [remembered, witnessed].some((history) => history !== undefined && !isEmpty(history.older));
}

/** Records an outcome that the protocol relies on this node to remember. The first outcome of a name wins. */
export function recordOutcome(outcomes: Outcomes, name: string, decision: CommitDecision): void {
  if (outcomeOf(outcomes, name) !== undefined) return;
  addToHistory((outcomes[decision === 'committed' ? 'remembered' : 'aborted'] ??= emptyHistory()), name, true);
}

/** Records the outcome of a transaction that another node began. The first outcome of a name wins. */
export function recordWitnessed(outcomes: Outcomes, name: string, decision: Witnessed): void {
  if (outcomeOf(outcomes, name) === undefined) addToHistory((outcomes.witnessed ??= emptyHistory()), name, decision);
}
