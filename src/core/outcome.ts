/**
 * The outcome rule: an error is `failed` only if nothing that the user's call began had an effect. The last error alone
 * cannot know that, so each call with several attempts or steps corrects it here. This file does not import the error
 * table, which would add 6 kB to the bundle of each policy.
 */
import { isErrorClass, isQuorateError, QuorateError, type Outcome } from './errors.ts';
import { failedBeforeSending } from './network-errors.ts';
import { causesOf, isError } from './reason.ts';

/** Marks an error whose outcome was corrected to `unknown`. The value says whether it is still a definite refusal. */
const CORRECTED = /* @__PURE__ */ Symbol.for('quorate.corrected-outcome');

const CALL_RESULT = /* @__PURE__ */ Symbol.for('quorate.call-result');

/** Options of {@link withUnknownOutcome}. */
interface UnknownOutcomeOptions {
  /**
   * Whether the error still counts as a definite refusal for HTTP statuses, breakers, fallbacks and sagas. Leave it
   * unset if the refused request itself may have been accepted before.
   */
  readonly staysRefusal?: boolean;
  /** Appended to the message. */
  readonly suffix?: string;
}

/**
 * Gives an error the outcome `unknown`. A `QuorateError` is copied with its class and properties, since other calls may
 * share it. Another package's error keeps its identity, and gets a mark that `meaningOf` and `wasNotSent` read.
 */
export function withUnknownOutcome<Thrown>(
  error: Thrown,
  { staysRefusal = false, suffix = '' }: UnknownOutcomeOptions = {},
): Thrown {
  const corrected = correct(error, staysRefusal);
  if (corrected !== error) Reflect.set(corrected as Error, 'message', (error as Error).message + suffix);
  return corrected;
}

/** The error of a call's last attempt or step, corrected if an earlier one may have had an effect. */
export function afterEffects<Thrown>(mayHaveHadEffect: boolean, error: Thrown): Thrown {
  return mayHaveHadEffect ? correct(error, true) : error;
}

/**
 * Adapts the error of a failed preparatory step for the calls that were waiting for it. They certainly did not run,
 * so an `unknown` outcome becomes `failed`.
 */
export function notRunError(reason: unknown): unknown {
  const isOutcomeUnknown = isQuorateError(reason) && reason.outcome === 'unknown';
  return isOutcomeUnknown ? new QuorateError(reason.code, reason.message, { cause: reason }) : reason;
}

/** A getter or a method of a class. */
interface Member {
  readonly get?: () => unknown;
  readonly value?: unknown;
}

function correct<Thrown>(error: Thrown, staysRefusal: boolean): Thrown {
  const mark = { value: staysRefusal };
  if (!isQuorateError(error)) {
    if (isError(error)) Reflect.defineProperty(error, CORRECTED, mark);
    return error;
  }
  if (error.outcome === 'unknown') return error;
  const { getPrototypeOf, getOwnPropertyDescriptors } = Object;
  const inherited: PropertyDescriptorMap = {};
  // A getter or method of a user's subclass throws on the copy if it reads a private field. It then gets the original.
  for (let type: unknown = error; (type = getPrototypeOf(type)) && !Object.hasOwn(type, 'ofQuorate');)
    for (const [key, member] of Object.entries<Member>(getOwnPropertyDescriptors(type))) {
      const original = (member.get ?? member.value) as (...values: unknown[]) => unknown;
      if (key !== 'constructor' && typeof original === 'function')
        inherited[key] ??= {
          ...member,
          [member.get ? 'get' : 'value'](...values: unknown[]) {
            try {
              return original.apply(copy, values);
            } catch {
              return original.apply(error, values);
            }
          },
        };
    }
  const copy: Error = Object.defineProperties(Error('', { cause: error }), {
    ...inherited,
    ...getOwnPropertyDescriptors(error),
    stack: { value: error.stack, writable: true }, // V8 ties the original property to its object
    outcome: { value: 'unknown', enumerable: true },
    [CORRECTED]: mark,
  });
  return Object.setPrototypeOf(copy, getPrototypeOf(error) as object) as Thrown;
}

/** Whether the last request of a call was refused. Earlier steps of the call may still have had an effect. */
export function isDefiniteRefusal(error: (QuorateError & { readonly [CORRECTED]?: boolean }) | undefined): boolean {
  return error?.outcome === 'failed' || !!error?.[CORRECTED];
}

