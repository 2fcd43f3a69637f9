import { describe, expect, it } from 'vitest';
import { keyOwnedBy, setUp } from './fleet-fixtures.ts';

describe('FleetCache hot cache', () => {
  const key = keyOwnedBy('b');

  it("returns an empty string from the key's owner", async () => {
    const { source, a } = setUp();
    source.value = '';
    expect(await a.fetch(key)).toBe('');
  });

  it("honours the caller's abort signal", async () => {
    await expect(setUp().a.fetch(key, { signal: AbortSignal.abort(new Error('left')) })).rejects.toThrow('left');
  });

  it('expires a not-found result by `hotTtlMs`, not `notFoundTtlMs`', async () => {
    const { clock, source, a } = setUp({ hotTtlMs: 30, ownerTimeoutMs: 70, notFoundTtlMs: 9000 });
    source.value = undefined;
    await a.fetch(key);
    await clock.run(101);
    await a.fetch(key);
    expect(a.status().hot).toMatchObject({ misses: 2, loads: 2 });
  });
});

describe('FleetCache hot cache with a TTL function', () => {
  const key = keyOwnedBy('b');

  it.each([
    [500, 12],
    [1000, 6],
    [2000, 6],
    [Infinity, 6],
  ])("with a TTL of %d ms, makes %d requests to the key's owner in six seconds", async (ms, requests) => {
    const { clock, a } = setUp({ ttlMs: () => ms });
    for (let i = 0; i < 60; i++) await a.fetch(key).then(() => clock.run(100));
    expect(a.status().hot.loads).toBe(requests);
  });

  it.each([0, 300])(
    "expires a local copy %d ms (`staleWhileRevalidateMs`) after the owner's entry expires",
    async (graceMs) => {
      const { clock, source, a, b } = setUp({ ttlMs: () => 9000, staleWhileRevalidateMs: graceMs });
      await b.fetch(key);
      source.value = 'new';
      await clock.run(8900);
      await a.fetch(key);
      await clock.run(99 + graceMs);
      expect(await a.fetch(key)).toBe('old');
      await clock.run(1);
      expect(await Promise.all([a.fetch(key), a.fetch(key)])).toEqual(['new', 'new']);
      expect(a.status().hot.loads).toBe(2);
    },
  );

  it('expires a copy by the local TTL if the owner sends no expiry', async () => {
    const { clock, open } = setUp();
    const members = ['d', 'e'];
    open('d', { members });
    const e = open('e', { members, ttlMs: () => 500 });
    for (const ms of [499, 1, 0]) await e.fetch(keyOwnedBy('d', members)).then(() => clock.run(ms));
    expect(e.status().hot).toMatchObject({ hits: 1, misses: 2 });
  });

  it('caches a stale value that the owner serves after a failed load', async () => {
    let loads = 0;
    const load = () => (loads++ === 0 ? 'old' : Promise.reject(new Error('down')));
    const { clock, a } = setUp({ load, ttlMs: () => 500, staleIfErrorMs: 9000 });
    for (const ms of [600, 1, 1, 1]) await a.fetch(key).then(() => clock.run(ms));
    expect(loads).toBe(2);
  });
});

it.each(['fetch', 'delete'] as const)('FleetCache.%s refuses a key that is no string', async (method) => {
  await expect(setUp().a[method](42 as never)).rejects.toThrow('key is 42; it must be a string');
});
