import { expect, it } from 'vitest';
import { deferred, KeyedMutex, pause } from '../../../src/base/waiting/index.js';
import { VirtualClock } from '../../../src/entries/testing.js';

it('aborting a queued call does not let later calls start early', async () => {
  const clock = new VirtualClock();
  const turns = new KeyedMutex('calls');
  const caller = new AbortController();
  const work = () => pause(clock, 10).then(() => clock.now());
  const ends = [0, 1, 2, 3].map((at) => turns.run('k', at === 1 ? caller.signal : undefined, work).catch(() => 'left'));
  caller.abort();
  await clock.run(2000);
  expect(await Promise.all(ends)).toEqual([10, 'left', 20, 30]);
});

it('a call aborted just as it acquires the key passes the key to the next call', async () => {
  const clock = new VirtualClock();
  const turns = new KeyedMutex('calls');
  const caller = new AbortController();
  const first = deferred();
  const ends = Promise.allSettled(
    [0, 1, 2].map((at) => turns.run('k', at === 1 ? caller.signal : undefined, () => first.promise)),
  );
  first.resolve();
  caller.abort();
  await clock.run(2000);
  expect((await ends).map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled']);
});

it('a call that times out while queued has the outcome `failed`', async () => {
  const clock = new VirtualClock();
  const turns = new KeyedMutex('calls');
  const ends = Promise.allSettled(
    [0, 1, 2].map(() => turns.startWithin('k', { clock, timeoutMs: 1000, what: 'k' }, () => pause(clock, 600))),
  );
  await clock.run(2000);
  expect((await ends)[2]).toMatchObject({ reason: { code: 'timeout', outcome: 'failed' } });
});

it('a third call for a key waits for the second, even after the first has finished', async () => {
  const clock = new VirtualClock();
  const turns = new KeyedMutex('calls');
  const first = turns.run('t', undefined, async () => {});
  void turns.run('t', undefined, () => pause(clock, 10));
  await first;
  await clock.run(1);
  const third = turns.run('t', undefined, async () => clock.now());
  await clock.run(20);
  expect(await third).toBe(10);
});

it('rejects with `overloaded` when too many calls are queued for one key', async () => {
  const turns = new KeyedMutex('calls', 2);
  const ends = Array.from('aaaab', (key) => turns.run(key, undefined, async () => key).catch(({ code }) => code));
  expect(await Promise.all(ends)).toEqual(['a', 'a', 'a', 'overloaded', 'b']);
});

it('does not start the work if the signal is already aborted', async () => {
  let runs = 0;
  await expect(new KeyedMutex('calls').run('k', AbortSignal.abort('no'), async () => runs++)).rejects.toBe('no');
  expect(runs).toBe(0);
});
