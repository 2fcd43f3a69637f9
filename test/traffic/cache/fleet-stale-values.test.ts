import { describe, expect, it } from 'vitest';
import type { FleetCache } from 'quorate/cache/fleet';
import { VirtualClock } from 'quorate/testing';
import { HotCache, type OwnerResponse } from '../../../src/traffic/cache/fleet/hot-cache.ts';
import { keyOwnedBy, setUp } from './fleet-fixtures.ts';

const key = keyOwnedBy('b');

describe.each([
  ['a fixed TTL', 60_000],
  ['a TTL function', () => 60_000],
])('a FleetCache with `staleIfErrorMs` and %s', (_, ttlMs) => {
  /** Member `b` owns the key, `a` has a copy, and `c` has none. The source then hangs. */
  async function withHangingSource() {
    const source = { load: (): string | Promise<string> => 'old' };
    const fleet = setUp({ ttlMs, staleIfErrorMs: 10_000, load: () => source.load() });
    await fleet.a.fetch(key);
    source.load = () => new Promise(() => {});
    async function fetchBriefly(member: FleetCache<string>, name = 'TimeoutError'): Promise<unknown> {
      const caller = new AbortController();
      fleet.clock.after(100, () => caller.abort(new DOMException('gave up', name)));
      const fetched = member.fetch(key, { signal: caller.signal }).catch((error: Error) => error.name);
      await fleet.clock.run(100);
      return fetched;
    }
    return { ...fleet, source, fetchBriefly };
  }

  it.each(['a', 'b', 'c'] as const)(
    'gives a caller on %s that times out the value, until the period ends',
    async (id) => {
      const fleet = await withHangingSource();
      await fleet.clock.run(69_799);
      expect([await fleet.fetchBriefly(fleet[id]), await fleet.fetchBriefly(fleet[id])]).toEqual(['old', 'old']);
      expect(await fleet.fetchBriefly(fleet[id])).toBe('TimeoutError');
    },
  );

  it('gives a caller that cancels no expired value', async () => {
    const { a, c, clock, fetchBriefly } = await withHangingSource();
    await clock.run(61_000);
    for (const member of [a, c]) expect(await fetchBriefly(member, 'AbortError')).toBe('AbortError');
  });

  it('returns the new value while the source works, even if the owner has sent its expired value first', async () => {
    const { c, clock, source } = await withHangingSource();
    source.load = () => 'new';
    await clock.run(61_000);
    expect(await c.fetch(key)).toBe('new');
  });

  it('does not extend the period for a copy that was made during it', async () => {
    const { c, clock, source } = await withHangingSource();
    source.load = () => Promise.reject(new Error('down'));
    await clock.run(69_000);
    expect(await c.fetch(key)).toBe('old');
    await clock.run(4000);
    await expect(c.fetch(key)).rejects.toMatchObject({ code: 'load-failed' });
  });

  it('serves its copy if the owner and the source are both down', async () => {
    const { a, clock, network, source } = await withHangingSource();
    source.load = () => Promise.reject(new Error('down'));
    network.disconnect('a', 'b');
    await clock.run(61_000);
    expect([await a.fetch(key), a.status().hot.staleOnError]).toEqual(['old', 1]);
  });

  it('serves no expired value that is deleted while the owner sends it', async () => {
    const { c, clock, fetchBriefly } = await withHangingSource();
    await clock.run(61_000);
    const overtaken = c.fetch(key).catch(() => {});
    await Promise.all([c.clear(), clock.run(0)]);
    expect([c.status().hot.entries, await fetchBriefly(c)]).toEqual([0, 'TimeoutError']);
    await Promise.all([overtaken, clock.run(60_000)]);
  });
});

it('a hot cache does not store an expired value that arrives after its key was deleted', async () => {
  const clock = new VirtualClock();
  const expired = Promise.withResolvers<OwnerResponse<string>>();
  const hot = new HotCache<string>(
    { staleIfErrorMs: 10_000, clock },
    {
      clock,
      hotTtlMs: undefined,
      ownerTimeoutMs: 2000,
      fetchFromOwner: (_key, _signal, wantsExpired) => (wantsExpired ? expired.promise : new Promise(() => {})),
    },
  );
  hot.fetch(key).catch(() => {});
  await clock.run(0);
  hot.cache.delete(key);
  expired.resolve({ value: 'old', isExpired: true, usableMs: 5000 });
  await clock.run(0);
  expect(hot.cache.status().entries).toBe(0);
});
