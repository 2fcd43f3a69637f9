import type { Clock } from '../core/index.js';
import { holdProcess, onAbort, onDeadline } from '../waiting/index.js';

/** A promise that others settle. */
export interface Waiter {
  readonly promise: Promise<void>;
  readonly resolve: () => void;
  readonly reject: (reason: unknown) => void;
}

export function newWaiter(): Waiter {
  let resolve!: Waiter['resolve'];
  let reject!: Waiter['reject'];
  const promise = new Promise<void>((...both) => ([resolve, reject] = both));
  return { promise, resolve, reject };
}

/** Waits until the promise is settled: by others, by `late` when the time is up, or by the signal, with its reason. */
export async function settled(
  waiter: Waiter,
  clock: Clock,
  timeoutMs: number,
  signal: AbortSignal | undefined,
  late: () => void,
): Promise<void> {
  const cancel = onDeadline(clock, timeoutMs, late);
  const unwatch = signal === undefined ? () => {} : onAbort(signal, () => waiter.reject(signal.reason));
  const release = holdProcess(clock);
  try {
    await waiter.promise;
  } finally {
    release();
    cancel();
    unwatch();
  }
}
