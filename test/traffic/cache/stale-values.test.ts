import { beforeEach, describe, expect, it } from 'vitest';
import { Cache } from 'quorate/cache';
import { resetWarnings } from '../../../src/core/report.ts';
import { ids, keyOwnedBy, setUp } from './fleet-fixtures.ts';
import { setUp as setUpCache } from './set-up.ts';

beforeEach(resetWarnings);

/** Creates a fleet plus a member `d` whose member list the test controls. `b` holds stale values for x, y and z. */
async function withLists() {
  const fleet = setUp({ members: ['b'] });
  let next!: (list: readonly string[]) => void;
  async function* lists(): AsyncGenerator<readonly string[]> {
    for (;;) yield await new Promise((resolve) => (next = resolve));
  }
  const d = fleet.open('d', { members: lists() });
  const list = async (...members: string[]): Promise<void> => {
    next(members);
    await fleet.clock.run(2000);
  };
  const atB = () => Promise.all([...'xyz'].map((key) => fleet.b.fetch(key)));
  await atB();
  fleet.source.value = 'new';
  return { ...fleet, d, list, atB };
}

describe('FleetCache delete delivery', () => {
  it('delivers deletes made before the first member list arrived', async () => {
    const { d, list, atB } = await withLists();
    for (const key of 'xy') await d.delete(key);
    await list('b', 'd');
    expect(await atB()).toEqual(['new', 'new', 'old']);
  });

  it('sends a rejoining member only the deletes made while it was absent from the member list', async () => {
    const { d, list, atB, source } = await withLists();
    await list('b', 'd');
    await d.delete('x');
    await atB();
    await list('d');
    source.value = 'newest';
    await d.delete('y');
    await list('b', 'd');
    expect(await atB()).toEqual(['new', 'newest', 'old']);
  });

  it('resends deletes that a member had not acknowledged when it left the list', async () => {
    const { d, list, atB, network } = await withLists();
    await list('b', 'd');
    network.disconnect('b', 'd');
    await d.delete('x');
    await list('d');
    network.connect('b', 'd');
    await list('b', 'd');
    expect(await atB()).toEqual(['new', 'old', 'old']);
  });

  it.each([
    [1000, 'old'],
    [1001, 'new'],
  ])('after %i missed deletes, a member returns the %s value for undeleted keys', async (count, others) => {
    const { d, list, atB } = await withLists();
    await d.delete('x');
    for (let i = 1; i < count; i++) await d.delete(`other:${i}`);
    await list('b', 'd');
    expect(await atB()).toEqual(['new', others, others]);
  });

  it('sends deletes to a peer outside the member list if that peer has fetched from the sender', async () => {
    const { a, open, source, clock } = setUp();
    const members = [...ids, 'd'];
    const d = open('d', { members });
    const key = keyOwnedBy('d', members);
    await Promise.all([d.fetch(key), d.fetch(keyOwnedBy('a', members))]);
    source.value = 'new';
    await a.delete(key);
    await clock.run(0);
    expect(await d.fetch(key)).toBe('new');
  });

  it('delivers 6,000 concurrent deletes before they resolve, and keeps the other keys', async () => {
    const { a, b, source, errors, clock } = setUp();
    const changed = Array.from({ length: 6000 }, (_, i) => `changed:${i}`);
    const watched = [...changed.slice(-50), keyOwnedBy('b')];
    await Promise.all(watched.map((key) => b.fetch(key)));
    source.value = 'new';
    await Promise.all(changed.map((key) => a.delete(key)));
    expect(await Promise.all(watched.map((key) => b.fetch(key)))).toEqual([...Array<string>(50).fill('new'), 'old']);
    await clock.run(5000);
    expect([await b.fetch(keyOwnedBy('b')), errors]).toEqual(['old', []]);
  });
});

it('FleetCache neither retries nor reports a failed delete to a disconnected non-member', async () => {
  const { a, open, network, clock, errors } = setUp();
  await open('d').fetch(keyOwnedBy('a'));
  network.disconnect('a', 'd');
  await a.delete('x');
  await clock.run(0);
  expect([errors, a.status().behind]).toEqual([[], []]);
});

it('FleetCache sends deletes only to the 100 most recent non-member clients', async () => {
  const { a, open, clock } = setUp({ members: ['a'] });
  const guests = Array.from({ length: 101 }, (_, i) => open(`guest-${i}`));
  for (const guest of guests) await guest.fetch('x');
  await a.delete('x');
  await clock.run(0);
  expect(guests.slice(0, 3).map((guest) => guest.status().hot.entries)).toEqual([1, 0, 0]);
});

