import { expect } from 'vitest';
import type { App } from '../../../src/entries/app.ts';
import { Mutex } from '../../../src/entries/coordination.ts';
import { saga } from '../../../src/entries/transaction.ts';

export const doubling = saga('doubling', async (step, count: number) => {
  const added = Number(await step.event('more', { timeoutMs: 60_000 }));
  return step('double', () => 2 * count + added, { undo() {} });
});

export const RULE = { limit: 3, windowMs: 3_600_000, whenAway: 'refuse', timeoutMs: 30_000 } as const;

/** Asserts that two apps on the same empty backend share a lock, a queue, a stream and a rate limit. */
export async function expectSharedParts(one: App, other: App): Promise<void> {
  await Promise.all([one.ready(), other.ready()]);
  const mutexOf = ({ store }: App) => new Mutex(store, 'books', { unsafe: store.caps.fencing === 'none' });
  await mutexOf(one).run(async () => expect(await mutexOf(other).tryLock()).toBeNull());

  const mailed: unknown[] = [];
  for (const data of [1, 2, 3]) await one.streams.stream('sales').append({ key: 'ann', data });
  other.streams.stream('sales').consume('mail', ({ data }) => other.jobs.queue('mails').add(data, { key: 'ann' }));
  one.jobs.queue('mails').work(({ input }) => void mailed.push(input));
  await expect.poll(() => mailed).toEqual([1, 2, 3]);

  const allowed: boolean[] = [];
  for (const app of [one, other, one, other]) allowed.push(await app.rateLimiter('orders', RULE).allow('ann'));
  expect(allowed).toEqual([true, true, true, false]);
  expect(await one.rateLimiter('orders', RULE).allow('ben')).toBe(true);
  expect(await one.rateLimiter('logins', RULE).allow('ann')).toBe(true);
}

/**
 * Asserts that the first app runs `doubling` with events sent by the second. Five sagas run concurrently, so that their
 * statements are batched.
 */
export async function expectSharedSagas(one: App, other: App): Promise<void> {
  one.sagas.work([doubling]);
  const results = [1, 2, 3, 4, 5].map(async (count) => {
    await one.sagas.start(doubling, `t${count}`, count);
    await other.sagas.send(`t${count}`, 'more', 10);
    return one.sagas.result(`t${count}`);
  });
  expect(await Promise.all(results)).toEqual([12, 14, 16, 18, 20]);
}

/** Options for an app that polls often. */
export const SAGA_OPTIONS = { coordinator: { pollMs: 20 }, pollMs: 20 };
