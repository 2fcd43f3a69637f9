/**
 * The outcome rule: an error is `failed` only if nothing that the user's call began had an effect. The last error alone
 * cannot know that, so each call with several attempts or steps corrects it here. This file does not import the error
 * table, which would add 6 kB to the bundle of each policy.
 */
import { isQuorateError, type QuorateError } from './errors.js';
import { failedBeforeSending, type PlatformError } from './network-errors.js';
import { causesOf, isError } from './reason.js';

/** Marks an error whose outcome was corrected to `unknown`. The value says whether it is still a definite refusal. */
const CORRECTED = /* @__PURE__ */ Symbol.for('quorate.corrected-outcome');

/** Limits the recursion, since an error may contain itself. */
const MAX_DEPTH = 4;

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
  if (!isQuorateError(error)) {
    if (isError(error)) Reflect.defineProperty(error, CORRECTED, { value: false });
    return error;
  }
  if (staysRefusal ? error.outcome === 'unknown' : !isDefiniteRefusal(error)) return error;
  const blank = Object.setPrototypeOf(
    new Error('', { cause: error }),
    Object.getPrototypeOf(error) as object,
  ) as Thrown;
  const copy = Object.defineProperties(blank, {
    ...Object.getOwnPropertyDescriptors(error),
    ...Object.getOwnPropertyDescriptors({ outcome: 'unknown' }),
    [CORRECTED]: { value: staysRefusal },
  });
  Reflect.set(copy as object, 'message', error.message + suffix);
  Reflect.set(copy as object, 'stack', error.stack); // V8 ties the property to the original object
  return copy;
}

/** Whether the last request of a call was refused. Earlier steps of the call may still have had an effect. */
export function isDefiniteRefusal(error: (QuorateError & { readonly [CORRECTED]?: boolean }) | undefined): boolean {
  return error?.outcome === 'failed' || error?.[CORRECTED] === true;
}

/** Whether {@link withUnknownOutcome} has marked the error, or a cause above its first `QuorateError`. */
export function hasUnknownMark(error: unknown): boolean {
  return CORRECTED in (causesOf(error).find((cause) => isQuorateError(cause) || CORRECTED in cause) ?? {});
}

/** Whether the outcome of any thrown value is `failed`, as `meaningOf` would say. */
export function hadNoEffect(error: unknown): boolean {
  return !hasUnknownMark(error) && provesNotSent(error);
}

/** Whether a cause that `isProof` accepts is a failed connection attempt, or a `QuorateError` with no effect. */
export function provesNotSent(
  error: unknown,
  isProof: (cause: PlatformError) => boolean = () => true,
  depth = MAX_DEPTH,
): boolean {
  for (const cause of causesOf(error) as PlatformError[]) {
    const { errors } = cause;
    if (isQuorateError(cause)) {
      // An earlier attempt may have been sent; the cause describes only the last attempt.
      if (cause.outcome === 'unknown') return false;
      if (isProof(cause)) return true;
    } else if (Array.isArray(errors) && errors.length > 0) {
      return depth > 0 && errors.every((inner) => !hasUnknownMark(inner) && provesNotSent(inner, isProof, depth - 1));
    } else if (failedBeforeSending(cause)) return isProof(cause);
  }
  return false;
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
    throw possibleEffects > 0 && error !== signal?.reason ? withUnknownOutcome(error, { staysRefusal: true }) : error;
  }
}
