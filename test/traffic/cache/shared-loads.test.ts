import { describe, expect, it } from 'vitest';
import { Cache, type LoadContext } from 'quorate/cache';
import { setUp } from './set-up.ts';

// Each test in this file covers a common cache bug.

it('other callers of a shared load still get the value when the first caller aborts', async () => {
  const { cache, loads } = setUp();
  const controller = new AbortController();
  const first = cache.fetch('a', { signal: controller.signal });
  const second = cache.fetch('a', { signal: new AbortController().signal });
  controller.abort('gone');
  await expect(first).rejects.toBe('gone');
  expect(loads[0]!.signal.aborted).toBe(false);
  loads[0]!.resolve('A');
  expect(await second).toBe('A');
});

it('a shared load is aborted when its last caller aborts, and the next caller starts a new load', async () => {
  const { cache, loads } = setUp();
  const controllers = [new AbortController(), new AbortController()];
  const left = controllers.map(({ signal }) => cache.fetch('a', { signal }));
  for (const controller of controllers) controller.abort('gone');
  const next = cache.fetch('a');
  expect(loads.map(({ signal }) => signal.aborted)).toEqual([true, false]);
  loads[0]!.resolve('cancelled');
  loads[1]!.resolve('A');
  expect(await next).toBe('A');
  expect(await Promise.allSettled(left)).toEqual(Array(2).fill({ status: 'rejected', reason: 'gone' }));
  expect(cache.get('a')).toBe('A');
});

it('eviction from a full cache does not affect in-flight loads', async () => {
  const { cache, loads } = setUp({ maxEntries: 1 });
  const fetched = [cache.fetch('a'), cache.fetch('b')];
  cache.set('c', 'C');
  for (const { key, resolve } of loads) resolve(key.toUpperCase());
  expect(await Promise.all(fetched)).toEqual(['A', 'B']);
  expect(loads.some(({ signal }) => signal.aborted)).toBe(false);
});

it('a key can be loaded again after its loader throws', async () => {
  let calls = 0;
  const { cache } = setUp({
    load: () => {
      if (++calls === 1) throw new Error('down');
      return 'A';
    },
  });
  await expect(cache.fetch('a')).rejects.toThrow('down');
  expect(await cache.fetch('a')).toBe('A');
});

it('Cache runs only one background refresh per key', async () => {
  const { cache, clock, loads, fill } = setUp({ ttlMs: 10, staleWhileRevalidateMs: 10 });
  await fill('a', 'A');
  clock.advance(10);
  await Promise.all(Array.from({ length: 10 }, () => cache.fetch('a')));
  expect(loads).toHaveLength(1);
});

it('deleting a key during a load discards the loaded value, so the next caller loads again', async () => {
  const { cache, loads } = setUp();
  const before = cache.fetch('a');
  cache.delete('a');
  const after = cache.fetch('a');
  loads[1]!.resolve('new');
  loads[0]!.resolve('old');
  expect(await Promise.all([before, after])).toEqual(['old', 'new']);
  expect(cache.get('a')).toBe('new');
});

it('a shared load that times out after one caller aborted causes no unhandled rejection', async () => {
  const { cache, clock } = setUp({ loadTimeoutMs: 100 });
  const controller = new AbortController();
  const results = Promise.allSettled([cache.fetch('a', { signal: controller.signal }), cache.fetch('a')]);
  controller.abort('gone');
  clock.advance(100);
  expect(await results).toMatchObject([{ reason: 'gone' }, { reason: { code: 'timeout' } }]);
});

describe('a load that all callers have left', () => {
  function setUpAbandoned() {
    const loads: { context: LoadContext; resolve(value: string): void }[] = [];
    const { cache, clock } = setUp({
      load: (_, context) => new Promise((resolve) => loads.push({ context, resolve })),
    });
    const abandon = (): void => {
      const caller = new AbortController();
      cache.fetch('a', { signal: caller.signal }).catch(() => {});
      caller.abort('gone');
    };
    const finish = async (index: number, value: string): Promise<string | undefined> => {
      loads[index]!.resolve(value);
      await clock.run(0);
      return cache.get('a');
    };
    abandon();
    return { cache, clock, loads, abandon, finish };
  }

  it('is cached if it never read its signal, even if later loads were abandoned too', async () => {
    const { cache, abandon, finish } = setUpAbandoned();
    abandon();
    expect([cache.status().loading, await finish(0, 'A')]).toEqual([0, 'A']);
  });

  it('is not cached if its key was deleted before its caller left', async () => {
    const { cache, finish } = setUpAbandoned();
    const caller = new AbortController();
    cache.fetch('a', { signal: caller.signal }).catch(() => {});
    cache.delete('a');
    caller.abort('gone');
    expect(await finish(1, 'old')).toBeUndefined();
  });

  it('is forgotten once the loads of 10,000 other keys have been left', async () => {
    const { cache, clock } = setUp({
      maxEntries: 20_000,
      load: (key) => new Promise((resolve) => clock.after(10, () => resolve(key))),
    });
    const keys = Array.from({ length: 10_001 }, (_, i) => `k${i}`);
    for (const key of keys) {
      const caller = new AbortController();
      cache.fetch(key, { signal: caller.signal }).catch(() => {});
      caller.abort('gone');
    }
    await clock.run(10);
    expect([...cache.keys()]).toEqual(keys.slice(1));
  });

  it('does not overwrite the result of a later load', async () => {
    const { cache, finish } = setUpAbandoned();
    void cache.fetch('a');
    expect([await finish(1, 'new'), await finish(0, 'old')]).toEqual(['new', 'new']);
  });

  it.each<[string, (scene: ReturnType<typeof setUpAbandoned>) => unknown]>([
    ['it reads its signal', ({ loads }) => loads[0]!.context.signal],
    ['its key is deleted', ({ cache }) => cache.delete('a')],
    ['its key is deleted and abandoned again', ({ cache, abandon }) => (cache.delete('a'), abandon())],
    ['the cache is cleared', ({ cache }) => cache.clear()],
    ['`loadTimeoutMs` has passed', ({ clock }) => clock.advance(30_000)],
  ])('is not cached after %s', async (_, act) => {
    const scene = setUpAbandoned();
    act(scene);
    expect(await scene.finish(0, 'old')).toBeUndefined();
  });
});

it('a default cache loads a batch of more keys than it holds', async () => {
  const cache = new Cache({ load: (key: number) => Promise.resolve(key) });
  const keys = Array.from({ length: 12_000 }, (_, key) => key);
  expect(await Promise.all(keys.map((key) => cache.fetch(key)))).toEqual(keys);
});

it.each([
  [new Error('down'), 'down'],
  [new Response(null, { status: 503 }), 'load was answered with HTTP status 503'],
])(
  'a load that returns a failure is not cached, and does not replace an expired value: %#',
  async (failure, message) => {
    const load = (): unknown => failure;
    const cache = new Cache<string, unknown>({ load, staleIfErrorMs: Infinity, onError() {} });
    await expect(cache.fetch('new')).rejects.toThrow(message);
    cache.set('expired', 'old', { ttlMs: -1 });
    expect([await cache.fetch('expired'), [...cache.keys()]]).toEqual(['old', ['expired']]);
  },
);
