import type { SagaLedger } from './ledger.ts';
import { causesOf, type ExecutedStep } from './step.ts';

/**
 * Detects that a saga function has changed since it wrote a transaction's history, in one of two ways: it reorders
 * steps, or it skips a stored wait. Each method returns a description of the problem, if there is one.
 *
 * Both checks remain for compatibility with sagas that change without a new version. Do not add more: the supported way
 * to change a saga is to branch on `step.version`.
 */
export class CodeChangeDetector {
  readonly #ledger: SagaLedger;
  /** Names of steps that were called at a different point than the history records. */
  readonly #movedSteps = new Set<string>();

  constructor(ledger: SagaLedger) {
    this.#ledger = ledger;
  }

  /**
   * Returns a problem if a step could be replayed with another step's result. Steps that share a name are told apart
   * only by call order. That order cannot be trusted if a step's predecessor in this execution (`cause`) differs from
   * its predecessor in the history (`after`).
   */
  movedStep({ name, label, cause }: ExecutedStep): string | undefined {
    const { history } = this.#ledger;
    const after = history.beginRecordOf(label)?.after;
    if (after !== undefined && cause?.label !== after) {
      const nearest = causesOf(cause).find((ancestor) => ancestor.label === after || ancestor.name === name);
      if (nearest?.label !== after) this.#movedSteps.add(name);
    }
    if (!this.#movedSteps.has(name)) return undefined;
    // The name is used only once, so the step cannot be confused with another.
    if (label === history.labelOf(name, 1) && history.progressOf(history.labelOf(name, 2)) === undefined)
      return undefined;
    return `its function has changed, and its parallel steps ${name} cannot be told apart; run it with the earlier function`;
  }

  /**
   * Returns a problem if the history has an unfinished sleep or event wait that the saga function no longer calls.
   *
   * @param isDeciding - whether the saga is about to end or to run its pivot; an unread event then blocks it too
   */
  skippedWait(uncalledLabels: readonly string[], isDeciding: boolean): string | undefined {
    const { history, ageMs } = this.#ledger;
    const label = uncalledLabels.find((candidate) => history.isBlocking(candidate, ageMs, isDeciding));
    const remedy = 'raise the version of the saga and keep the old path for step.version, or abort it';
    return label && `its function has changed, and would go on without ${label}; ${remedy}`;
  }
}
