import { AsyncResource } from 'node:async_hooks';
import { expect, it, vi } from 'vitest';
import { onTestTimeout } from '../../../../src/tools/testing/app/test-timeout.ts';

/** Calls `onTestTimeout` with a fake state of vitest's worker. */
function watchIn(worker: object | undefined, callback: () => void): () => void {
  vi.stubGlobal('__vitest_worker__', worker);
  try {
    return onTestTimeout(callback);
  } finally {
    vi.unstubAllGlobals();
  }
}

it.each([true, false])('`onTestTimeout` fires in node:test only if the test was cancelled (%s)', (cancelled) => {
  const [ended, callback] = [new AbortController(), vi.fn()];
  const test = Object.assign(new AsyncResource('Test'), { signal: ended.signal, cancelled: false });
  test.runInAsyncScope(() => onTestTimeout(callback));
  test.cancelled = cancelled;
  ended.abort();
  expect(callback).toHaveBeenCalledTimes(Number(cancelled));
});

it.each([true, false])('`onTestTimeout` fires in vitest only if the test was aborted (%s)', (aborted) => {
  const [current, callback] = [{ context: { signal: { aborted } }, onFinished: [] as (() => void)[] }, vi.fn()];
  watchIn({ current }, callback);
  for (const hook of current.onFinished) hook();
  expect(callback).toHaveBeenCalledTimes(Number(aborted));
});

it("cancelling `onTestTimeout` keeps the test's other hooks", () => {
  const current: { context: object; onFinished?: (() => void)[] } = { context: { signal: AbortSignal.abort() } };
  const fired: number[] = [];
  const cancels = [0, 1, 2].map((id) => watchIn({ current }, () => void fired.push(id)));
  cancels[1]!();
  for (const hook of current.onFinished!) hook();
  expect(fired).toEqual([0, 2]);
});

it.each([undefined, {}, { current: {} }, { current: { context: {} } }])(
  "`onTestTimeout` does nothing if the runner's state %j has no signal",
  (worker) => {
    const before = structuredClone(worker);
    watchIn(worker, () => {})();
    expect(worker).toEqual(before);
  },
);
