import { describe, expect, it } from 'vitest';
import { seededRandom } from 'quorate/core';
import { AdaptiveThrottle, TimeLimit, wrap } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';

describe('AdaptiveThrottle', () => {
  it.each([
    [100, 50, 0],
    [100, 40, 0.198],
    [100, 0, 0.9901],
  ])('after %d calls with %d accepted, rejects with probability %d', (calls, accepted, part) => {
    const throttle = new AdaptiveThrottle({ random: () => 0.999, clock: new VirtualClock() });
    for (let i = 0; i < calls; i++) throttle.allow();
    for (let i = 0; i < accepted; i++) throttle.accept();
    expect(throttle.status()).toEqual({ calls, accepted, refusing: expect.closeTo(part, 4) });
  });

  it('sends about twice what an overloaded server accepts, and everything once it recovers', async () => {
    const clock = new VirtualClock();
    const throttle = new AdaptiveThrottle({ random: seededRandom(1), clock, windowMs: 10_000 });
    let [sent, capacity] = [0, 0];
    const second = async (bears: number): Promise<number> => {
      [sent, capacity] = [0, bears];
      for (let i = 0; i < 100; i++) {
        clock.advance(10);
        const task = (): Promise<void> => (++sent <= capacity ? Promise.resolve() : Promise.reject(new Error('full')));
        await throttle.run(task).catch(() => {});
      }
      return sent;
    };
    let last = 0;
    for (let i = 0; i < 30; i++) last = await second(20);
    expect(last).toBeGreaterThan(30);
    expect(last).toBeLessThan(50);
    for (let i = 0; i < 30; i++) last = await second(100);
    expect(last).toBe(100);
  });

  it('rejects throttled calls with outcome `failed`, and counts them as not accepted', async () => {
    const throttle = new AdaptiveThrottle({ random: () => 0, clock: new VirtualClock() });
    await expect(throttle.run(() => Promise.reject(new Error('no')))).rejects.toThrow('no');
    await expect(throttle.run(() => 1)).rejects.toMatchObject({ code: 'throttled', outcome: 'failed' });
    expect(throttle.status()).toMatchObject({ calls: 2, accepted: 0 });
    expect(() => new AdaptiveThrottle({ multiplier: 0.5 })).toThrow('multiplier is 0.5');
  });
});

it.each(['attempt', 'total'] as const)(
  'AdaptiveThrottle sends a hung server only a few calls under a timeout with the scope %s',
  async (scope) => {
    const clock = new VirtualClock();
    const throttle = new AdaptiveThrottle({ clock, random: seededRandom(1) });
    const timeout = new TimeLimit({ clock, timeoutMs: 500, scope });
    const policy = scope === 'total' ? wrap(timeout, throttle) : wrap(throttle, timeout);
    let sent = 0;
    for (let i = 0; i < 600; i++) {
      policy.run(() => new Promise(() => void sent++)).catch(() => {});
      await clock.run(100);
    }
    expect(sent).toBeLessThan(15);
  },
);

it('AdaptiveThrottle refuses no call of a burst to a healthy server, however slow', async () => {
  const clock = new VirtualClock();
  const throttle = new AdaptiveThrottle({ clock, random: () => 0 });
  for (const ms of [100, 30_000, 200_000]) {
    const call = () => new Promise<void>((resolve) => clock.after(ms, resolve));
    await Promise.all([...Array.from({ length: 50 }, () => throttle.run(call)), clock.run(500_000)]);
  }
});

it('AdaptiveThrottle counts a call once if its task ends after a timeout', async () => {
  const [throttle, caller] = [new AdaptiveThrottle({ clock: new VirtualClock() }), new AbortController()];
  await throttle.run(() => caller.abort(new DOMException('late', 'TimeoutError')), { signal: caller.signal });
  expect(throttle.status()).toMatchObject({ calls: 1, accepted: 1 });
});

it('AdaptiveThrottle sends a dead server about one call per window, at even intervals', () => {
  const clock = new VirtualClock();
  const throttle = new AdaptiveThrottle({ clock });
  const sentAt: number[] = [];
  for (; clock.now() < 1_200_000; clock.advance(500))
    if (throttle.allow() && clock.now() > 120_000) sentAt.push(clock.now());
  expect(sentAt.slice(1).map((at, i) => Math.ceil((at - sentAt[i]!) / 20_000))).toEqual(Array(8).fill(6));
});

it('AdaptiveThrottle lets `multiplier` calls pass for each success after an outage', () => {
  const clock = new VirtualClock();
  const throttle = new AdaptiveThrottle({ clock, multiplier: 3, random: () => 0 });
  for (let i = 0; i < 10; i++) throttle.accept();
  for (; clock.now() < 60_000; clock.advance(100)) throttle.allow();
  throttle.accept();
  expect(Array.from({ length: 5 }, () => throttle.allow())).toEqual([true, true, true, false, false]);
});

it('AdaptiveThrottle reports no refusals after a pause in successful calls', () => {
  const clock = new VirtualClock();
  const throttle = new AdaptiveThrottle({ clock });
  if (throttle.allow()) throttle.accept();
  clock.advance(60_000);
  expect(throttle.status().refusing).toBe(0);
});

it('AdaptiveThrottle.allow counts a call as not accepted at once, and so detects a hung server without a timeout', () => {
  const throttle = new AdaptiveThrottle({ clock: new VirtualClock(), random: seededRandom(1) });
  expect(Array.from({ length: 600 }, () => throttle.allow()).filter(Boolean).length).toBeLessThan(15);
});

it('an early failure refuses no calls while slower calls are still open', async () => {
  const throttle = new AdaptiveThrottle({ random: () => 0 });
  for (let i = 0; i < 10; i++) void throttle.run(() => new Promise(() => {}));
  await throttle.run(() => Promise.reject(new Error('reset'))).catch(() => {});
  expect(await throttle.run(() => 'sent')).toBe('sent');
});
