/** Only a refusal aborts a saga. A bug pauses it, unless it holds database locks, which a pause would keep. */
import { isQuorateError } from '../../../core/errors.ts';
import { causesOf } from '../../../core/reason.ts';
import { isInvalidStatement } from '../../../engines/sql/errors.ts';
import { kindOf, type BranchKind } from '../branch.ts';
import { StepErrorCodec } from './error-codec.ts';
import { storedError, TransactionAbortedError } from './errors.ts';
import type { AnySaga } from './saga.ts';
import { mayHaveHappened, type Effect, type ExecutedStep } from './step.ts';
import type { StepsToFinish } from './unfinished-steps.ts';

const INTENDED_CODES: readonly string[] = ['final', 'time-limit', 'aborted-by-operator'];

const INVALID_CALL_CODES: readonly string[] = ['invalid-option', 'unknown-option', 'not-encodable', 'too-large'];

/**
 * Whether the saga's own code threw an error that is neither a step's, nor a `FinalError`, nor of a listed class.
 *
 * @param stepFailures - the values that steps have thrown, which need not be errors
 */
export function isBugInSaga(definition: AnySaga, error: unknown, stepFailures: readonly unknown[]): boolean {
  const isFromStep = (one: unknown): boolean => [one, ...causesOf(one)].some((cause) => stepFailures.includes(cause));
  return failuresOf(error).some((one) => !isFromStep(one) && !isIntended(definition, one));
}

/** Whether the final error of a step says that a call or a statement is invalid, and not that a service has refused it. */
export function isBugInStep(definition: AnySaga, error: unknown): boolean {
  const isInvalid = (cause: unknown): boolean =>
    isInvalidStatement(cause) || (isQuorateError(cause) && INVALID_CALL_CODES.includes(cause.code));
  return !isIntended(definition, error) && [error, ...causesOf(error)].some(isInvalid);
}

/** Whether this kind of branch keeps rows locked until it is confirmed or cancelled. */
export function isLocking(kind: BranchKind | undefined): boolean {
  return kind !== undefined && kind !== 'inDatabase';
}

/** Whether a step of this execution or an earlier one may have left rows locked. */
export function holdsLocks({ steps, history }: Omit<StepsToFinish, 'uncalledLabels'>): boolean {
  const holds = (label: string, kind: BranchKind | undefined, effect: () => Effect): boolean =>
    isLocking(kind) &&
    mayHaveHappened(effect()) &&
    !history.isFinished('cancel', label) &&
    !history.isFinished('confirm', label);
  return (
    steps.some(({ label, branch, effect }) => holds(label, kindOf(branch), () => effect)) ||
    history.labels.some((label) => holds(label, history.kindOf(label), () => history.progressOf(label)!.effect))
  );
}

/** The error to report for an abort; `undefined` if the abort was intended. */
export function unexpectedAbortError(
  definition: AnySaga,
  id: string,
  cause: unknown,
  steps: readonly ExecutedStep[],
): Error | undefined {
  if (!failuresOf(cause).some((one) => isUnexpectedAbort(definition, one, steps))) return undefined;
  return new TransactionAbortedError(id, cause, storedError(cause).step, 'unknown');
}

/** Whether an abort should be reported: the saga has a bug, or a step has used up its attempts without a refusal. */
function isUnexpectedAbort(definition: AnySaga, error: unknown, steps: readonly ExecutedStep[]): boolean {
  const { step: label } = storedError(error);
  const isSuspect = label === undefined || steps.some((step) => step.label === label && step.isUnexpectedFailure);
  return isSuspect && !isIntended(definition, error);
}

/** The errors that `Promise.any` has combined, or else the error itself. */
function failuresOf(error: unknown): readonly unknown[] {
  return error instanceof AggregateError && error.errors.length > 0 ? error.errors : [error];
}

function isIntended(definition: AnySaga, error: unknown): boolean {
  const isListed = (cause: unknown): boolean => StepErrorCodec.of(definition).isListed(cause);
  return causesOf(error).some(
    (cause) => (isQuorateError(cause) && INTENDED_CODES.includes(cause.code)) || isListed(cause),
  );
}
