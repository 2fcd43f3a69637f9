import { isGenerator, isPromise } from '../../../core/callback-results.ts';
import { isError } from '../../../core/reason.ts';
import { RequestError } from '../../../host/requests/request.ts';
import type { CallContext } from '../call-context.ts';
import type { Handler } from '../middleware.ts';

/** Middleware that identifies the caller. Made by {@link authentication}. */
export interface Authentication<Identity> {
  (next: Handler<CallContext>): Handler<CallContext>;
  /** Returns the caller's identity from `identify`. Use it in handlers and inner middleware. */
  of(context: CallContext): Identity;
}

/**
 * Middleware that identifies the caller. It rejects unknown callers with the code `unauthenticated` before the handler
 * runs.
 *
 * @param identify - returns the caller's identity, for example from `metadata.authorization`, or `null` or `undefined`
 * for an unknown caller. The results `false`, `''`, `NaN` and an `Error` also count as unknown. 0 and an empty array
 * are identities. If it throws a `RequestError`, the caller gets that error. Any other exception is a server error, as
 * in a handler, so catch your JWT library's error for a bad token, and return `null`.
 */
export function authentication<Identity extends NonNullable<unknown>>(
  identify: (context: CallContext) => Identity | null | undefined | Promise<Identity | null | undefined>,
): Authentication<Identity> {
  const identities = new WeakMap<CallContext, Identity>();
  const middleware = (next: Handler<CallContext>): Handler<CallContext> => {
    const begin = (identity: unknown, input: unknown, context: CallContext): unknown => {
      if (!isIdentity(identity)) throw unauthenticatedError();
      identities.set(context, identity as Identity);
      return next(input, context);
    };
    return (input, context) => {
      const identity = identify(context);
      if (!isPromise(identity)) return begin(identity, input, context);
      return identity.then((resolved) => begin(resolved, input, context));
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
function isIdentity(identity: unknown): boolean {
  const isAmbiguous = identity === 0 || identity === 0n || (Array.isArray(identity) && identity.length === 0);
  return isAmbiguous || (Boolean(identity) && !isError(identity) && !isGenerator(identity));
}

function unauthenticatedError(): RequestError {
  return new RequestError('unauthenticated', 'the caller is not authenticated; send valid credentials');
}
