import { describe, expect, it } from 'vitest';
import { Cache, Lru, type CacheOptions } from 'quorate/cache';
import { seededRandom, systemClock } from 'quorate/core';
import { VirtualClock } from 'quorate/testing';
import { seedsFor } from '../../support/budget.ts';
import { setUp } from './set-up.ts';

function setUpRecording(options: CacheOptions<string, string> = {}) {
  const calls: string[] = [];
  return { calls, ...setUp({ onEvict: (...args) => calls.push(args.join(' ')), ...options }) };
}

describe('has and keys', () => {
  it('leave out "not found" entries, and only `keys` lists a stale value that `fetch` may return', () => {
    const { cache, clock } = setUp({ staleIfErrorMs: 10 });
    cache.set('missing', undefined);
    for (const [key, ttlMs] of Object.entries({ gone: 10, stale: 20, fresh: 21 })) cache.set(key, '', { ttlMs });
    clock.advance(20);
    expect(['missing', 'gone', 'stale', 'fresh', 'other'].filter((key) => cache.has(key))).toEqual(['fresh']);
    expect([...cache.keys()]).toEqual(['stale', 'fresh']);
  });

  it('change neither the counters nor the order of eviction', () => {
    const { cache } = setUp({ maxEntries: 3, policy: Lru });
    for (const key of 'abc') cache.set(key, key);
    expect([cache.has('a'), cache.has('x')]).toEqual([true, false]);
    cache.set('d', 'd');
    expect([[...cache.keys()], cache.status()]).toMatchObject([[...'bcd'], { hits: 0, misses: 0 }]);
  });

  it('`keys` yields each key once while the loop changes the cache', () => {
    const { cache } = setUp();
    for (const key of 'abc') cache.set(key, key);
    for (const key of cache.keys()) cache.set(`${key}!`, String(cache.delete(key)));
    expect([...cache.keys()]).toEqual(['a!', 'b!', 'c!']);
  });
});

