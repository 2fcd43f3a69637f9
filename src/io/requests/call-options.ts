import { checkOptionKeys } from '../../base/core/options.js';

/** How a single call may be given up. */
export interface CallOptions {
  /** Rejects with `signal.reason` when it aborts. What was sent by then may still happen. */
  readonly signal?: AbortSignal | undefined;
}

/** Warns of unknown options. The context of a handler may stand in for them, since it has a signal. */
export function checkCallOptions(call: string, options: CallOptions | undefined, keys = 'signal'): void {
  if (options?.constructor === Object) checkOptionKeys(call, options, keys as never);
}
