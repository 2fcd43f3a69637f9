import { describe, expect, it } from 'vitest';
import { seededRandom } from 'quorate/core';
import { Cache, Lru, Sieve, WTinyLfu } from 'quorate/cache';
import { VirtualClock } from 'quorate/testing';
import { processHolds } from '../../../src/core/waiting/process-hold.ts';
import { seedsFor } from '../../support/budget.ts';
import { setUp } from './set-up.ts';

describe('types', () => {
  it('infers the value type from a loader that uses its context argument', async () => {
    const cache = new Cache({ load: (key: string, { signal }) => Promise.resolve(signal.aborted ? 0 : key.length) });
    const length: number | undefined = await cache.fetch('four');
    expect(length).toBe(4);
  });
});

it('stores a running load after a `set` of its key was refused', async () => {
  const { promise, resolve } = Promise.withResolvers<string>();
  const cache = new Cache<string, string>({ load: () => promise });
  const fetched = cache.fetch('a');
  expect(() => cache.set('a', 'set', { ttlMs: NaN })).toThrow(expect.objectContaining({ code: 'invalid-option' }));
  resolve('loaded');
  await fetched;
  expect(cache.get('a')).toBe('loaded');
});

describe('limits', () => {
  it('evicts entries beyond `maxEntries`', () => {
    const cache = new Cache<number, string>({ maxEntries: 2, policy: Lru });
    for (const key of [1, 2, 3]) cache.set(key, 'x');
    expect([1, 2, 3].map((key) => cache.get(key))).toEqual([undefined, 'x', 'x']);
    expect(cache.status()).toMatchObject({ entries: 2, evictions: 1 });
  });

  it('holds at most 10,000 entries by default', () => {
    const cache = new Cache<number, number>();
    for (let key = 0; key < 10_001; key++) cache.set(key, key);
    expect(cache.status()).toMatchObject({ entries: 10_000, evictions: 1 });
  });

  it('evicts as many entries as needed to fit a large value', () => {
    const cache = new Cache<string, string>({ maxBytes: 10, sizeOf: (value) => value.length, policy: Lru });
    for (const key of ['a', 'b', 'c']) cache.set(key, 'xxx');
    cache.set('d', 'xxxxxx');
    expect(['a', 'b', 'c', 'd'].map((key) => cache.get(key))).toEqual([undefined, undefined, 'xxx', 'xxxxxx']);
    expect(cache.status()).toMatchObject({ entries: 2, bytes: 9 });
  });

  it('evicts other entries when a value is replaced by a larger value', () => {
    const cache = new Cache<string, string>({ maxBytes: 10, sizeOf: (value) => value.length, policy: Lru });
    for (const key of ['a', 'b', 'a']) cache.set(key, key.repeat(5));
    cache.set('a', 'x'.repeat(6));
    expect([cache.get('a'), cache.get('b'), cache.status().bytes]).toEqual(['xxxxxx', undefined, 6]);
  });

  it("does not store a value larger than `maxBytes`, and drops the key's old value", () => {
    const cache = new Cache<string, string>({ maxBytes: 3, sizeOf: (value) => value.length });
    cache.set('a', 'xxx');
    cache.set('a', 'xxxx');
    expect(cache.get('a')).toBeUndefined();
    expect(cache.status()).toMatchObject({ entries: 0, bytes: 0, evictions: 0 });
  });

  it('counts an empty value as 1 byte', () => {
    const cache = new Cache<string, string>({ maxBytes: 3, sizeOf: (value) => value.length });
    cache.set('a', '');
    expect([cache.get('a'), cache.status().bytes]).toEqual(['', 1]);
  });

  it('counts negative entries toward `maxBytes`', () => {
    const cache = new Cache<number, string>({ maxBytes: 3, sizeOf: (value) => value.length });
    for (let key = 0; key < 5; key++) cache.set(key, undefined);
    expect(cache.status()).toMatchObject({ entries: 3, bytes: 3 });
  });

  it('rejects a fetch while `maxLoads` loads are in flight', async () => {
    const { cache, loads } = setUp({ maxLoads: 1 });
    const first = cache.fetch('a');
    await expect(cache.fetch('b')).rejects.toMatchObject({ code: 'overloaded', outcome: 'failed' });
    loads[0]!.resolve('A');
    await first;
    void cache.fetch('b');
    expect(loads).toHaveLength(2);
  });
});

