import { describe, expect, it } from 'vitest';
import { RequestError } from 'quorate/host';
import { AdaptiveThrottle, CircuitBreaker, ConcurrencyLimiter, Failover, Retry } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';

const answer = (status: number, headers: Record<string, string> = {}): Response =>
  new Response('text', { status, headers });
const wereCancelled = (responses: readonly Response[]): boolean[] => responses.map(({ bodyUsed }) => bodyUsed);

describe('a Response that a task returns', () => {
  it.each([
    [200, ''],
    [404, ''],
    [501, ''],
    [429, 'throttles retries'],
    [408, 'counts throttles retries'],
    [500, 'counts throttles retries'],
    [503, 'counts throttles drop retries'],
  ])('reaches the caller unchanged with status %d (effects on the policies: "%s")', async (status, expected) => {
    const drops: boolean[] = [];
    const algorithm = { limit: 1, update: ({ dropped }: { dropped: boolean }) => void drops.push(dropped) };
    const [breaker, throttle, retry] = [
      new CircuitBreaker(),
      new AdaptiveThrottle(),
      new Retry({ idempotent: true, backoffMs: 0 }),
    ];
    for (const policy of [breaker, throttle, retry, new ConcurrencyLimiter({ algorithm, minCalls: 1 })]) {
      const response = await policy.run(() => answer(status));
      expect([response.status, await response.text()]).toEqual([status, 'text']);
    }
    const all = [
      breaker.status().failures > 0 && 'counts',
      throttle.status().accepted === 0 && 'throttles',
      drops.includes(true) && 'drop',
      retry.status().retries > 0 && 'retries',
    ];
    expect(all.filter(Boolean).join(' ')).toBe(expected);
  });

  it('is not retried unless the task is idempotent and `isRetryable` allows it', async () => {
    for (const retry of [
      new Retry(),
      new Retry({ idempotent: true, isRetryable: (error) => !('response' in Object(error)) }),
    ]) {
      await retry.run(() => answer(503));
      expect(retry.status().retries).toBe(0);
    }
  });

  it('is not confused with data that has a status', async () => {
    const breaker = new CircuitBreaker();
    for (const data of [null, { ok: false, status: 503 }]) await breaker.run(() => data);
    expect(breaker.status()).toMatchObject({ calls: 2, failures: 0 });
  });

  it.each([
    ['2', [0, 2000]],
    ['3', [0]],
    ['Thu, 01 Jan 1970 00:00:01 GMT', [0, 1000]],
    ['soon', [0, 0]],
  ])('honours Retry-After: %s with attempts at %j', async (header, expected) => {
    const virtual = new VirtualClock();
    const clock = { now: () => virtual.now(), wall: () => virtual.now(), after: virtual.after.bind(virtual) };
    const responses = [answer(503, { 'Retry-After': header }), answer(200)];
    const times: number[] = [];
    const result = new Retry({ idempotent: true, backoffMs: 0, clock }).run(
      () => responses[times.push(clock.now()) - 1]!,
    );
    await virtual.run(5000);
    expect([times, await result]).toEqual([expected, responses[expected.length - 1]]);
    expect(wereCancelled(responses)).toEqual([expected.length > 1, false]);
  });

  it('triggers a failover on 5xx, and is returned if no target succeeds', async () => {
    const failover = new Failover({ targets: ['0', '1', '2'], idempotent: true });
    const better = [answer(503), answer(200)];
    expect(await failover.run((target) => better[Number(target)])).toBe(better[1]);
    failover.setAvailable('2', false);
    const worse = [answer(503), answer(502)];
    expect(await failover.run((target) => worse[Number(target)])).toBe(worse[1]);
    expect(wereCancelled([...better, ...worse])).toEqual([true, false, true, false]);
  });
});

it('Failover does not try another target after an application-level rejection', async () => {
  const task = (target: string): string => {
    if (target === 'eu') throw new RequestError('sold-out', 'none is left');
    return 'sold';
  };
  await expect(new Failover({ targets: ['eu', 'us'] }).run(task)).rejects.toMatchObject({ code: 'sold-out' });
});

it.each([new RequestError('standing-by', 'ask another'), Object.assign(new Error('refused'), { status: 422 })])(
  'Retry and Failover try again after a rejection for which wasNotDone is true: %s',
  async (no) => {
    const wasNotDone = (error: unknown): boolean => error === no;
    let calls = 0;
    const task = (): Promise<number> => (++calls % 2 === 1 ? Promise.reject(no) : Promise.resolve(calls));
    expect(await new Retry({ wasNotDone, backoffMs: 0 }).run(task)).toBe(2);
    expect(await new Failover({ targets: ['eu', 'us'], wasNotDone }).run(task)).toBe(4);
  },
);
