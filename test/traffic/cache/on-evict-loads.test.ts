import { describe, expect, it } from 'vitest';
import { Cache } from 'quorate/cache';
import { VirtualClock } from 'quorate/testing';
import { setUp } from './set-up.ts';

/** A cache whose key `a` has expired, and is being loaded with `previous`. */
function setUpReload() {
  const calls: string[] = [];
  const onEvict = (...args: string[]) => calls.push(args.join(' '));
  const { cache, clock, loads } = setUp({ maxEntries: 1, loadTimeoutMs: 100, onEvict });
  cache.set('a', 'old', { ttlMs: -1 });
  cache.fetch('a').then(
    (value) => calls.push(`got ${value}`),
    () => calls.push('failed'),
  );
  return { cache, clock, calls, load: loads[0]! };
}

function setUpHandles(maxEntries: number) {
  const clock = new VirtualClock();
  const cache = new Cache<number, { isOpen: boolean }>({
    clock,
    maxEntries,
    load: async () => ({ isOpen: true }),
    onEvict: (handle) => (handle.isOpen = false),
  });
  const fetchIndirectly = async (key: number) => cache.fetch(key);
  return { cache, clock, fetchIndirectly };
}

describe('onEvict', () => {
  it.each<[string, (cache: Cache<string, string>) => unknown, string]>([
    ['evicted', (cache) => cache.set('b', 'B'), 'expire'],
    ['replaced', (cache) => cache.set('a', 'new'), 'expire'],
    ['deleted', (cache) => cache.delete('a'), 'delete'],
    ['cleared', (cache) => cache.clear(), 'delete'],
  ])('gets a `previous` that is %s during its load only after the callers', async (_, remove, reason) => {
    const { cache, clock, calls, load } = setUpReload();
    remove(cache);
    await clock.run(10);
    load.resolve(load.previous);
    await clock.run(0);
    expect(calls).toEqual(['got old', `old a ${reason}`]);
  });

  it.each(['fails', 'times out'])('gets a deleted `previous` once when its load %s', async (how) => {
    const { cache, clock, calls, load } = setUpReload();
    cache.delete('a');
    if (how === 'fails') load.reject(new Error('down'));
    await clock.run(200);
    load.resolve(load.previous);
    await clock.run(0);
    expect(calls.filter((call) => call !== 'failed')).toEqual(['old a delete']);
  });

  it('does not get a deleted `previous` that is stored again during its load', async () => {
    const { cache, clock, calls, load } = setUpReload();
    cache.delete('a');
    cache.set('a', 'old');
    load.resolve(load.previous);
    await clock.run(0);
    expect(calls).toEqual(['got old']);
  });

  it('gets values only after their callers if more loads end at once than the cache holds', async () => {
    const { clock, fetchIndirectly } = setUpHandles(2);
    const handles = await Promise.all([1, 2, 3, 4, 5].map(fetchIndirectly));
    const countOpen = () => handles.filter((handle) => handle!.isOpen).length;
    expect(countOpen()).toBe(5);
    await clock.run(0);
    expect(countOpen()).toBe(2);
  });

  it('gets a value that a load evicts only after a caller that has just hit it', async () => {
    const { cache } = setUpHandles(1);
    cache.set(1, { isOpen: true });
    void cache.fetch(2);
    expect(await cache.fetch(1)).toEqual({ isOpen: true });
  });

  it('gets a discarded value only after its caller on a virtual clock', async () => {
    const { cache, clock, fetchIndirectly } = setUpHandles(1);
    const fetched = fetchIndirectly(1);
    cache.delete(1);
    const handle = await fetched;
    expect(handle).toEqual({ isOpen: true });
    await clock.run(0);
    expect(handle).toEqual({ isOpen: false });
  });

  it('keeps up with a loop of loads that never yields to the event loop', async () => {
    let open = 0;
    const cache = new Cache<number, number>({ maxEntries: 2, load: (key) => (open++, key), onEvict: () => open-- });
    for (let key = 0; key < 100; key++) await cache.fetch(key);
    expect(open).toBeLessThanOrEqual(3);
  });
});
