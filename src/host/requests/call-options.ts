import { checkOptionKeys } from '../../core/options.ts';
import type { Warner } from '../../core/report.ts';

/** Options for cancelling a single call. */
export interface CallOptions {
  /** Cancels the call, which rejects with `signal.reason`. A request that was already sent may still take effect. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Checks the option names. Class instances are not checked: a handler may pass its whole request context as the
 * options, just to forward its `signal`.
 */
export function checkCallOptions(
  call: string,
  options: CallOptions | undefined,
  keys = 'signal',
  warner?: Warner,
): void {
  if (options?.constructor === Object) checkOptionKeys(call, options, keys as never, warner);
}
