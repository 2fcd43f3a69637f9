import { expect, it } from 'vitest';
import { KeyedMutex, sleep } from '../../../src/core/waiting/index.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';

it('`KeyedMutex` does not start later calls early when a queued call is aborted', async () => {
  const clock = new VirtualClock();
  const turns = new KeyedMutex('calls');
  const caller = new AbortController();
  const work = () => sleep(clock, 10).then(() => clock.now());
  const ends = [0, 1, 2, 3].map((at) => turns.run('k', at === 1 ? caller.signal : undefined, work).catch(() => 'left'));
  caller.abort();
  await clock.run(2000);
  expect(await Promise.all(ends)).toEqual([10, 'left', 20, 30]);
});

it('`KeyedMutex` runs the next call when a call is aborted just as it acquires the lock', async () => {
  const clock = new VirtualClock();
  const turns = new KeyedMutex('calls');
  const caller = new AbortController();
  const first = Promise.withResolvers<void>();
  const ends = Promise.allSettled(
    [0, 1, 2].map((at) => turns.run('k', at === 1 ? caller.signal : undefined, () => first.promise)),
  );
  first.resolve();
  caller.abort();
  await clock.run(2000);
  expect((await ends).map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled']);
});

it('`KeyedMutex` reports the outcome `failed` for a call that times out in the queue', async () => {
  const clock = new VirtualClock();
  const turns = new KeyedMutex('calls');
  const ends = Promise.allSettled(
    [0, 1, 2].map(() => turns.startWithin('k', { clock, timeoutMs: 1000, what: 'k' }, () => sleep(clock, 600))),
  );
  await clock.run(2000);
  expect((await ends)[2]).toMatchObject({ reason: { code: 'timeout', outcome: 'failed' } });
});

it('`KeyedMutex` stays locked after the lock passes to a queued call', async () => {
  const clock = new VirtualClock();
  const turns = new KeyedMutex('calls');
  const first = turns.run('t', undefined, async () => {});
  void turns.run('t', undefined, () => sleep(clock, 10));
  await first;
  await clock.run(1);
  const third = turns.run('t', undefined, async () => clock.now());
  await clock.run(20);
  expect(await third).toBe(10);
});

it('`KeyedMutex` rejects with `overloaded` when too many calls are queued for one key', async () => {
  const turns = new KeyedMutex('calls', 2);
  const ends = Array.from('aaaab', (key) => turns.run(key, undefined, async () => key).catch(({ code }) => code));
  expect(await Promise.all(ends)).toEqual(['a', 'a', 'a', 'overloaded', 'b']);
});

it('`KeyedMutex` does not run a call whose signal is already aborted', async () => {
  let runs = 0;
  await expect(new KeyedMutex('calls').run('k', AbortSignal.abort('no'), async () => runs++)).rejects.toBe('no');
  expect(runs).toBe(0);
});
