import { checkNumber, checkOptions, TimeoutError, type Clock } from '../core/index.js';
import type { CallOptions } from '../host/index.js';
import { checkSignal, withAnySignal } from '../waiting/index.js';
import { keepSetback, type Setback } from './setbacks.js';

/** Options of calls that wait for others. */
export interface LockOptions extends CallOptions {
  /** How long to wait, in milliseconds, for other processes and for a store that is away. @defaultValue `Infinity` */
  readonly timeoutMs?: number;
}

/**
 * Does something that waits, with a signal that aborts when the caller gives it up or its time is over; with none when neither can happen: most
 * locks are free, and signals would take a tenth of their time.
 *
 * @param what - what is waited for, for the error message
 * @throws TimeoutError with outcome `failed`, and with the error of the store if that held it up; InvalidOptionError
 */
export async function withDeadline<Result>(
  clock: Clock,
  what: string,
  options: LockOptions,
  wait: (signal: AbortSignal | undefined) => Promise<Result>,
): Promise<Result> {
  const { timeoutMs = Infinity, ...rest } = checkOptions('options', options);
  const signal = checkSignal(rest.signal);
  if (timeoutMs === Infinity) return wait(signal);
  checkNumber('timeoutMs', timeoutMs, { min: 0, integer: false });
  const late = new AbortController();
  const setback: Setback = {};
  const cancel = clock.after(timeoutMs, () => {
    late.abort(new TimeoutError(what, timeoutMs, { outcome: 'failed', cause: setback.error }));
  });
  try {
    return await withAnySignal([signal, late.signal], (either) => wait(keepSetback(either, setback)));
  } finally {
    cancel();
  }
}
