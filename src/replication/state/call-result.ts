/**
 * The results of calls to a replicated state's commands and queries. An error that a function throws is converted to
 * plain data (a `Refusal`), so that it can be stored and sent, and is rebuilt for the caller.
 */
import { tryOrUndefined } from '../../core/callback-results.ts';
import { QuorateError, type Outcome } from '../../core/errors.ts';
import { markCommandRefusal } from '../../core/outcome.ts';
import { RequestError } from '../../host/requests/request.ts';
import type { SessionAnswer } from '../../host/sessions/answer.ts';
import { seal } from './seal.ts';

/** The error that a command or query threw, as plain data. */
export interface Refusal {
  readonly code: string;
  readonly message: string;
  /** The `details` field of the error that the function threw, as plain data. */
  readonly details?: unknown;
}

/** The result of a command, as members send it and sessions store it. `undefined` if the function returned nothing. */
export type CallResult = undefined | { readonly value: unknown } | { readonly error: Refusal };

/** The outcome of a session's command. */
export type CommandAnswer = SessionAnswer<CallResult>;

/** Converts an error thrown by a state function into plain data for the caller. */
export function toRefusal(thrown: unknown): Refusal {
  const [code, message = thrown, details] = ['code', 'message', 'details'].map((name) => fieldOf(thrown, name));
  const refusal = {
    code: typeof code === 'string' && code !== '' ? code.toWellFormed() : 'rejected',
    message: `${safeString(message)}${isFrozenError(thrown, safeString(message)) ? '; values of a state are frozen: set a changed copy' : ''}`,
  };
  // Details that are not plain data are left out.
  return tryOrUndefined(() => (details === undefined ? refusal : { ...refusal, details: seal(details) })) ?? refusal;
}

/** A field of an error; `undefined` if its getter throws, which must not crash the member. */
export function fieldOf(thrown: unknown, name: string): unknown {
  return tryOrUndefined((): unknown => Reflect.get(Object(thrown) as object, name));
}

/**
 * Converts a value to a string without throwing. `String` itself throws for an object with a data field named
 * `toString`, and a state function may throw such an argument. The result is well-formed, so that it can be encoded.
 */
function safeString(value: unknown): string {
  return tryOrUndefined(() => String(value).toWellFormed()) ?? 'an unprintable object';
}

/** Whether the error is a write to a frozen object, judged by V8's messages. */
function isFrozenError(thrown: unknown, message: string): boolean {
  return thrown instanceof TypeError && /read only property|not extensible|Cannot delete property/.test(message);
}

/**
 * Rebuilds a throwable error from the plain-data form in which it was sent or stored.
 *
 * @param outcome - `failed` for a function that threw, since its changes were rolled back
 */
export function toError({ code, message, details }: Refusal, outcome: Outcome = 'failed'): RequestError {
  return markCommandRefusal(new RequestError(code, message, { outcome, details }));
}

/** Unwraps the value of a call. @throws RequestError when the function threw */
export function unwrapResult(result: CallResult | null): unknown {
  if (result === undefined || result === null) return undefined;
  if ('error' in result) throw toError(result.error);
  return result.value;
}

/** Throws with code `async-function` if a state function returned a promise. */
export function requireSync(name: string, returned: unknown): void {
  if (typeof (returned as { then?: unknown } | null | undefined)?.then !== 'function') return;
  // Avoid an unhandled rejection; the error below reports the mistake.
  (returned as Promise<unknown>).then(undefined, () => {});
  const remedy = 'do what takes time before the call, and pass the result as an argument';
  throw new QuorateError('async-function', `${name} is async, and functions of a state must not wait; ${remedy}`);
}

/** Whether the function threw. */
export function isRefused(result: CallResult): result is { readonly error: Refusal } {
  return result !== undefined && 'error' in result;
}
