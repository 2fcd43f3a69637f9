import { randomBytes, randomInt, randomUUID } from 'node:crypto';
import type { App } from 'quorate/app';
import { openTestApp } from 'quorate/app/testing';
import { Mutex } from 'quorate/coordination';
import { QuorateError, seededRandom, systemClock } from 'quorate/core';
import { expect, it } from 'vitest';
import { holdProcess, processHolds } from '../../../../src/core/waiting/process-hold.ts';
import { tearingFiles } from '../../../../src/tools/testing/app/files.ts';
import { sleep } from './shop.ts';

const singleMember = { members: 1 };

it('the same seed reproduces a run within one process, and a different seed does not', async () => {
  const run = async (seed: number) => {
    await using world = await openTestApp({ ...singleMember, seed });
    const { store } = world.client();
    const drawn = [Math.random(), randomUUID(), crypto.randomUUID(), randomInt(5, 1e9), randomBytes(8), new Date()];
    await new Mutex(store, 'lock').run(() => store.put('drawn', JSON.stringify(drawn)));
    return /hash \w+/.exec(world.trace)![0];
  };
  const first = await run(1);
  expect(await run(1)).toBe(first);
  expect(await run(2)).not.toBe(first);
});

it('crashing a test app process cancels its timers, pending request and unfinished write', async () => {
  const seen: string[] = [];
  const holds = processHolds();
  await using world = await openTestApp(singleMember, () => seen.push('main'));
  await world.runOn('a', ({ store }) => store.put('key', 'durable'));
  world.disturb({ maxWriteMs: 100_000 });
  const request = world.runOn('a', ({ store }) => {
    holdProcess(systemClock);
    void sleep(100).then(() => seen.push('timer'));
    return store.put('key', 'lost').finally(() => seen.push('finally'));
  });
  const failure = request.catch((error: unknown) => error);
  await world.advance(10);
  await world.crash('a');
  expect(await failure).toMatchObject({ code: 'closed', outcome: 'unknown' });
  world.heal();
  await world.restart('a');
  expect((await world.client().store.get('key'))?.text).toBe('durable');
  expect(seen).toEqual(['main', 'main']);
  expect(processHolds()).toBe(holds);
});

it('a graceful stop lets a running job finish', async () => {
  let ended = 0;
  await using world = await openTestApp(singleMember, ({ jobs }) =>
    jobs.queue('q').work(() => sleep(900).then(() => ended++)),
  );
  await world.client().jobs.queue('q').add(1);
  await world.advance(100);
  await world.stop('a');
  expect(ended).toBe(1);
});

it('a freeze delays timers but keeps their order, and a delayed timer can be cancelled', async () => {
  await using world = await openTestApp(singleMember);
  const fired: number[][] = [];
  await world.runOn('a', () => {
    const began = Date.now();
    const last = globalThis.setTimeout(() => fired.push([]), 40);
    for (const ms of [30, 10, 20])
      void sleep(ms).then(() => {
        clearTimeout(last);
        fired.push([ms, Date.now() - began]);
      });
  });
  await world.freeze('a', 500);
  await world.advance(1);
  expect(fired.join(' ')).toBe('10,500 20,500 30,500');
});

it('messages keep their order under delays', async () => {
  const received: unknown[] = [];
  await using world = await openTestApp(singleMember, (_, { transport }) =>
    transport.channel('own').listen({ message: (_from, message) => received.push(message) }),
  );
  world.disturb({ maxDelayMs: 100 });
  const channel = world.client().transport.channel('own');
  for (const number of [1, 2, 3, 4, 5]) channel.send('a', number);
  await world.advance(100);
  expect(received).toEqual([1, 2, 3, 4, 5]);
});

it('a test app restarts a program after a transient error, and fails on any other error', async () => {
  const { setTimeout: real } = globalThis;
  const errors = [new QuorateError('timeout', 'late'), new Error('wrong')];
  await expect(openTestApp({ ...singleMember, seed: 9 }, () => Promise.reject(errors.shift()))).rejects.toThrow(
    /^wrong\nin the simulation with seed 9,[^]*a exits: late/,
  );
  expect(globalThis.setTimeout).toBe(real);
});

it('the first `close` of a test app rethrows an uncaught error, and the second succeeds', async () => {
  const world = await openTestApp({ ...singleMember, log() {} });
  await world.runOn('a', () => void globalThis.setTimeout(() => JSON.parse('{'), 5));
  await sleep(10);
  await expect(world.close()).rejects.toThrow(SyntaxError);
  await world.close();
});

it('withFaults injects a fault inside a handler that starts after the workload has ended', async () => {
  await using world = await openTestApp({ ...singleMember, onError() {} }, ({ jobs }) =>
    jobs.queue('q').work(async () => {
      for (let wait = 0; wait < 200; wait++) await sleep(1);
    }),
  );
  await world.withFaults(() => world.client().jobs.queue('q').add(1, { delayMs: 30_000 }));
  await expect(world.run(() => Promise.reject(new Error('wrong')))).rejects.toThrow(/Fault: .* handler of the queue q/);
});

it('withFaults times out a workload that hangs', async () => {
  await using world = await openTestApp(singleMember);
  await expect(world.withFaults(() => new Promise(() => {}), { timeoutMs: 500 })).rejects.toThrow(/500 ms[^]*seed 1/);
});

it('a test app warns when one simulated process uses the `App` of another', async () => {
  let shared!: App;
  const warnings: string[] = [];
  await using world = await openTestApp(
    { ...singleMember, log: (_, text) => void warnings.push(text) },
    (app) => (shared ??= app),
  );
  await shared.store.put('key', 'value');
  await world.crash('a');
  await world.restart('a');
  expect(warnings).toEqual([]);
  await world.runOn('a', () => void shared.store.put('key', 'value'));
  await world.advance(1);
  expect(warnings).toEqual([expect.stringContaining('a calls the app of another process')]);
});

it('a simulated power loss can lose only writes that were not synced', async () => {
  const left = new Set<string>();
  for (let seed = 0; seed < 30; seed++) {
    const files = tearingFiles(seededRandom(seed), async () => {});
    await files.write('f', 0, Uint8Array.of(1, 2));
    await files.sync(['f']);
    await files.write('f', 2, Uint8Array.of(3));
    await files.write('f', 3, Uint8Array.of(4));
    await files.sync(['other']);
    await files.tear();
    left.add((await files.read('f', 0, 9)).join(''));
  }
  expect([...left].sort()).toEqual(['12', '1204', '123', '1234']);
});
