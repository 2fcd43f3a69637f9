import { openApp } from 'quorate/app';
import { Cache } from 'quorate/cache';
import { Retry } from 'quorate/resilience';
import { openCluster } from './cluster';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.restoreAllMocks().useRealTimers());

it('Raft elects a leader as the fake time passes, and then replicates without it', async () => {
  const [a, b, c] = await openCluster();
  await jest.advanceTimersByTimeAsync(10_000);
  await a.node.propose(Buffer.from('tea'));
  await c.node.read();
  expect(c.orders).toEqual(['tea']);
  for (const { node } of [a, b, c]) await node.close();
});

it('calls of an app resolve while the fake time stands still', async () => {
  const app = await openApp('memory:');
  const queue = app.jobs.queue<number, number>('double');
  queue.work(({ input }) => input * 2);
  const { id } = await queue.add(21);
  expect(await queue.result(id)).toBe(42);
  await app.streams.stream('orders').append({ data: 1 });
  await app.close();
});

it('a delayed job runs when the fake time reaches it', async () => {
  const app = await openApp('memory:');
  const handler = jest.fn();
  const queue = app.jobs.queue('mail');
  queue.work(handler);
  await queue.add('ann', { delayMs: 60_000 });
  await jest.advanceTimersByTimeAsync(59_000);
  expect(handler).not.toHaveBeenCalled();
  await jest.advanceTimersByTimeAsync(2000);
  expect(handler).toHaveBeenCalledTimes(1);
  await app.close();
});

it('runAllTimersAsync ends after the last backoff of a retry', async () => {
  const call = jest.fn().mockRejectedValueOnce(new Error('down')).mockResolvedValue('up');
  const result = new Retry({ idempotent: true }).run(call);
  await jest.runAllTimersAsync();
  expect(await result).toBe('up');
});

it('a cached value expires with the fake time, even behind a spy on setTimeout', () => {
  jest.spyOn(globalThis, 'setTimeout');
  const cache = new Cache({ ttlMs: 1000 });
  cache.set('tea', 4);
  expect(cache.get('tea')).toBe(4);
  jest.advanceTimersByTime(1001);
  expect(cache.get('tea')).toBeUndefined();
});
