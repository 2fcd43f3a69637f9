import { executionAsyncResource } from 'node:async_hooks';
import type { Cancel } from '../../../core/clock.ts';
import { onAbort } from '../../../core/waiting/index.ts';

interface VitestTask {
  readonly context?: { readonly signal?: AbortSignal };
  onFinished?: (() => void)[];
}

interface NodeTest {
  readonly signal?: unknown;
  readonly cancelled?: boolean;
}

/**
 * Runs `callback` before the next test if the current test times out. A runner cannot stop a test's code, so a
 * `finally` block cannot do this. Supports vitest, and `node:test` if called before the test's first `await`.
 */
export function onTestTimeout(callback: () => void): Cancel {
  const test: NodeTest = executionAsyncResource();
  if (test.cancelled === false && test.signal instanceof AbortSignal)
    return onAbort(test.signal, () => void (test.cancelled === true && callback()));

  const task = (globalThis as { __vitest_worker__?: { current?: VitestTask } }).__vitest_worker__?.current;
  const signal = task?.context?.signal;
  if (task === undefined || signal === undefined) return () => {};
  // Check the signal in an `onFinished` hook. When vitest retries a test, the signal is already aborted, so an abort
  // listener would miss the second timeout.
  const hook = (): void => void (signal.aborted && callback());
  task.onFinished = [...(task.onFinished ?? []), hook];
  return () => void (task.onFinished &&= task.onFinished.filter((other) => other !== hook));
}
