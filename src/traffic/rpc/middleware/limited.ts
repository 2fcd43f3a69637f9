import { isPromise } from '../../../core/callback-results.ts';
import type { Policy } from '../../../core/calls/policy.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import type { CallContext } from '../call-context.ts';
import type { Middleware } from '../middleware.ts';

/** Options of {@link limited}. */
export interface LimitedOptions {
  /** Returns the key of a call, for limits per user or address. @defaultValue none: all calls share the limit */
  readonly key?: (context: CallContext) => string | Promise<string>;
  /** Returns the priority of a call, from 0 (the most important) to 7. @defaultValue 0 for all */
  readonly priority?: (context: CallContext) => number;
}

/**
 * Middleware that runs each call through a policy from `quorate/resilience`, such as a rate limit. Put global limits
 * before `authentication`, and per-user limits after it.
 *
 * @throws InvalidOptionError
 */
export function limited(policy: Policy, options: LimitedOptions = {}): Middleware<CallContext> {
  const { key, priority } = options;
  checkOptionKeys('limited', options, 'key priority');
  return (next) => (input, context) => {
    const { signal } = context;
    const run = (key: string | undefined): unknown =>
      policy.run(() => next(input, context), { signal, key, priority: priority?.(context) });
    const result = key?.(context);
    return isPromise(result) ? result.then(run) : run(result);
  };
}