/** The first cause that has an outcome of its own: a `QuorateError`, or another error with the mark. */
function decisiveCauseOf(error: unknown): Error | undefined {
  return causesOf(error).find((cause) => isQuorateError(cause) || CORRECTED in cause);
}

/** Whether {@link withUnknownOutcome} has marked the error, or a cause above its first `QuorateError`. */
export function hasUnknownMark(error: unknown): boolean {
  return CORRECTED in (decisiveCauseOf(error) ?? {});
}

/** Whether the error or one of its causes is a `QuorateError` that describes the whole call as `failed`. */
export function saysFailed(error: unknown): boolean {
  const cause = decisiveCauseOf(error);
  return isQuorateError(cause) && cause.outcome === 'failed';
}

/** Whether any thrown value shows that the call had no effect. A failed connection attempt does. */
export function hadNoEffect(error: unknown): boolean {
  return decisiveCauseOf(error) ? saysFailed(error) : causesOf(error).some(failedBeforeSending);
}

/** Records a write of {@link asOneCall}, and returns its result. */
export type TrackWrite = <Result>(write: Promise<Result>) => Promise<Result>;

/**
 * Runs a call that has several writes, or more steps after a write. Its error gets the outcome `unknown` unless each
 * write that has begun is known to have failed. The reason of `signal` is thrown unchanged.
 */
export async function asOneCall<Result>(
  signal: AbortSignal | undefined,
  run: (write: TrackWrite) => Promise<Result>,
): Promise<Result> {
  let possibleEffects = 0;
  try {
    return await run((write) => {
      possibleEffects++;
      return write.catch((error: unknown) => {
        if (hadNoEffect(error)) possibleEffects--;
        throw error;
      });
    });
  } catch (error) {
    throw afterEffects(possibleEffects > 0 && error !== signal?.reason, error);
  }
}

/** Restores the mark of a definite refusal on an error with the outcome `unknown` that was sent or stored. */
export function markRefusal<Received extends QuorateError>(error: Received, isRefusal: unknown): Received {
  return isRefusal === true ? Object.defineProperty(error, CORRECTED, { value: true }) : error;
}

/**
 * The outcome of an error in messages and records that only this library reads. A definite refusal is `failed`,
 * and `afterEffects` says that earlier parts of the call may have taken effect.
 */
export function outcomeFields(error: QuorateError): { readonly outcome: Outcome; readonly afterEffects?: true } {
  const { outcome } = error;
  return outcome === 'unknown' && isDefiniteRefusal(error) ? { outcome: 'failed', afterEffects: true } : { outcome };
}

/** The optional field that carries that mark over HTTP and gRPC, whose callers may be in any language. */
export function refusalField(error: QuorateError): { readonly refused?: true } {
  return error.outcome === 'unknown' && isDefiniteRefusal(error) ? { refused: true } : {};
}

/** Marks an error with which this library ended a call, and which could be mistaken for a user's own. */
export function markCallResult<Result extends QuorateError>(error: Result): Result {
  Reflect.defineProperty(error, CALL_RESULT, { value: true });
  return error;
}

/** Whether {@link markCallResult} has marked the error. */
export function isCallResult(error: QuorateError): boolean {
  return CALL_RESULT in error;
}

const COMMAND_REFUSAL = /* @__PURE__ */ Symbol.for('quorate.command-refusal');

/** Marks the error that a state's command has thrown. An RPC handler may pass its message on to callers. */
export function markCommandRefusal<Result extends QuorateError>(error: Result): Result {
  return Object.defineProperty(markCallResult(error), COMMAND_REFUSAL, { value: true });
}

/** Whether {@link markCommandRefusal} has marked the error. */
export function isCommandRefusal(error: QuorateError): boolean {
  return COMMAND_REFUSAL in error;
}

/**
 * Whether user code created the error to describe its own work. Any other error has only passed through that code,
 * and says nothing about the earlier steps.
 */
export function isUsersOwn(error: unknown): boolean {
  if (!isQuorateError(error) || isCallResult(error)) return false;
  return isErrorClass(error, 'RequestError') || error.code === 'final' || isErrorClass(error, 'RetryLaterError');
}

/** Corrects the outcome of an error from a user's function that may have several steps. */
export function afterUserCode<Thrown>(error: Thrown): Thrown {
  return afterEffects(!isUsersOwn(error), error);
}
