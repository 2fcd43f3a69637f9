/** Tells the intended aborts of a saga from those that a bug or an outage has caused. */
import { isQuorateError } from '../../../base/core/errors.ts';
import { causesOf } from '../../../base/core/reason.ts';
import { fullReasonOf } from '../../../io/sql/errors.ts';
import { StepErrorCodec } from './error-codec.ts';
import { storedError, TransactionAbortedError } from './errors.ts';
import type { SagaLedger } from './ledger.ts';
import type { AnySaga } from './saga.ts';
import type { ExecutedStep } from './step.ts';

const INTENDED_CODES: readonly string[] = ['final', 'time-limit', 'aborted-by-operator'];

/** How far a saga function had replayed its history when it threw. */
interface Replay {
  readonly uncalledLabels: readonly string[];
  readonly hasNewOutcome: boolean;
}

/**
 * Says why an error of the saga function must pause its transaction; `undefined` if the error aborts it.
 *
 * @param replay - `null` if a restored error may have sent the function down a different path
 */
export function pauseReasonOf(
  definition: AnySaga,
  ledger: SagaLedger,
  error: unknown,
  replay: Replay | null,
): string | undefined {
  if (replay !== null && isCausedByCodeChange(definition, ledger, error, replay))
    return `its function has changed, and now throws: ${fullReasonOf(error)}; fix or roll back the release, or abort it`;
  const pauses = definition.options.pauseOnBug === true && ledger.state === 'open' && isBugInSaga(definition, error);
  return pauses ? `its function throws: ${fullReasonOf(error)}; deploy a fixed function, or abort it` : undefined;
}

/** The error to report for an abort; `undefined` if the abort was intended. */
export function unexpectedAbortError(
  definition: AnySaga,
  id: string,
  cause: unknown,
  steps: readonly ExecutedStep[],
): Error | undefined {
  if (!failuresOf(cause).some((one) => isUnexpectedAbort(definition, one, steps))) return undefined;
  const error = new TransactionAbortedError(id, cause, storedError(cause).step, 'unknown');
  if (isBugInSaga(definition, cause)) error.message += '; throw a FinalError to abort on purpose, and set pauseOnBug';
  return error;
}

/** Whether the saga function probably threw because its code has changed since the transaction started. */
function isCausedByCodeChange(definition: AnySaga, { history }: SagaLedger, error: unknown, replay: Replay): boolean {
  if (storedError(error).step !== undefined) return false;
  const earlierRunGotFurther = replay.uncalledLabels.some((label) => history.traitsOf(label) !== undefined);
  if (error instanceof TypeError || error instanceof ReferenceError)
    return earlierRunGotFurther || history.version < (definition.options.version ?? 1);
  // Other errors count only during pure replay, because a new step outcome could legitimately cause them.
  return earlierRunGotFurther && !replay.hasNewOutcome;
}

/** Whether the saga's own code threw an error that is neither a step's, nor a `FinalError`, nor of a listed class. */
function isBugInSaga(definition: AnySaga, error: unknown): boolean {
  return failuresOf(error).some((one) => storedError(one).step === undefined && !isIntended(definition, one));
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
