import { describe, expect, it } from 'vitest';
import { owned, setUp } from './fleet-fixtures.js';

describe("a member's copy of another's key", () => {
  const key = owned('b');

  it('may be an empty value', async () => {
    const { source, a } = setUp();
    source.value = '';
    expect(await a.fetch(key)).toBe('');
  });

  it('is fetched with the signal of the caller', async () => {
    await expect(setUp().a.fetch(key, { signal: AbortSignal.abort(new Error('left')) })).rejects.toThrow('left');
  });

  it('says only for hotTtlMs that there is no value', async () => {
    const { clock, source, a } = setUp({ hotTtlMs: 30, ownerTimeoutMs: 70, notFoundTtlMs: 9000 });
    source.value = undefined;
    await a.fetch(key);
    await clock.run(101);
    await a.fetch(key);
    expect(a.status().hot).toMatchObject({ misses: 2, loads: 2 });
  });
});

describe('a copy of a value with its own lifetime', () => {
  const key = owned('b');

  it.each([
    [500, 12],
    [1000, 6],
    [2000, 6],
    [Infinity, 6],
  ])('of %d ms costs its owner %d requests in six seconds', async (ms, requests) => {
    const { clock, a } = setUp({ ttlMs: () => ms });
    for (let i = 0; i < 60; i++) await a.fetch(key).then(() => clock.run(100));
    expect(a.status().hot.loads).toBe(requests);
  });

  it.each([0, 300])('expires with that of its owner, and %d ms of grace', async (graceMs) => {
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
  });

  it('expires also if its owner does not say when', async () => {
    const { clock, open } = setUp();
    const members = ['d', 'e'];
    open('d', { members });
    const e = open('e', { members, ttlMs: () => 500 });
    for (const ms of [499, 1, 0]) await e.fetch(owned('d', members)).then(() => clock.run(ms));
    expect(e.status().hot).toMatchObject({ hits: 1, misses: 2 });
  });

  it('is kept while its owner serves it in place of an error', async () => {
    let loads = 0;
    const load = () => (loads++ === 0 ? 'old' : Promise.reject(new Error('down')));
    const { clock, a } = setUp({ load, ttlMs: () => 500, staleIfErrorMs: 9000 });
    for (const ms of [600, 1, 1, 1]) await a.fetch(key).then(() => clock.run(ms));
    expect(loads).toBe(2);
  });
});

it('a key that is not a string is loaded by each member', async () => {
  const { a, b, c, errors } = setUp();
  for (const member of [a, b, c]) expect(await member.fetch(42 as never)).toBe('old');
  expect(errors).toEqual([]);
});