describe('onEvict', () => {
  it('gets the reason for each value that leaves, but no "not found" and no value that replaces itself', () => {
    const { cache, calls } = setUpRecording({ maxEntries: 3 });
    for (const key of 'abcd') cache.set(key, key.toUpperCase());
    for (const value of ['B', 'B2', undefined]) cache.set('b', value);
    cache.delete('c');
    cache.clear();
    expect(calls).toEqual(['A a evict', 'B b set', 'B2 b set', 'C c delete', 'D d delete']);
  });

  it('gets an expired value from `get` only after its stale periods, and from a load that replaces it', async () => {
    const { cache, calls, clock, fill } = setUpRecording({ ttlMs: 10, staleIfErrorMs: 10 });
    for (const key of 'ab') cache.set(key, 'old');
    clock.advance(19);
    expect([cache.get('a'), calls.length]).toEqual([undefined, 0]);
    clock.advance(1);
    cache.get('a');
    await fill('b', 'new');
    expect(calls).toEqual(['old a expire', 'old b expire']);
  });

  it('does not get an expired value from `get` while a load has it as `previous`', async () => {
    const { cache, calls, clock, loads } = setUpRecording({ ttlMs: 10 });
    cache.set('a', 'A');
    clock.advance(10);
    const fetched = cache.fetch('a');
    cache.get('a');
    loads[0]!.resolve(loads[0]!.previous);
    expect([await fetched, cache.get('a'), calls]).toEqual(['A', 'A', []]);
  });

  it('gets a value only once if it has grown too large when it is set again', () => {
    const released: string[][] = [];
    const cache = new Cache<string, string[]>({
      maxBytes: 1,
      sizeOf: ({ length }) => length,
      onEvict: (list) => released.push(list),
    });
    const list = ['x'];
    cache.set('a', list);
    list.push('y');
    cache.set('a', list);
    expect(released).toEqual([list]);
  });

  it('does not get a loaded value that was not stored if its caller then stores it', async () => {
    const { cache, calls, loads } = setUpRecording({ clock: systemClock });
    void cache.fetch('a').then((value) => cache.set('a', value));
    void cache.fetch('b');
    cache.clear();
    for (const { key, resolve } of loads) resolve(key.toUpperCase());
    await expect.poll(() => calls).toContain('B b discard');
    expect(calls).toEqual(['B b discard']);
  });

  it('gets a value that is too large, and the value that it should have replaced', () => {
    const { cache, calls } = setUpRecording({ maxBytes: 3, sizeOf: ({ length }) => length });
    for (const value of ['old', 'large']) cache.set('a', value);
    expect(calls).toEqual(['old a set', 'large a discard']);
  });

  it('gets a loaded value that is not stored only after its callers', async () => {
    const { cache, calls, loads } = setUpRecording({ clock: systemClock });
    void cache.fetch('a').then((value) => calls.push(`got ${value}`));
    cache.delete('a');
    loads[0]!.resolve('A');
    await expect.poll(() => calls).toHaveLength(2);
    expect(calls).toEqual(['got A', 'A a discard']);
  });

  it.each([
    ['throws', (): never => JSON.parse('{') as never],
    ['rejects', () => Promise.reject(new Error('broken'))],
  ])('is still called for the other values if it %s, and its errors are reported', async (_, onEvict) => {
    const reported: string[] = [];
    const { cache, clock } = setUp({ onEvict, onError: (_error, key) => reported.push(key) });
    for (const key of 'abc') cache.set(key, key);
    cache.clear();
    await clock.run(0);
    expect(reported).toEqual([...'abc']);
  });

  it('sees the finished change, and may change the cache', () => {
    const seen: string[] = [];
    const onEvict = (_value: string, key: string): void => {
      seen.push(`${key}: ${[...cache.keys()].join('')}`);
      if (key === 'a') cache.delete('c');
    };
    const { cache } = setUp({ maxEntries: 3, onEvict });
    for (const key of 'abcd') cache.set(key, key);
    expect(seen).toEqual(['a: bcd', 'c: bd']);
  });

  it('is stopped with a report if it puts each value back into the full cache', () => {
    const errors: unknown[] = [];
    const onEvict = (value: string, key: string): void => cache.set(key, value);
    const { cache } = setUp({ maxEntries: 2, onEvict, onError: (error) => errors.push(error) });
    for (const key of 'abc') cache.set(key, key);
    expect([errors, cache.status().entries]).toMatchObject([[{ code: 'overloaded' }], 2]);
  });

  it('may displace other values again after it was stopped', () => {
    let isLooping = true;
    const seen: string[] = [];
    const onEvict = (value: string, key: string): void => {
      if (isLooping) cache.set(key, value);
      else if (seen.push(value) === 1) cache.set('a', 'last');
    };
    const { cache } = setUp({ maxEntries: 1, onEvict, onError() {} });
    for (const key of 'ab') cache.set(key, 'old');
    isLooping = false;
    cache.set('a', 'new');
    expect(seen).toEqual(['old', 'new']);
  });

  it.each(['a write', 'its own `clear`'])('gets all of over 100,000 values that %s removes', (cause) => {
    let released = 0;
    const onEvict = (): void => {
      if (++released === 1 && cause !== 'a write') cache.clear();
    };
    const count = 100_002;
    const cache = new Cache<number, number>({ maxEntries: count, maxBytes: count, sizeOf: (size) => size, onEvict });
    for (let key = 0; key < count; key++) cache.set(key, 1);
    if (cause === 'a write') cache.set(-1, count);
    else cache.delete(0);
    expect(released).toBe(count);
  });

  it('releases each handle exactly once under random calls, timeouts and aborts', async () => {
    for (const seed of seedsFor(3, 300)) {
      const [random, clock] = [seededRandom(seed), new VirtualClock()];
      const handles: { size: number; releases: number }[] = [];
      const open = () => handles[handles.push({ size: 1 + 24 * random() ** 3, releases: 0 }) - 1]!;
      const cache = new Cache<number, (typeof handles)[number]>({
        ...{ clock, maxBytes: 20, ttlMs: 20, staleWhileRevalidateMs: 10, loadTimeoutMs: 15, onError() {} },
        sizeOf: ({ size }) => size,
        onEvict: (handle) => handle.releases++,
        load: (_key, _context, previous) =>
          new Promise((resolve) => clock.after(20 * random(), () => resolve((random() < 0.5 && previous) || open()))),
      });
      for (let step = 0; step < 1000; step++) {
        const [key, action, caller] = [Math.floor(8 * random()), random(), new AbortController()];
        if (action < 0.1) cache.delete(key);
        else if (action < 0.2) cache.set(key, open());
        else if (action < 0.4) expect(cache.get(key)?.releases ?? 0, `seed ${seed}`).toBe(0);
        else cache.fetch(key, { signal: caller.signal }).catch(() => {});
        if (action > 0.8) caller.abort('gone');
        await clock.run(2);
      }
      await clock.run(100);
      cache.clear();
      expect(new Set(handles.map(({ releases }) => releases)), `seed ${seed}`).toEqual(new Set([1]));
    }
  });
});
