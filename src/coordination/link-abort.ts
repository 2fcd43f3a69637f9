import type { Cancel } from '../core/index.js';
import { onAbort } from '../waiting/index.js';

/**
 * Aborts a controller with the first of some signals, until what is returned is called: `withAnySignal` for what outlasts a call. Of
 * `AbortSignal.any`, something would stay with each signal that lives on.
 */
export function linkAbort(controller: AbortController, signals: readonly (AbortSignal | undefined)[]): Cancel {
  const given = signals.filter((signal) => signal !== undefined);
  const unwatch = given.map((signal) => onAbort(signal, () => controller.abort(signal.reason)));
  for (const signal of given) if (signal.aborted) controller.abort(signal.reason);
  return () => {
    for (const end of unwatch) end();
  };
}
