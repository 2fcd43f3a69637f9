import { expect, it, vi } from 'vitest';
import type { LockTicket } from '../../../../src/services/coordination/recipes/grant.ts';
import { LockHolders } from '../../../../src/services/coordination/recipes/holders.ts';
import { VirtualClock } from '../../../../src/tools/testing/virtual-clock.ts';

function setup() {
  const [clock, holders] = [new VirtualClock(1000), new LockHolders()];
  const hold = <Result>(action: () => Result | Promise<Result>, interrupt = () => {}) =>
    holders.run({ interrupt } as unknown as LockTicket, action);
  const until = (time: number) => new Promise<void>((resolve) => clock.after(time - clock.now(), resolve));
  /** Returns the time at which draining ends. */
  async function drain(deadline: number) {
    let endedAt: number | undefined;
    void holders.drain(clock, deadline).then(() => (endedAt = clock.now()));
    await clock.run(10_000);
    return endedAt;
  }
  return { holders, hold, until, drain };
}

it('draining ends when the last lock callback has returned or thrown', async () => {
  const { hold, until, drain } = setup();
  void hold(() => until(1100));
  hold(() => until(1300).then(() => Promise.reject(new Error('failed')))).catch(() => {});
  expect(await drain(5000)).toBe(1300);
});

it.each([
  [1500, 2500],
  [0, 2000],
])('draining with its deadline at %i ms stops waiting for a callback at %i ms', async (deadline, endedAt) => {
  const { hold, until, drain } = setup();
  void hold(() => until(9000));
  expect(await drain(deadline)).toBe(endedAt);
});

it('draining interrupts running callbacks at once, and no finished callback', async () => {
  const [{ hold, drain }, interrupted, onInterrupt] = [setup(), Promise.withResolvers<void>(), vi.fn()];
  await hold(() => {}, onInterrupt);
  void hold(() => interrupted.promise, interrupted.resolve);
  expect(await drain(5000)).toBe(1000);
  expect(onInterrupt).not.toHaveBeenCalled();
});

it('a lock that a callback takes while draining is interrupted at the deadline', async () => {
  const [{ hold, until, drain }, interrupted] = [setup(), Promise.withResolvers<void>()];
  void hold(() => until(1100));
  hold(() => until(1200).then(() => hold(() => interrupted.promise, interrupted.resolve))).catch(() => {});
  expect(await drain(5000)).toBe(5000);
});

it('no lock callback starts after draining, even if none was running', async () => {
  const { hold, drain } = setup();
  await drain(5000);
  await expect(hold(() => {})).rejects.toMatchObject({ code: 'closed' });
});

it('async work that outlives its lock callback cannot take a lock while draining', async () => {
  const { hold, until, drain } = setup();
  void hold(() => until(3000));
  const { late } = await hold(() => ({ late: Promise.allSettled([until(2000).then(() => hold(() => {}))]) }));
  await drain(5000);
  expect(await late).toMatchObject([{ reason: { code: 'closed' } }]);
});

it("`exemptCaller` exempts the caller's enclosing lock callbacks from draining, but no other callbacks", async () => {
  const { holders, hold, until, drain } = setup();
  void hold(() => until(1200));
  void hold(() => hold(() => (holders.exemptCaller(), until(9000))));
  expect(await drain(5000)).toBe(1200);
});