describe('time to live', () => {
  it('expires a value exactly at `ttlMs`', () => {
    const { cache, clock } = setUp({ ttlMs: 100 });
    cache.set('a', 'A');
    clock.advance(99.9);
    expect(cache.get('a')).toBe('A');
    clock.advance(0.1);
    expect(cache.get('a')).toBeUndefined();
  });

  it('supports a per-entry TTL and a TTL function', () => {
    const { cache, clock } = setUp({ ttlMs: (value, key) => value.length + key.length });
    cache.set('a', 'xxxx');
    cache.set('b', 'xxxx', { ttlMs: 10 });
    clock.advance(5);
    expect([cache.get('a'), cache.get('b')]).toEqual([undefined, 'xxxx']);
  });

  it('reads the clock once per event loop turn if the clock implements soon()', () => {
    let [now, reads] = [0, 0];
    const over: (() => void)[] = [];
    const clock = {
      now: () => (reads++, now),
      after: () => () => {},
      wall: () => 0,
      soon: (callback: () => void) => void over.push(callback),
    };
    const cache = new Cache<string, string>({ ttlMs: 10, clock });
    cache.set('a', 'A');
    now = 10;
    expect([cache.get('a'), reads, over.length]).toEqual(['A', 1, 1]);
    over.pop()!();
    expect([cache.get('a'), reads]).toEqual([undefined, 2]);
  });
});

describe('fetch', () => {
  it('shares one load among concurrent callers, and caches the result', async () => {
    const { cache, loads } = setUp();
    const all = [cache.fetch('a'), cache.fetch('a')];
    loads[0]!.resolve('A');
    expect([...(await Promise.all(all)), await cache.fetch('a')]).toEqual(['A', 'A', 'A']);
    expect(cache.status()).toMatchObject({ loads: 1, loading: 0, hits: 1, misses: 2 });
  });

  it('passes the expired value to the loader', async () => {
    const { cache, clock, loads, fill } = setUp({ ttlMs: 10 });
    await fill('a', 'A');
    clock.advance(10);
    void cache.fetch('a');
    expect(loads[0]!.previous).toBe('A');
  });

  it('caches a not-found result for a shorter time', async () => {
    const { cache, clock, loads, fill } = setUp({ ttlMs: 60_000 });
    await fill('a', undefined);
    clock.advance(4999);
    expect(await cache.fetch('a')).toBeUndefined();
    expect(loads).toHaveLength(0);
    clock.advance(1);
    void cache.fetch('a');
    expect(loads).toHaveLength(1);
  });

  it('skips the load when `mayExist` returns false', async () => {
    const { cache, loads } = setUp({ mayExist: (key) => key !== 'a' });
    expect(await cache.fetch('a')).toBeUndefined();
    expect([loads.length, cache.status().entries]).toEqual([0, 0]);
  });

  it('rejects when no `load` function is configured', async () => {
    await expect(new Cache().fetch('a')).rejects.toThrow('load is undefined; it must be a function');
  });

  it('rejects without loading if the signal is already aborted', async () => {
    const { cache, loads } = setUp();
    await expect(cache.fetch('a', { signal: AbortSignal.abort('gone') })).rejects.toBe('gone');
    expect(loads).toHaveLength(0);
  });

  it('aborts each load after `loadTimeoutMs`, and ignores a late result', async () => {
    const { cache, clock, loads } = setUp({ loadTimeoutMs: 100 });
    const first = cache.fetch('a');
    clock.advance(60);
    const second = cache.fetch('b');
    clock.advance(40);
    await expect(first).rejects.toMatchObject({ code: 'timeout', message: expect.stringContaining('"a"') as string });
    expect(loads.map(({ signal }) => signal.aborted)).toEqual([true, false]);
    loads[0]!.resolve('late');
    clock.advance(60);
    await expect(second).rejects.toMatchObject({ code: 'timeout' });
    expect(cache.status()).toMatchObject({ entries: 0, loading: 0, failedLoads: 2 });
  });
});

