import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { RoundRobin, type Balancer } from 'quorate/balancer';
import { Backups, ConnectionLimits, hedged, RetryBudget, retrying } from 'quorate/balancer/layers';
import { VirtualClock } from 'quorate/testing';
import { nextTurn } from '../../support/next-turn.ts';

const refused = Object.assign(new Error('refused'), { code: 'ECONNREFUSED', syscall: 'connect' });

/** Server a refuses connections, and b is full until `held` is done. */
function oneDeadOneFull() {
  const clock = new VirtualClock();
  const limits = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1, queueTimeoutMs: 1050, clock });
  onTestFinished(() => limits.close());
  for (const node of 'ab') limits.add(node);
  const caller = new AbortController();
  const budget = new RetryBudget({ ratio: 0, minPerSecond: 5, windowMs: 1000, now: () => 0 });
  const send = vi.fn((node: string) => (node === 'a' ? Promise.reject(refused) : Promise.resolve(node)));
  const options = { idempotent: true, clock, budget, signal: caller.signal } as const;
  return { clock, limits, caller, budget, send, options, held: limits.pickNode('b')! };
}

describe.each(['retrying', 'hedged'])('a retry of %s that waits for a full server', (name) => {
  async function waiting() {
    const parts = oneDeadOneFull();
    const { limits, send, options } = parts;
    const call =
      name === 'hedged' ? hedged(limits, send, { ...options, delayMs: 10 }) : retrying(limits, send, options);
    const result = call.catch((error: unknown) => error);
    await nextTurn();
    expect(limits.queued).toBe(1);
    return { ...parts, result };
  }

  it('spends only one unit of the retry budget', async () => {
    const { held, budget, result } = await waiting();
    held.done();
    expect(await result).toBe('b');
    expect(budget.balance).toBe(4);
  });

  it("rejects with the previous attempt's error when the queue times out", async () => {
    const { clock, result } = await waiting();
    await clock.run(1060);
    expect(await result).toBe(refused);
  });

  it('lets the next queued request use the free server once the retry times out', async () => {
    const { clock, limits } = await waiting();
    await clock.run(20);
    const next = limits.acquire().catch((error: unknown) => error);
    await clock.run(1060);
    expect(await next).toMatchObject({ node: 'a' });
  });

  it('releases a slot that is granted just as the caller aborts', async () => {
    const { held, caller, limits, send } = await waiting();
    held.done();
    caller.abort();
    await nextTurn();
    expect(send).toHaveBeenCalledOnce();
    expect(limits.inFlight('b')).toBe(0);
  });

  it('retries the failed server up to `maxAttempts` when the full server is removed', async () => {
    const { limits, send, result } = await waiting();
    limits.remove('b');
    expect(await result).toBe(refused);
    expect(send).toHaveBeenCalledTimes(name === 'hedged' ? 2 : 3);
  });
});

it('`hedged` does not queue a retry of a failed hedge while the first attempt is in flight', async () => {
  const { clock, limits, held, send, options } = oneDeadOneFull();
  held.done();
  limits.pick().done();
  send.mockImplementationOnce((node) => new Promise((resolve) => clock.after(50, () => resolve(node))));
  const result = hedged(limits, send, { ...options, delayMs: 10, maxAttempts: 3 });
  await clock.run(20);
  expect(limits.queued).toBe(0);
  await clock.run(30);
  expect(await result).toBe('b');
});

it.each(['a', 'b'])(
  'with per-group ConnectionLimits, finishing a request on node %s admits a queued request',
  async (node) => {
    const clock = new VirtualClock();
    const make = () => new ConnectionLimits(new RoundRobin(), { maxPerNode: 1, clock });
    const balancer: Balancer = new Backups({ make, isBackup: (name) => name === 'b' });
    for (const name of 'ab') balancer.add(name);
    balancer.setAvailable(node === 'a' ? 'b' : 'a', false);
    let lease = balancer.pick();
    for (let i = 0; i < 3; i++) {
      const next = balancer.acquire!();
      lease.done();
      lease = await next;
      expect(lease.node).toBe(node);
    }
  },
);

it('a queued retry does not keep new requests from the server that it avoids', async () => {
  const { clock, limits, send, options, held } = oneDeadOneFull();
  const retry = retrying(limits, send, options);
  await clock.run(1);
  const later = [1, 2].map(() => retrying(limits, (node) => node, options));
  await clock.run(1);
  expect(limits.queued).toBe(1);
  held.done();
  expect(await Promise.all([retry, ...later])).toEqual([...'baa']);
});

it('each poll calls `pick` only once for all queued retries that exclude the same server', async () => {
  const { clock, limits, caller, send, options } = oneDeadOneFull();
  const retries = Promise.allSettled([1, 2, 3].map(() => retrying(limits, send, options)));
  await clock.run(1);
  const pick = vi.spyOn(limits, 'pick');
  await clock.run(100);
  expect([limits.queued, pick.mock.calls.length]).toEqual([3, 1]);
  caller.abort();
  await retries;
});
