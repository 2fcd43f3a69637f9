import { beforeEach, describe, expect, it } from 'vitest';
import { Cache } from 'quorate/cache';
import { resetWarnings } from '../../../src/base/core/report.js';
import { catchWarnings } from '../../support/warnings.js';
import { ids, keyOwnedBy, setUp } from './fleet-fixtures.js';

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

  it.each(['42', 42])('deleting the number 42 invalidates the key %j', async (key) => {
    catchWarnings();
    const { a, b, c, source } = setUp();
    const fetchAll = () => Promise.all([a, b, c].map((member) => member.fetch(key as string)));
    await fetchAll();
    source.value = 'new';
    await a.delete(42 as never);
    expect(await fetchAll()).toEqual(['new', 'new', 'new']);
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
