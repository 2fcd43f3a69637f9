import { describe, expect, it, vi } from 'vitest';
import {
  backOffMs,
  exponentialMs,
  retryForever,
  retryTemporary,
  withTimeout,
} from '../../../src/core/waiting/index.ts';
import { processHolds } from '../../../src/core/waiting/process-hold.ts';
import { ClosedError, InvalidOptionError, systemClock, TimeoutError } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

const backoff = { backoffMs: 100, maxBackoffMs: 500 };
const temporary = new TimeoutError('the server', 1);
const final = new InvalidOptionError('key', 1, 'a string');

it('backOffMs doubles up to `maxBackoffMs`, with jitter between 50% and 100%', () => {
  const range = (failures: number): number[] => [0, 1].map((random) => backOffMs(backoff, failures, () => random));
  expect([1, 2, 3, 4, 10_000].flatMap(range)).toEqual([50, 100, 100, 200, 200, 400, 250, 500, 250, 500]);
});

it('a zero backoff stays zero however often it doubles', () => {
  expect(exponentialMs(0, 10_000, 500)).toBe(0);
});

it.each([
  ['retryTemporary', retryTemporary],
  ['retryForever', retryForever],
])('%s backs off exponentially until an attempt succeeds', async (_, retry) => {
  const clock = new VirtualClock();
  const times: number[] = [];
  const attempt = (): Promise<string> =>
    times.push(clock.now()) < 5 ? Promise.reject(temporary) : Promise.resolve('ok');
  const result = retry({ ...backoff, clock, random: () => 1 }, attempt, () => true);
  await clock.run(2000);
  expect([await result, times]).toEqual(['ok', [0, 100, 300, 700, 1200]]);
});

describe('retryTemporary', () => {
  it.each([final, new TypeError('a bug')])('does not retry after %s', async (error) => {
    await expect(retryTemporary({ ...backoff, clock: new VirtualClock() }, () => Promise.reject(error))).rejects.toBe(
      error,
    );
  });

  it('makes its last error the `cause` of an enclosing withTimeout timeout', async () => {
    const clock = new VirtualClock();
    const call = withTimeout({ clock, timeoutMs: 1000, what: 'the call' }, (signal) =>
      retryTemporary({ ...backoff, clock, signal }, () => Promise.reject(temporary)),
    ).catch((error: unknown) => error);
    await clock.run(1000);
    expect(await call).toHaveProperty('cause', temporary);
  });
});

describe('retryForever', () => {
  it('reports each error, and stops only on a ClosedError', async () => {
    const [clock, report, closed] = [new VirtualClock(), vi.fn(), new ClosedError('the store')];
    const errors = [final, temporary, closed];
    const ended = retryForever({ ...backoff, clock }, () => Promise.reject(errors.shift()!), report).catch(String);
    await clock.run(1000);
    expect([await ended, report.mock.calls]).toEqual([String(closed), [[final], [temporary]]]);
  });
});

it.each([
  ['retryTemporary keeps', 1, retryTemporary],
  ['retryForever does not keep', 0, retryForever],
])('%s the process alive during a backoff, and stops on abort', async (_, more, retry) => {
  const [holds, controller] = [processHolds(), new AbortController()];
  const options = { backoffMs: 1e6, maxBackoffMs: 1e6, clock: systemClock, signal: controller.signal };
  const attempt = vi.fn(() => Promise.reject(temporary));
  const ended = retry(options, attempt, () => true);
  await Promise.resolve();
  expect(processHolds()).toBe(holds + more);
  controller.abort('given up');
  await expect(ended).rejects.toBe('given up');
  expect([attempt.mock.calls.length, processHolds()]).toEqual([1, holds]);
});