describe('stale values', () => {
  it('serves a stale value within `staleWhileRevalidateMs` while a single load refreshes it', async () => {
    const { cache, clock, loads, fill } = setUp({ ttlMs: 100, staleWhileRevalidateMs: 50 });
    await fill('a', 'old');
    clock.advance(149);
    expect([await cache.fetch('a'), await cache.fetch('a'), loads.length]).toEqual(['old', 'old', 1]);
    loads[0]!.resolve('new');
    await clock.run(0);
    expect([await cache.fetch('a'), loads.length]).toEqual(['new', 1]);
    expect(cache.status()).toMatchObject({ hits: 3, staleHits: 2, loads: 2 });
    clock.advance(150);
    void cache.fetch('a');
    expect(cache.status()).toMatchObject({ hits: 3, misses: 2 });
  });

  it('serves a stale value within `staleIfErrorMs` when the load fails', async () => {
    const { cache, clock, loads, fill } = setUp({ ttlMs: 100, staleIfErrorMs: 50 });
    await fill('a', 'old');
    const fetchAndFail = async (): Promise<unknown> => {
      const fetched = cache.fetch('a');
      loads.pop()!.reject(new Error('down'));
      return fetched;
    };
    clock.advance(149);
    expect(await fetchAndFail()).toBe('old');
    clock.advance(1);
    await expect(fetchAndFail()).rejects.toThrow('down');
  });

  it('counts `staleOnError` once per caller', async () => {
    const { cache, clock, loads, fill } = setUp({ ttlMs: 100, staleIfErrorMs: 50 });
    await fill('a', 'old');
    clock.advance(100);
    const fetched = Promise.allSettled([cache.fetch('a'), cache.fetch('a'), cache.fetch('b')]);
    for (const load of loads) load.reject(new Error('down'));
    await fetched;
    expect(cache.status()).toMatchObject({ staleOnError: 2, staleHits: 0 });
  });

  it('does not serve a stale value on error if the key was deleted during the load', async () => {
    const { cache, clock, loads, fill } = setUp({ ttlMs: 100, staleIfErrorMs: 50 });
    await fill('a', 'old');
    clock.advance(100);
    const fetched = cache.fetch('a');
    cache.delete('a');
    loads[0]!.reject(new Error('down'));
    await expect(fetched).rejects.toThrow('down');
  });

  it('serves a stale value even if the loader synchronously evicts that entry', async () => {
    const { cache, clock } = setUp({
      maxEntries: 1,
      ttlMs: 10,
      staleWhileRevalidateMs: 10,
      load: () => {
        cache.set('b', 'B');
        return 'new';
      },
    });
    cache.set('a', 'old');
    clock.advance(10);
    expect(await cache.fetch('a')).toBe('old');
  });

  it('keeps the stale value and calls `onError` when a refresh fails', async () => {
    const errors: unknown[] = [];
    const { cache, clock, loads, fill } = setUp({
      ttlMs: 100,
      staleWhileRevalidateMs: 50,
      onError: (error, key) => errors.push(error, key),
    });
    await fill('a', 'old');
    clock.advance(100);
    await cache.fetch('a');
    loads.pop()!.reject('down');
    await clock.run(0);
    expect([await cache.fetch('a'), loads.length]).toEqual(['old', 1]);
    expect(errors).toEqual(['down', 'a']);
  });
});

describe('early refresh', () => {
  // XFetch: the probability is exp(-n / earlyRefresh), where n is the time to expiry in load durations.
  it.each([
    [1, 1, 0.368],
    [2, 1, 0.135],
    [2, 2, 0.368],
  ])(
    'at %i load durations before expiry, with earlyRefresh %i, refreshes with probability %f',
    async (loadsBefore, earlyRefresh, p) => {
      for (const [drawn, refreshes] of [
        [p - 0.001, 1],
        [p + 0.001, 0],
      ] as const) {
        const { cache, clock, loads, fill } = setUp({ ttlMs: 1000, earlyRefresh, random: () => drawn });
        await fill('a', 'A', 100);
        clock.advance(1000 - 100 * loadsBefore);
        expect([await cache.fetch('a'), loads.length]).toEqual(['A', refreshes]);
      }
    },
  );

  it('is off by default', async () => {
    const { cache, clock, loads, fill } = setUp({ ttlMs: 1000, random: () => 0 });
    await fill('a', 'A', 100);
    clock.advance(999);
    expect([await cache.fetch('a'), loads.length]).toEqual(['A', 0]);
  });
});

describe('set, delete and clear', () => {
  it('delete() returns whether the key existed', () => {
    const { cache } = setUp();
    cache.set('a', 'A');
    expect([cache.delete('a'), cache.delete('a'), cache.get('a')]).toEqual([true, false, undefined]);
  });

  it('discards the result of an in-flight load after set() or clear()', async () => {
    const { cache, loads } = setUp();
    const fetched = [cache.fetch('a'), cache.fetch('b')];
    cache.clear();
    cache.set('a', 'new');
    for (const { resolve } of loads) resolve('old');
    expect(await Promise.all(fetched)).toEqual(['old', 'old']);
    expect([cache.get('a'), cache.get('b')]).toEqual(['new', undefined]);
  });

  it('`clear` resets the counters, and the cache can then fill up to `maxEntries` again', () => {
    const cache = new Cache<number, number>({ maxEntries: 2 });
    for (const key of [1, 2]) cache.set(key, key);
    cache.clear();
    expect(cache.status()).toMatchObject({ entries: 0, bytes: 0 });
    for (const key of [3, 4, 5]) cache.set(key, key);
    expect(cache.status().entries).toBe(2);
  });
});

