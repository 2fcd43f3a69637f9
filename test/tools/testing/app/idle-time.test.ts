import { openTestApp } from 'quorate/app/testing';
import { Mutex } from 'quorate/coordination';
import { saga } from 'quorate/transaction';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Timeline } from '../../../../src/tools/testing/state/timeline.ts';
import { sleep } from './shop.ts';

const HOUR = 3_600_000;

it('a test app fast-forwards idle hours without delaying scheduled work or expiring leases', async () => {
  const seen: Record<string, number> = {};
  const errors: unknown[] = [];
  const note = (name: string) => void (seen[name] ??= Date.now());
  const nap = saga('nap', async (step) => {
    await step.sleep('nap', 9 * HOUR);
    await step('wake', () => note('saga'));
    await step.event('never', { timeoutMs: 2 * HOUR }).catch(() => note('event'));
  });
  await using world = await openTestApp({ members: 1, onError: (error) => errors.push(error) }, (app) => {
    app.sagas.work([nap]);
    for (const name of ['job', 'schedule']) app.jobs.queue(name).work(() => note(name));
    app.streams.stream('s', { partitions: 1 }).consume('group', () => note('record'));
  });
  const app = world.client();
  const limiter = app.rateLimiter('daily', { limit: 1, windowMs: 12 * HOUR });
  const began = Date.now();
  await app.jobs.queue('job').add(1, { delayMs: 5 * HOUR });
  await app.jobs.queue('schedule').schedule('daily', { cron: '0 13 * * *' });
  await world.runOn('a', ({ sagas }) => sagas.start(nap, 'id', undefined));
  const grant = await new Mutex(app.store, 'lock').lock();
  expect([await limiter.allow('ann'), await limiter.allow('ann')]).toEqual([true, false]);

  await sleep(14 * HOUR);
  await app.streams.stream('s').append({ data: 1 });
  await world.advance(100);
  const hours = Object.entries(seen).map(([name, at]) => `${name} ${((at - began) / HOUR).toFixed(2)}`);
  expect(hours).toEqual(['job 5.00', 'saga 9.00', 'event 11.00', 'schedule 13.00', 'record 14.00']);
  expect(grant.signal.aborted).toBe(false);
  expect(await limiter.allow('ann')).toBe(true);
  expect(errors).toEqual([]);
});

it('fast-forwarding keeps a held lock alive, and a waiting `lock` call times out on schedule', async () => {
  await using world = await openTestApp({ members: 1 });
  const lock = () => new Mutex(world.client().store, 'lock', { ttlMs: 90_000 }).lock({ timeoutMs: 250_000 });
  const grant = await lock();
  const began = Date.now();
  await expect(lock()).rejects.toMatchObject({ code: 'timeout' });
  expect(Math.round((Date.now() - began) / 1000)).toBe(250);
  expect(grant.signal.aborted).toBe(false);
});

it('a failing consumer retries on schedule while a test app fast-forwards time', async () => {
  let attempts = 0;
  const retries = { maxAttempts: 6, backoffMs: 50_000, maxBackoffMs: 50_000 };
  await using world = await openTestApp({ members: 1 }, ({ streams }) => {
    streams.stream('s', { partitions: 1 }).consume('group', () => Promise.reject(new Error(`${++attempts}`)), retries);
  });
  await world.client().streams.stream('s').append({ data: 1 });
  await world.advance(260_000);
  expect(attempts).toBe(6);
});

it('a three-member test app simulates an idle day in fewer than 4,500 events', async () => {
  await using world = await openTestApp();
  const step = vi.spyOn(Timeline.prototype, 'step');
  onTestFinished(() => step.mockRestore());
  await world.advance(24 * HOUR);
  expect(step.mock.calls.length).toBeLessThan(4500);
});
