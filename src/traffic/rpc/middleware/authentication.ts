import { isQuorateError } from '../../../base/core/errors.js';
import { isPromise } from '../../../io/driver/check-methods.js';
import { RequestError } from '../../../io/requests/request.js';
import type { CallContext } from '../call-context.js';
import type { Handler } from '../middleware.js';

/** Middleware that knows who calls. Made by {@link authentication}. */
export interface Authentication<Identity> {
  (next: Handler<CallContext>): Handler<CallContext>;
  /** Who makes the call, as `identify` said. For handlers and for middleware inside. */
  of(context: CallContext): Identity;
}

/**
 * Finds out who makes each call, and refuses others with the code `unauthenticated`, before anything has happened.
 *
 * @param identify - returns who calls, for instance by `metadata.authorization`; `null` or `undefined` when that is not known. What it throws
 * counts as not known, too, unless it is a `QuorateError`, which the caller gets.
 */
export function authentication<Identity extends NonNullable<unknown>>(
  identify: (context: CallContext) => Identity | null | undefined | Promise<Identity | null | undefined>,
): Authentication<Identity> {
  const identities = new WeakMap<CallContext, Identity>();
  const middleware = (next: Handler<CallContext>): Handler<CallContext> => {
    const begin = (identity: unknown, input: unknown, context: CallContext): unknown => {
      if (identity === null || identity === undefined) throw unauthenticated();
      identities.set(context, identity as Identity);
      return next(input, context);
    };
    return (input, context) => {
      let identity: unknown;
      try {
        identity = identify(context);
      } catch (error) {
        throw refusal(error);
      }
      if (!isPromise(identity)) return begin(identity, input, context);
      return identity.then(
        (later) => begin(later, input, context),
        (error: unknown) => Promise.reject(refusal(error)),
      );
    };
  };
  const of = (context: CallContext): Identity => {
    const identity = identities.get(context);
    if (identity === undefined) throw unauthenticated();
    return identity;
  };
  return Object.assign(middleware, { of });
}

function refusal(error: unknown): unknown {
  return isQuorateError(error) ? error : unauthenticated(error);
}

function unauthenticated(cause?: unknown): RequestError {
  return new RequestError('unauthenticated', 'the server does not know who calls', { cause });
}
