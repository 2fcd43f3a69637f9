import { describe, expect, it } from 'vitest';
import { memoryStore, Registry } from 'quorate/coordination';
import { DividedRateLimiter } from 'quorate/resilience';
import { VirtualTime } from '../../../support/virtual-time.ts';

/** Calls each member once per millisecond for `seconds`, and returns the total number of allowed calls. */
function countAllowed(members: readonly DividedRateLimiter[], seconds: number, from = 0): number {
  let count = 0;
  for (let now = from; now < from + 1000 * seconds; now++)
    for (const one of members) if (one.allow('', 1, now)) count++;
  return count;
}

const make = (members: number, burst = 20): DividedRateLimiter =>
  new DividedRateLimiter({ limit: 100, windowMs: 1000, burst, members });

describe('DividedRateLimiter', () => {
  it.each([1, 3, 7, 20])('%d members together allow the limit', (count) => {
    const members = Array.from({ length: count }, () => make(count));
    const all = countAllowed(members, 10);
    expect(all).toBeGreaterThanOrEqual(1000);
    expect(all).toBeLessThanOrEqual(1000 + 20);
  });

  it('exceeds the limit while the member count is too low, until `setMembers` corrects the count', () => {
    const members = Array.from({ length: 4 }, () => make(3));
    expect(countAllowed(members, 30) / 3000).toBeCloseTo(4 / 3, 1);
    for (const one of members) one.setMembers(4);
    expect(countAllowed(members, 30, 30_000) / 3000).toBeCloseTo(1, 1);
  });

  it("admits batches larger than a member's share, while keeping the overall rate", () => {
    const members = Array.from({ length: 10 }, () => make(10));
    let calls = 0;
    for (let now = 0; now < 10_000; now++) for (const one of members) if (one.allow('', 5, now)) calls += 5;
    expect(calls).toBeGreaterThan(900);
    expect(calls).toBeLessThanOrEqual(1000 + 10 * 5);
  });

  it('allows an immediate call even with 1000 members, and rejects more members', () => {
    expect(make(1000, 1).allow('', 1, 0)).toBe(true);
    expect(() => make(1001)).toThrow('members is 1001; it must be a whole number from 1 to 1000');
  });

  it('follows the members of a registry', async () => {
    const time = new VirtualTime();
    await using store = memoryStore({ clock: time.clock });
    const registry = new Registry(store);
    const limiter = new DividedRateLimiter({ limit: 100, windowMs: 1000, burst: 20, onError() {} });
    const controller = new AbortController();
    const follow = async (): Promise<void> => {
      for await (const list of registry.watch('api', { signal: controller.signal })) limiter.setMembers(list.length);
    };
    const following = follow().catch(() => {});
    for (const address of ['a:1', 'b:1']) await time.settled(registry.register('api', { address }));
    await time.until(() => limiter.look().remaining === 10);
    controller.abort();
    await time.settled(following);
  });
});

it('DividedRateLimiter reports an error and keeps its share when the member count is set to 0', async () => {
  const errors: unknown[] = [];
  const limiter = new DividedRateLimiter({ limit: 4, windowMs: 1e9, onError: (error) => errors.push(error) });
  for (const count of [2, 0]) limiter.setMembers(count);
  for (let i = 0; i < 2; i++) await limiter.run(() => {}, { key: 'a' });
  await expect(limiter.run(() => {}, { key: 'a' })).rejects.toMatchObject({ code: 'rate-limited' });
  expect([errors.length, limiter.status()]).toMatchObject([1, { allowed: 2, refused: 1 }]);
  expect(() => limiter.setMembers(-1)).toThrow('members is -1');
});

it('DividedRateLimiter does not evict an idle key that has exceeded its share with a large batch', () => {
  const limiter = new DividedRateLimiter({ limit: 1000, windowMs: 1000, members: 10 });
  const passedAt: number[] = [];
  for (let now = 0; now < 30_000; now += 500) {
    limiter.allow('other', 1, now);
    if (now % 3000 === 0 && limiter.allow('large', 1000, now)) passedAt.push(now);
  }
  expect(passedAt).toEqual([0, 12_000, 24_000]);
});

it("DividedRateLimiter does not evict an idle key before the key's burst allowance has refilled", () => {
  const limiter = new DividedRateLimiter({ limit: 1, windowMs: 1000, burst: 50, maxMembers: 2 });
  limiter.allow('a', 50, 0);
  for (let now = 0; now < 40_000; now += 1000) limiter.allow('b', 1, now);
  expect(limiter.look('a', 40_000).remaining).toBe(40);
});
