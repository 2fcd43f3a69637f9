import type { Clock } from '../../core/index.js';
import { onAbort } from '../../waiting/index.js';

/** The next value of a source. What goes wrong is thrown when it is waited for, perhaps never. */
export function ask<Value>(source: AsyncIterator<Value, void>): Promise<IteratorResult<Value, void>> {
  const next = source.next();
  next.catch(() => {});
  return next;
}

/** What a promise resolves with, or `undefined` when that takes longer. */
export function within<Value>(promise: Promise<Value>, clock: Clock, ms: number): Promise<Value | undefined> {
  return new Promise((resolve, reject) => {
    const cancel = clock.after(ms, () => resolve(undefined));
    promise.then(resolve, reject).finally(cancel);
  });
}

/** Waits for a promise, until a signal aborts that has not yet. @throws its reason */
export function unlessAborted<Value>(promise: Promise<Value>, signal: AbortSignal): Promise<Value> {
  return new Promise((resolve, reject) => {
    const unwatch = onAbort(signal, () => reject(signal.reason as Error));
    promise.then(resolve, reject).finally(unwatch);
  });
}