it.each([50, 1500, () => 50, () => 2500])(
  "a local copy of another member's value expires on time when `ttlMs` is %s",
  async (ttlMs) => {
    const { a, source, clock } = setUp({ ttlMs });
    await a.fetch(keyOwnedBy('b'));
    source.value = 'new';
    clock.advance(typeof ttlMs === 'number' ? ttlMs : ttlMs());
    expect(await a.fetch(keyOwnedBy('b'))).toBe('new');
  },
);

describe('a cache', () => {
  it('can expire a value between microtasks, but never during synchronous code', async () => {
    let now = 0;
    const clock = { now: () => now, after: () => () => {}, wall: () => 0, soon: () => {} };
    const cache = new Cache({ ttlMs: 10, clock });
    cache.set('a', 'A');
    now = 10;
    expect(Array.from({ length: 200 }, () => cache.get('a'))).not.toContain(undefined);
    await Promise.resolve();
    expect(cache.get('a')).toBeUndefined();
  });
});

describe('a caller whose signal times out', () => {
  async function timeOut(value: string | undefined, ageMs: number) {
    const { cache, clock, fill } = setUpCache({ ttlMs: 10, staleIfErrorMs: 100, onError() {} });
    await fill('a', value);
    clock.advance(ageMs);
    const caller = new AbortController();
    const fetched = cache.fetch('a', { signal: caller.signal });
    caller.abort(new DOMException('late', 'TimeoutError'));
    return fetched;
  }

  it('gets the expired value only within `staleIfErrorMs`', async () => {
    expect(await timeOut('old', 109)).toBe('old');
    await expect(timeOut('old', 110)).rejects.toThrow('late');
  });

  it('gets the timeout instead of an expired "not found"', async () => {
    await expect(timeOut(undefined, 20)).rejects.toThrow('late');
  });
});

it('a caller that cancels gets no expired value', async () => {
  const { cache, clock, fill } = setUpCache({ ttlMs: 10, staleIfErrorMs: 100 });
  await fill('a', 'old');
  clock.advance(20);
  const caller = new AbortController();
  const fetched = cache.fetch('a', { signal: caller.signal });
  caller.abort();
  await expect(fetched).rejects.toBe(caller.signal.reason);
});

describe('a "not found"', () => {
  it('is returned at once within `staleWhileRevalidateMs`, and reloaded in the background', async () => {
    const { cache, clock, loads, fill } = setUpCache({ staleWhileRevalidateMs: 3_600_000 });
    await fill('a', undefined);
    clock.advance(5000);
    expect(await cache.fetch('a')).toBeUndefined();
    loads[0]!.resolve('created');
    await clock.run(0);
    expect(await cache.fetch('a')).toBe('created');
  });

  it("from a key's owner is returned at once while a member asks again", async () => {
    const { a, clock, source } = setUp();
    source.value = undefined;
    await a.fetch(keyOwnedBy('b'));
    clock.advance(1500);
    await a.fetch(keyOwnedBy('b'));
    expect(a.status().hot.staleHits).toBe(1);
  });

  it.each([
    [{ maxBytes: 512_000 }, 2000],
    [{ maxBytes: 50_000 }, 1000],
    [{ maxBytes: 50_000, maxEntries: 4000 }, 3999],
  ])('is limited in number by %o, while expired values stay for `previous`', (limits, most) => {
    const { cache, clock, loads } = setUpCache({ ...limits, sizeOf: () => 1, ttlMs: 10 });
    cache.set('real', undefined);
    cache.set('real', 'value');
    clock.advance(10);
    let peak = 0;
    for (let i = 0; i < 3999; i++) {
      cache.set(`missing:${i}`, undefined);
      peak = Math.max(peak, cache.status().entries - 1);
    }
    void cache.fetch('real');
    expect([peak, loads[0]!.previous]).toEqual([most, 'value']);
  });

  it('from before a `clear` does not evict a later value of its key', () => {
    const { cache } = setUpCache({ maxBytes: 50_000, sizeOf: () => 1 });
    for (let i = 0; i < 1000; i++) cache.set(`key:${i}`, undefined);
    cache.clear();
    cache.set('key:0', 'value');
    cache.set('missing', undefined);
    expect([cache.get('key:0'), cache.status().bytes]).toEqual(['value', 2]);
  });
});
