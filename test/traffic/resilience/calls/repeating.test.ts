import { describe, expect, it, vi } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { retrying } from 'quorate/balancer/layers';
import { RequestError } from 'quorate/host';
import {
  AdaptiveThrottle,
  CircuitBreaker,
  ConcurrencyLimiter,
  Failover,
  Retry,
  type RetryOptions,
} from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';
import { catchWarnings } from '../../../support/warnings.ts';

const targets = ['a', 'b', 'c'];
const httpError = (status: number, headers = {}): Error =>
  Object.assign(new Error('no'), { response: { status, headers } });

const RUNNERS = {
  Retry: (task, rules) => new Retry({ ...rules, backoffMs: 0 }).run(task),
  Failover: (task, rules) => new Failover({ ...rules, targets }).run(task),
  retrying(task, rules) {
    const balancer = new RoundRobin();
    for (const target of targets) balancer.add(target);
    return retrying(balancer, task, rules);
  },
} satisfies Record<string, (task: () => Promise<unknown>, rules: RetryOptions) => Promise<unknown>>;

async function countAttempts(runner: keyof typeof RUNNERS, error: Error, rules: RetryOptions): Promise<number> {
  const task = vi.fn(() => Promise.reject(error));
  await expect(RUNNERS[runner](task, rules)).rejects.toBe(error);
  return task.mock.calls.length;
}

describe.each(['Retry', 'Failover'] as const)('an idempotent %s', (runner) => {
  it.each([401, 403, 404, 409, 412, 429, 501])('retries after an error with status %d', async (status) => {
    expect(await countAttempts(runner, httpError(status), { idempotent: true })).toBe(3);
  });

  it.each([400, 413, 414, 415, 422])(
    'does not retry after an error with status %d, which means invalid input',
    async (status) => {
      expect(await countAttempts(runner, httpError(status), { idempotent: true })).toBe(1);
    },
  );
});

describe.each(['Retry', 'Failover'] as const)('%s after a 504, thrown or returned', (runner) => {
  it.each<[string, RetryOptions, number]>([
    ['does not retry by default', {}, 1],
    ['does not retry if wasNotDone is false', { wasNotDone: () => false }, 1],
    ['retries if wasNotDone is true', { wasNotDone: () => true }, 3],
    ['retries an idempotent call', { idempotent: true }, 3],
  ])('%s', async (_, rules, expected) => {
    const task = vi.fn(() => Promise.resolve(new Response(null, { status: 504 })));
    expect(await RUNNERS[runner](task, rules)).toHaveProperty('status', 504);
    expect(task).toHaveBeenCalledTimes(expected);
    expect(await countAttempts(runner, httpError(504), rules)).toBe(expected);
  });
});

describe.each([
  ['Retry', 'isRetryable'],
  ['Retry', 'wasNotDone'],
  ['Failover', 'wasNotDone'],
  ['retrying', 'isRetryable'],
  ['retrying', 'wasNotDone'],
] as const)('%s with a custom `%s` callback', (runner, rule) => {
  it.each(['invalid-input', 'too-large', 'malformed'])(
    'retries a %s error only when the callback allows it',
    async (code) => {
      const error = new RequestError(code, 'no');
      expect(await countAttempts(runner, error, {})).toBe(1);
      expect(await countAttempts(runner, error, { [rule]: () => true })).toBe(3);
    },
  );

  it.each(['invalid-option', 'not-encodable'])('never retries the error %s', async (code) => {
    expect(await countAttempts(runner, new RequestError(code, 'no'), { [rule]: () => true })).toBe(1);
  });
});

it.each([
  [httpError(503, { 'retry-after': '1' }), [0, 1000, 2000]],
  [httpError(503, { 'retry-after': '3' }), [0, 2000, 4000]],
  [new RequestError('rate-limited', 'no', { retryAfterMs: 60_000 }), [0, 2000, 4000]],
])("Retry honours an error's Retry-After delay, capped at maxBackoffMs: %#", async (error, expected) => {
  catchWarnings();
  const clock = new VirtualClock();
  const times: number[] = [];
  const result = new Retry({ idempotent: true, backoffMs: 0, clock }).run(() => {
    if (times.push(clock.now()) < 3) throw error;
  });
  await Promise.all([result, clock.run(10_000)]);
  expect(times).toEqual(expected);
});

it("each policy returns the task's Response even if its error classifier throws", async () => {
  catchWarnings();
  const judge = (error: unknown): never => (error as { cause: { code: never } }).cause.code;
  for (const policy of [
    new Retry({ idempotent: true, isRetryable: judge }),
    new Failover({ targets, wasNotDone: judge }),
    new CircuitBreaker({ judge }),
    new AdaptiveThrottle({ judge }),
    new ConcurrencyLimiter({ isDrop: judge }),
  ]) {
    const response = new Response(null, { status: 503 });
    expect(await (policy as Retry).run(() => response)).toBe(response);
  }
});

it('CircuitBreaker counts a call slower than `slowCallMs` as a failure even if it returns 429', async () => {
  const clock = new VirtualClock();
  const breaker = new CircuitBreaker({ slowCallMs: 10, clock });
  await breaker.run(() => clock.run(11).then(() => new Response(null, { status: 429 })));
  expect(breaker.status().failures).toBe(1);
});
