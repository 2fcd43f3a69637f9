/**
 * Decides which steps of a saga still need a confirmation or a compensation when it ends, and which of them need an
 * operator because the saga function cannot provide one.
 */
import type { StoredError } from './errors.ts';
import type { History } from './history.ts';
import { isPivot, mayHaveHappened, type ExecutedStep } from './step.ts';

/** The steps of a transaction that is about to commit or abort. */
export interface StepsToFinish {
  readonly steps: readonly ExecutedStep[];
  /** The labels of steps that the history records, but that the saga function has not called. */
  readonly uncalledLabels: readonly string[];
  readonly history: History;
}

/** Whether the transaction commits or aborts. */
interface Decision {
  readonly isCommit: boolean;
}

/**
 * Whether a step must be compensated. An abort compensates every step that may have had an effect; a commit only the
 * failed ones.
 */
export function needsCancel({ effect, branch }: ExecutedStep, { isCommit }: Decision): boolean {
  return branch.cancel !== undefined && effect !== 'none' && !(isCommit && effect === 'done');
}

/** Whether a step has failed and may have had an effect, so that it is compensated before the saga continues. */
export function needsEarlyCancel(step: ExecutedStep): boolean {
  return step.hasOutcome && needsCancel(step, { isCommit: true });
}

export function needsConfirm({ effect, branch }: ExecutedStep): boolean {
  return effect === 'done' && branch.confirm !== undefined;
}

/** Whether the step's outcome is unknown, and the step has no compensation that would undo a possible effect. */
export function isInDoubt({ effect, branch }: ExecutedStep): boolean {
  return branch.cancel === undefined && effect !== 'done' && mayHaveHappened(effect);
}

/**
 * The steps without a compensation that block the transaction from ending, unless they turn out to have had no effect.
 *
 * @param reason - why the transaction aborts; `null` if it commits
 * @param hasReturned - whether the saga function had completed all its steps
 */
export function uncompensatableSteps(
  steps: readonly ExecutedStep[],
  reason: Partial<StoredError> | null,
  { hasReturned }: { readonly hasReturned: boolean },
): ExecutedStep[] {
  const isExternalAbort = reason?.code === 'time-limit' || reason?.code === 'aborted-by-operator';
  const undoesOthers = reason !== null && steps.some((step) => needsCancel(step, { isCommit: false }));
  return steps.filter((step) => {
    const { branch, effect, label } = step;
    if (branch.cancel !== undefined || !mayHaveHappened(effect)) return false;
    if (isPivot(step)) return reason !== null || effect !== 'done';
    // If a saga throws after a step without a compensation, its author has accepted that the effect remains. Report
    // only the cases that the author cannot foresee: an external abort after the last step, or a step with no response.
    if (!undoesOthers) return false;
    if (effect === 'done') return isExternalAbort && hasReturned && step === steps.at(-1);
    return effect === 'unanswered' && (isExternalAbort || reason.step === label);
  });
}

/**
 * Describes the confirmations and compensations that steps of an earlier release still need, but that the current
 * function cannot perform, and the children that it has left running. A step's stored traits say whether it had a
 * confirmation or a compensation, or was a pivot, which cannot be undone.
 */
export function missingHandlerProblems(
  { steps, uncalledLabels, history }: StepsToFinish,
  { isCommit }: Decision,
): string[] {
  const problemsOf = (label: string, step?: ExecutedStep): string[] => {
    const effect = step?.effect ?? history.progressOf(label)!.effect;
    const operation = isCommit && effect === 'done' ? 'confirm' : 'cancel';
    const traits = history.traitsOf(label) ?? (step === undefined && !isCommit ? ['cancel'] : []);
    const wasPivot = operation === 'cancel' && traits.includes('pivot') && mayHaveHappened(effect);
    const isDue = effect !== 'none' && (traits.includes(operation) || (wasPivot && !(step && isPivot(step))));
    if (!isDue || step?.branch[operation] !== undefined || history.isFinished(operation, label)) return [];
    return [missingHandlerMessage(label, operation, { isDone: effect === 'done' })];
  };
  const orphans =
    uncalledLabels.length === 0
      ? []
      : history.children.filter(({ step, hasEnded }) => !hasEnded && uncalledLabels.includes(step));
  return [
    ...orphans.map(
      ({ id }) =>
        `its child ${id} has not ended, and its function no longer calls it: abort the child, or run the earlier function`,
    ),
    ...uncalledLabels.flatMap((label) => problemsOf(label)),
    ...steps.flatMap((step) => problemsOf(step.label, step)),
  ];
}

/** The message for a step that the current function cannot confirm or compensate. */
export function missingHandlerMessage(
  label: string,
  operation: 'confirm' | 'cancel',
  { isDone }: { readonly isDone: boolean },
): string {
  const [status, verb] = [isDone ? 'was' : 'may have been', operation === 'cancel' ? 'undo' : 'confirm'];
  return `${label} ${status} done, and its function cannot ${verb} it now: ${verb} it yourself, or run the earlier function`;
}
