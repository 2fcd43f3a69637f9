import { expect } from 'vitest';
import type { CoordinationStore } from '../../../src/entries/coordination.ts';
import { storeCases, type ConformanceCase, type StoreSetup } from '../../../src/entries/testing.ts';
import { countKeys } from '../../../src/services/coordination/create-store.ts';
import { StoreFixture } from '../../../src/tools/testing/conformance/store-fixture.ts';

const LONG_TTL = { ttlMs: 60_000 };

/** Lists the keys under `prefix`. */
export async function keysOf(store: CoordinationStore, prefix = '', limit?: number): Promise<string[]> {
  return (await store.list(prefix, limit === undefined ? {} : { limit })).entries.map(({ key }) => key);
}

const extraCases: Readonly<Record<string, (store: CoordinationStore, fixture: StoreFixture) => Promise<void>>> = {
  async 'ending a session deletes only the keys that it wrote last'(store) {
    const first = await store.openSession(LONG_TTL);
    const second = await store.openSession(LONG_TTL);
    const third = await store.openSession(LONG_TTL);
    await store.put('adopted', '');
    for (const key of ['adopted', 'twice', 'twice', 'moved', 'reborn']) await store.put(key, '', { session: second });
    await store.put('moved', '', { session: third });
    await store.delete('reborn');
    await store.put('reborn', '');
    await store.enqueue('q/', 'place', '', { session: first });
    await second.close();
    expect(await keysOf(store)).toEqual(['moved', 'q/place', 'reborn']);
    await first.close();
    expect(await keysOf(store)).toEqual(['moved', 'reborn']);
    await third.close();
    expect(await keysOf(store)).toEqual(['reborn']);
  },

  async 'accepts only the exact revision as a condition'(store) {
    const revision = await store.put('a', 'kept');
    await expect(store.put('a', '', { ifRevision: revision + 1n })).rejects.toMatchObject({ code: 'conflict' });
    for (const ifRevision of [0n, revision + 1n])
      await expect(store.delete('a', { ifRevision })).rejects.toMatchObject({ code: 'conflict' });
    expect(await store.delete('b', { ifRevision: revision })).toBe(false);
    expect(await store.get('a')).toMatchObject({ text: 'kept', revision });
  },

  async 'accepts a guard repeatedly until its lock is deleted'(store) {
    if (!store.caps.guards) return;
    const guard = { key: 'lock', token: await store.put('lock', '') };
    for (const key of ['a', 'b']) await store.put(key, '', { guard });
    expect(await store.delete('a', { guard })).toBe(true);
    await store.delete('lock');
    await expect(store.put('c', '', { guard })).rejects.toMatchObject({ code: 'not-held' });
    await expect(store.delete('b', { guard })).rejects.toMatchObject({ code: 'not-held' });
    expect(await keysOf(store)).toEqual(['b']);
  },

  async 'distinguishes keys that are prefixes of each other'(store) {
    const keys = ['a', 'a-', 'a/b', 'a/b/c', 'a/c', 'ab'];
    for (const key of ['b', ...keys].reverse()) await store.put(key, '');
    for (const limit of [1, 3, 4, 7]) expect(await keysOf(store, 'a', limit)).toEqual(keys.slice(0, limit));
    await store.delete('a');
    expect(await store.get('a')).toBeNull();
    expect(await keysOf(store, 'a')).toEqual(keys.slice(1));
  },

  async 'orders a queue by revision, independently of other queues'(store) {
    const before: (string | undefined)[] = [];
    let last = 0n;
    for (const name of ['b', 'd', 'a', 'c']) {
      await store.put(`q2/${name}`, '');
      const place = await store.enqueue('q/', name, '');
      before.push(place.previous?.key);
      last = place.revision;
    }
    expect(before).toEqual([undefined, 'q/b', 'q/d', 'q/a']);
    expect((await countKeys(store, 'q/')) ?? 4).toBe(4); // counting is optional for engines
    await store.put('q/a', 'now the last');
    expect((await store.previous('q/', last))?.key).toBe('q/d');
    expect((await store.previous('q', last))?.key).toBe('q2/c');
  },

  async 'reports a write of the same value, and a key in a new folder'(store, fixture) {
    await store.put('a/1', 'same');
    const follower = await fixture.watch(store, 'a/');
    const revision = await store.put('a/1', 'same');
    await follower.until(() => follower.events.length === 2, 'the same value');
    await store.put('a/b/c', '');
    await follower.until(() => follower.events.length === 3, 'the new key');
    expect(follower.events.slice(1)).toMatchObject([{ entry: { key: 'a/1', revision } }, { entry: { key: 'a/b/c' } }]);
  },
};

/** Times that leave room for a process or a server that stalls for seconds beside other tests. */
const REAL_TIMES = { ttlMs: 3000, maxExpiryDelayMs: 4000 };

/** The public conformance cases, plus extra cases that all built-in engines pass. */
export function allStoreCases(options: StoreSetup): readonly ConformanceCase[] {
  const setup = { ...REAL_TIMES, ...options };
  const extra = Object.entries(extraCases).map(([name, check]) => ({
    name,
    async run(): Promise<void> {
      const fixture = new StoreFixture(await setup.place(), setup);
      await check(await fixture.open(), fixture).finally(() => fixture.end());
    },
  }));
  return [...storeCases(setup), ...extra];
}