it.each([
  [{ maxEntries: 0 }, 'maxEntries is 0'],
  [
    { maxBytes: 10 },
    'sizeOf is undefined; it must be a function that returns the bytes of a value, since maxBytes is set',
  ],
  [{ ttlMs: -1 }, 'ttlMs is -1'],
  [{ staleIfErrorMs: NaN }, 'staleIfErrorMs is NaN'],
])('Cache rejects the invalid options %o', (options, message) => {
  expect(() => new Cache(options as never)).toThrow(message);
});

describe('a loaded value', () => {
  const fail = (): never => {
    throw new Error('broken');
  };

  it.each([
    [{ sizeOf: () => NaN }, 'sizeOf(value) is NaN'],
    [{ sizeOf: fail }, 'broken'],
    [{ ttlMs: () => NaN }, 'ttlMs(value) is NaN'],
    [{ ttlMs: fail }, 'broken'],
  ])('is returned uncached, with an error report, if `sizeOf` or `ttlMs` fails (%#)', async (options, message) => {
    const errors: unknown[] = [];
    const { cache, loads } = setUp({ ...options, onError: (error) => errors.push(String(error)) });
    const fetched = cache.fetch('a');
    loads[0]!.resolve('A');
    expect(await fetched).toBe('A');
    expect(errors).toEqual([expect.stringContaining(message)]);
    expect(cache.status()).toMatchObject({ loading: 0, entries: 0, failedLoads: 0 });
  });

  it('is treated as expired if its TTL is negative', async () => {
    const cache = new Cache({ ttlMs: () => -30, staleWhileRevalidateMs: 30, sizeOf: () => 1.5, load: () => 'A' });
    expect([await cache.fetch('a'), await cache.fetch('a'), cache.get('a')]).toEqual(['A', 'A', undefined]);
    expect(cache.status()).toMatchObject({ loads: 2, staleHits: 0, bytes: 2 });
    cache.set('b', 'B', { ttlMs: -1 });
    expect(cache.get('b')).toBeUndefined();
  });
});

describe('failed loads', () => {
  it('reports a failure to `onError` only if callers receive a stale value instead', async () => {
    const reported: unknown[] = [];
    const onError = (error: unknown, key: string): unknown => reported.push(`${key} ${String(error)}`);
    const { cache, clock, loads, fill } = setUp({
      ttlMs: 10,
      staleWhileRevalidateMs: 10,
      staleIfErrorMs: 100,
      onError,
    });
    await fill('a', 'old');
    for (const message of ['first', 'second', 'too old']) {
      const all = [15, message === 'too old' ? 100 : 10, 0].map(
        (ms) => (clock.advance(ms), cache.fetch('a').catch(String)),
      );
      loads.pop()!.reject(new Error(message));
      expect(await all[2]).toBe(message === 'too old' ? 'Error: too old' : 'old');
    }
    expect(reported).toEqual(['a Error: first', 'a Error: second']);
  });

  it('reports a background refresh that exceeds `maxLoads`', async () => {
    const reported: unknown[] = [];
    const { cache, fill } = setUp({
      ttlMs: 0,
      staleWhileRevalidateMs: 10,
      maxLoads: 1,
      onError: (error) => reported.push(error),
    });
    await fill('a', 'old');
    void cache.fetch('b');
    expect([await cache.fetch('a'), reported]).toMatchObject(['old', [{ code: 'overloaded' }]]);
  });

  it('aborts a timed-out load, and does not let its late failure affect the next load', async () => {
    const clock = new VirtualClock();
    const loads: { context: { signal: AbortSignal }; resolve(value: string): void; reject(error: Error): void }[] = [];
    const cache = new Cache<string, string>({
      clock,
      loadTimeoutMs: 10,
      load: (_, context) => new Promise((resolve, reject) => loads.push({ context, resolve, reject })),
    });
    const first = cache.fetch('a').catch((error: unknown) => error);
    await clock.run(10);
    expect(loads[0]!.context.signal.reason).toBe(await first);
    const second = cache.fetch('a');
    loads[0]!.reject(new Error('late'));
    await clock.run(9);
    loads[1]!.resolve('new');
    expect([await second, cache.get('a'), cache.status().failedLoads]).toEqual(['new', 'new', 1]);
  });
});

