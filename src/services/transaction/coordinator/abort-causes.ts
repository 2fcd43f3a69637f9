/** Tells the intended aborts of a saga from those that a bug or an outage has caused. */
import { isQuorateError } from '../../../base/core/errors.js';
import { causesOf } from '../../../base/core/reason.js';
import { StepErrorCodec } from './error-codec.js';
import { storedError } from './errors.js';
import type { AnySaga } from './saga.js';
import type { ExecutedStep } from './step.js';

const INTENDED_CODES: readonly string[] = ['final', 'time-limit', 'aborted-by-operator'];

/** Whether the saga's own code threw an error that is neither a step's, nor a `FinalError`, nor of a listed class. */
export function isBugInSaga(definition: AnySaga, error: unknown): boolean {
  return storedError(error).step === undefined && !isIntended(definition, error);
}

/** Whether an abort should be reported: the saga has a bug, or a step has used up its attempts without a refusal. */
export function isUnexpectedAbort(definition: AnySaga, error: unknown, steps: readonly ExecutedStep[]): boolean {
  const { step: label } = storedError(error);
  const isSuspect = label === undefined || steps.some((step) => step.label === label && step.isUnexpectedFailure);
  return isSuspect && !isIntended(definition, error);
}

function isIntended(definition: AnySaga, error: unknown): boolean {
  const isListed = (cause: unknown): boolean => StepErrorCodec.of(definition).isListed(cause);
  return causesOf(error).some(
    (cause) => (isQuorateError(cause) && INTENDED_CODES.includes(cause.code)) || isListed(cause),
  );
}
