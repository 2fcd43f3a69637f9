import { isInstance, sharedWeakMap } from '../../../base/core/copies.ts';
import { describeValue, isQuorateError } from '../../../base/core/errors.ts';
import { isError } from '../../../base/core/reason.ts';
import type { WarnOnce } from '../../../base/core/report.ts';
import { isGenerator, isPromise } from '../../../base/core/callback-results.ts';
import { RequestError } from '../../../io/requests/request.ts';
import { ServedCall, warnerOf, type CallContext } from '../call-context.ts';
import type { Handler } from '../middleware.ts';

/** Middleware that identifies the caller. Made by {@link authentication}. */
export interface Authentication<Identity> {
  (next: Handler<CallContext>): Handler<CallContext>;
  /** Returns the caller's identity from `identify`. Use it in handlers and inner middleware. */
  of(context: CallContext): Identity;
}

/** The identity that the innermost `authentication` has found for each call. */
export const callers = /* @__PURE__ */ sharedWeakMap<CallContext, unknown>('authentication.callers');

/**
 * Middleware that identifies the caller. It rejects unknown callers with the code `unauthenticated` before the handler
 * runs.
 *
 * @param identify - returns the caller's identity, for example from `metadata.authorization`, or `null` or `undefined`
 * for an unknown caller. If it throws a `QuorateError`, the caller gets that error; any other error goes to the
 * server's `onError`, and counts as an unknown caller. The results `false`, `''`, `NaN` and an `Error` also count as
 * unknown. 0 and an empty array are identities.
 */
export function authentication<Identity extends NonNullable<unknown>>(
  identify: (context: CallContext) => Identity | null | undefined | Promise<Identity | null | undefined>,
): Authentication<Identity> {
  const identities = new WeakMap<CallContext, Identity>();
  const middleware = (next: Handler<CallContext>): Handler<CallContext> => {
    const begin = (identity: unknown, input: unknown, context: CallContext): unknown => {
      if (!isIdentity(identity, warnerOf(context))) throw unauthenticatedError();
      callers.set(context, identity);
      identities.set(context, identity as Identity);
      return next(input, context);
    };
    return (input, context) => {
      let identity: unknown;
      try {
        identity = identify(context);
      } catch (error) {
        throw toAuthError(error, context);
      }
      if (!isPromise(identity)) return begin(identity, input, context);
      return identity.then(
        (resolved) => begin(resolved, input, context),
        (error: unknown) => Promise.reject(toAuthError(error, context)),
      );
    };
  };
  const of = (context: CallContext): Identity => {
    const identity = identities.get(context);
    if (identity === undefined) throw unauthenticatedError();
    return identity;
  };
  return Object.assign(middleware, { of });
}

/**
 * Whether a result of `identify` authenticates the caller. `''` and `false`, as from `token && isValid(token)`, do not.
 * `0` and `[]` do, because they can be a valid user id or list of roles, even though a query that found nothing can
 * return them too.
 */
function isIdentity(identity: unknown, warnOnce: WarnOnce): boolean {
  const isAmbiguous = identity === 0 || identity === 0n || (Array.isArray(identity) && identity.length === 0);
  if (identity === '' || identity === false) {
    const remedy = "null to refuse a caller, or a value such as 'guest' to let it in";
    warnOnce(
      'identity',
      'invalid-option',
      () => `a refused identity is ${describeValue(identity)}; it must be ${remedy}`,
    );
  }
  return isAmbiguous || (Boolean(identity) && !isError(identity) && !isGenerator(identity));
}

/**
 * Reports an error from `identify`, and rejects the caller. It may mean a bad JWT or a database outage, which only the
 * operator can distinguish.
 */
function toAuthError(error: unknown, context: CallContext): unknown {
  if (isQuorateError(error)) return error;
  if (isInstance(context, ServedCall)) context.report(error);
  return unauthenticatedError(error);
}

function unauthenticatedError(cause?: unknown): RequestError {
  return new RequestError('unauthenticated', 'the caller is not authenticated; send valid credentials', { cause });
}