it('Cache expires values when a custom clock is advanced manually', () => {
  let now = 0;
  const cache = new Cache({ ttlMs: 10, clock: { now: () => now, wall: () => now, after: () => () => {} } });
  cache.set('a', 'A');
  now = 10;
  expect(cache.get('a')).toBeUndefined();
});

it('a background cache refresh does not keep the process alive', async () => {
  const cache = new Cache({ ttlMs: 0, staleWhileRevalidateMs: Infinity, load: () => new Promise<string>(() => {}) });
  const holds = processHolds();
  cache.set('a', 'old');
  expect([await cache.fetch('a'), cache.status().loading, processHolds()]).toEqual(['old', 1, holds]);
});

it.each([Lru, Sieve, WTinyLfu].map((policy) => [policy.name, policy] as const))(
  '%s keeps its byte count and values consistent under random operations',
  (_, policy) => {
    const keys = [...'abcdefghi'];
    for (const seed of seedsFor(1, 50)) {
      const random = seededRandom(seed);
      const cache = new Cache<string, string>({
        policy,
        random,
        maxBytes: 37,
        maxEntries: 5,
        sizeOf: ({ length }) => length,
      });
      for (let step = 1; step <= 1000; step++) {
        const key = keys[Math.floor(9 * random())]!;
        if (step % 301 === 0) cache.clear();
        else if (random() < 0.1) cache.delete(key);
        else cache.set(key, key.repeat(1 + 40 * random() ** 3));
        if (step % 20 !== 0) continue;
        const bytes = keys.flatMap((one) => [...(cache.get(one) ?? '')].filter((letter) => letter === one)).length;
        expect([cache.status().bytes, bytes <= 37], `seed ${seed}`).toEqual([bytes, true]);
      }
    }
  },
);

it('a new cache entry does not inherit the expiry of the entry that it replaces or evicts', () => {
  const { cache, clock } = setUp({ maxEntries: 2 });
  for (const key of 'ab') cache.set(key, 'short', { ttlMs: 10 });
  for (const key of 'bc') cache.set(key, 'lasting');
  clock.advance(11);
  expect([cache.get('b'), cache.get('c')]).toEqual(['lasting', 'lasting']);
});

it('a load started before delete() neither stores its value nor invalidates a later load', async () => {
  const { cache, loads } = setUp();
  const before = cache.fetch('a');
  cache.delete('a');
  const after = cache.fetch('a');
  loads[0]!.resolve('old');
  await before;
  expect(cache.get('a')).toBeUndefined();
  loads[1]!.resolve('new');
  await after;
  expect(cache.get('a')).toBe('new');
});

it("Cache drops a key's old value when the new value cannot be cached", async () => {
  const { cache, clock, fill } = setUp({ ttlMs: (value) => (value === 'old' ? 10 : NaN), onError() {} });
  await fill('a', 'old');
  clock.advance(10);
  await fill('a', 'new');
  expect(cache.status().entries).toBe(0);
});

it('a Cache without a loader serves a stale value and reports no error', async () => {
  const errors: unknown[] = [];
  const cache = new Cache({
    clock: new VirtualClock(),
    ttlMs: 10,
    staleWhileRevalidateMs: 50,
    onError: (error) => errors.push(error),
  });
  cache.set('a', 'old', { ttlMs: -1 });
  expect([await cache.fetch('a'), errors]).toEqual(['old', []]);
});

it('Cache aborts a load if the caller aborts synchronously inside the loader', async () => {
  const caller = new AbortController();
  const signals: AbortSignal[] = [];
  const { cache } = setUp({
    load: (_, context) => {
      signals.push(context.signal, context.signal);
      caller.abort(new Error('left'));
      return 'late';
    },
  });
  await expect(cache.fetch('a', { signal: caller.signal })).rejects.toThrow('left');
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, true]);
});

it('an aborted `fetch` rejects with the abort reason instead of serving a stale value', async () => {
  const { cache, clock, fill } = setUp({ ttlMs: 10, staleIfErrorMs: 1000 });
  await fill('k', 'old');
  clock.advance(20);
  const caller = new AbortController();
  const fetched = cache.fetch('k', { signal: caller.signal });
  caller.abort(new Error('gave up'));
  await expect(fetched).rejects.toThrow('gave up');
});
