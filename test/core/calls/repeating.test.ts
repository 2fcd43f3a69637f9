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
  it.each([408, 429, 500, 502, 503])('retries after an error with status %d', async (status) => {
    expect(await countAttempts(runner, httpError(status), { idempotent: true })).toBe(3);
  });

  it.each([304, 400, 401, 403, 404, 409, 412, 422, 501, 505])(
    'does not retry after an error with status %d, which a healthy server sends',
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
  [httpError(503, { 'retry-after': '2' }), [0, 2000, 4000]],
  [httpError(503, { 'retry-after': '3' }), [0]],
  [Object.assign(new Error('no'), { status: 429, headers: new Headers({ 'retry-after': '60' }) }), [0]],
  [new RequestError('rate-limited', 'no', { retryAfterMs: 60_000 }), [0]],
])(
  "Retry waits for an error's Retry-After delay, and gives up if it exceeds maxBackoffMs: %#",
  async (error, expected) => {
    const clock = new VirtualClock();
    const times: number[] = [];
    const result = new Retry({ idempotent: true, backoffMs: 0, clock }).run(() => {
      if (times.push(clock.now()) < 3) throw error;
    });
    await Promise.allSettled([result, clock.run(10_000)]);
    expect(times).toEqual(expected);
  },
);

it('each policy rejects with the error that its classifier throws for a Response, and cancels the body', async () => {
  const bug = new TypeError('a bug in the classifier');
  const judge = vi.fn((): never => {
    throw bug;
  });
  for (const policy of [
    new Retry({ idempotent: true, isRetryable: judge }),
    new Failover({ targets, wasNotDone: judge }),
    new CircuitBreaker({ judge }),
    new AdaptiveThrottle({ judge }),
    new ConcurrencyLimiter({ isDrop: judge }),
  ]) {
    const response = new Response('text', { status: 503 });
    judge.mockClear();
    await expect((policy as Retry).run(() => response)).rejects.toBe(bug);
    expect([response.bodyUsed, judge.mock.calls.length]).toEqual([true, 1]);
  }
});

it('CircuitBreaker counts a call slower than `slowCallMs` as a failure even if it returns 429', async () => {
  const clock = new VirtualClock();
  const breaker = new CircuitBreaker({ slowCallMs: 10, clock });
  await breaker.run(() => clock.run(11).then(() => new Response(null, { status: 429 })));
  expect(breaker.status().failures).toBe(1);
});

it.each([
  [10, 0],
  [11, 1],
])(
  'with `slowCallMs: 10`, CircuitBreaker counts a 404 that is thrown after %i ms as %i failures',
  async (ms, failures) => {
    const clock = new VirtualClock();
    const breaker = new CircuitBreaker({ slowCallMs: 10, clock });
    await breaker.run(() => clock.run(ms).then(() => Promise.reject(httpError(404)))).catch(() => {});
    expect(breaker.status()).toMatchObject({ calls: 1, failures });
  },
);
