import { Interruptible, onAbort } from '../waiting/index.js';

/** Waits for something, and rejects at once with the reason of the signal when that aborts. */
export async function untilAborted<T>(signal: AbortSignal, begin: () => T | PromiseLike<T>): Promise<T> {
  signal.throwIfAborted();
  const waiting = new Interruptible();
  const unwatch = onAbort(signal, () => waiting.end(signal.reason));
  try {
    return await waiting.wait(begin);
  } finally {
    unwatch();
  }
}
