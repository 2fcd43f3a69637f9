import { describe, expect, it, vi } from 'vitest';
import {
  memoryStore,
  Settings,
  type CoordinationStore,
  type SettingsOptions,
  type SettingsVersion,
} from '../../../../src/entries/coordination.ts';
import { Owners } from '../owners.ts';
import { collect } from './collect.ts';

interface Shop {
  readonly limit: number;
}

const initial: Shop = { limit: 1 };

function check(value: unknown): Shop {
  const { limit } = value as Shop;
  if (typeof limit !== 'number') throw new RangeError('limit must be a number');
  return { limit };
}

const open = (store: CoordinationStore, options: Partial<SettingsOptions<Shop>> = {}): Settings<Shop> =>
  new Settings(store, 'shop', { initial, check, ...options });

/** Collects the `[version, limit]` pairs that a watch yields. */
function collectVersions(source: AsyncIterable<SettingsVersion<Shop>>): (readonly [number, number])[] {
  const seen: (readonly [number, number])[] = [];
  const read = async (): Promise<void> => {
    for await (const { version, value } of source) seen.push([version, value.limit]);
  };
  read().catch(() => {});
  return seen;
}

function memoryCache(): { text: string | null; load: () => string | null; save: (text: string) => void } {
  return {
    text: null,
    load() {
      return this.text;
    },
    save(text) {
      this.text = text;
    },
  };
}

describe('Settings', () => {
  it('returns the initial value until a value is set', async () => {
    const owners = new Owners();
    const settings = open(owners.open());
    expect(await settings.get()).toMatchObject({ version: 0, value: { limit: 1 } });
    await settings.set({ limit: 2 }, { note: 'sale' });
    expect(await open(owners.open()).get()).toMatchObject({ version: 1, value: { limit: 2 }, note: 'sale' });
  });

  it('delivers a change to watchers in all processes', async () => {
    const owners = new Owners();
    const seen = [collectVersions(open(owners.open()).watch()), collectVersions(open(owners.open()).watch())];
    await owners.clock.run(1);
    await open(owners.open()).set({ limit: 2 });
    await owners.clock.run(1);
    expect(seen).toEqual([
      [
        [0, 1],
        [1, 2],
      ],
      [
        [0, 1],
        [1, 2],
      ],
    ]);
  });

  it('does not store a value that `check` rejects', async () => {
    const owners = new Owners();
    const settings = open(owners.open());
    await expect(settings.set({ limit: 'many' as never })).rejects.toThrow('limit must be a number');
    expect((await settings.get()).version).toBe(0);
  });

  it('skips and reports a watched update that `check` rejects', async () => {
    const owners = new Owners();
    const errors: unknown[] = [];
    const seen = collectVersions(open(owners.open(), { onError: (error) => errors.push(error) }).watch());
    await owners.clock.run(1);
    const careless = new Settings<unknown>(owners.open(), 'shop', { initial });
    await careless.set({ limit: 'many' });
    await careless.set({ limit: 3 });
    await owners.clock.run(1);
    expect([seen, errors.length]).toEqual([
      [
        [0, 1],
        [2, 3],
      ],
      1,
    ]);
  });

  it('fails a watch if `check` rejects its first value', async () => {
    const owners = new Owners();
    await new Settings<unknown>(owners.open(), 'shop', { initial }).set({ limit: 'many' });
    await expect(open(owners.open()).watch().next()).rejects.toThrow('limit must be a number');
  });

  it('rejects `set` with a stale `ifVersion`', async () => {
    const owners = new Owners();
    const settings = open(owners.open());
    await settings.set({ limit: 2 }, { ifVersion: 0 });
    await expect(settings.set({ limit: 3 }, { ifVersion: 0 })).rejects.toMatchObject({ code: 'conflict' });
  });

  it('assigns distinct versions to concurrent `set` calls', async () => {
    const owners = new Owners();
    const set = Array.from({ length: 5 }, (_, limit) => open(owners.open()).set({ limit }));
    const versions = (await Promise.all(set)).map(({ version }) => version);
    expect(versions.sort()).toEqual([1, 2, 3, 4, 5]);
    const history = await open(owners.open()).history();
    expect(history.map(({ version }) => version)).toEqual([5, 4, 3, 2, 1]);
  });

  it('rolls back by storing an earlier value as a new version', async () => {
    const owners = new Owners();
    const settings = open(owners.open());
    for (const limit of [5, 6]) await settings.set({ limit });
    const rolledBack = await settings.rollback(1);
    expect(rolledBack).toMatchObject({ version: 3, value: { limit: 5 }, note: 'rollback to version 1' });
    await expect(settings.rollback(9)).rejects.toMatchObject({ code: 'not-found' });
  });

  it('rolls back to the initial value with version 0', async () => {
    const settings = open(new Owners().open());
    const { value } = await settings.get();
    await settings.set({ limit: 5 });
    expect(await settings.rollback(0)).toMatchObject({ version: 2, value, note: 'rollback to version 0' });
  });

  it('keeps `historyLimit` earlier versions', async () => {
    const owners = new Owners();
    const store = owners.open();
    const settings = open(store, { historyLimit: 2 });
    for (const limit of [1, 2, 3, 4, 5]) await settings.set({ limit });
    expect((await settings.history()).map(({ version }) => version)).toEqual([5, 4, 3]);
    expect((await store.list('')).entries).toHaveLength(3);
  });

  it('serves the cached value while the store is unavailable', async () => {
    const owners = new Owners();
    const { store, cut, mend } = owners.openCuttable();
    const cache = memoryCache();
    await open(store, { cache }).set({ limit: 2 });
    await open(store, { cache }).get();
    cut();
    await open(owners.open()).set({ limit: 3 });
    const restarted = open(store, { cache });
    expect(await owners.settled(restarted.get())).toMatchObject({ version: 1, value: { limit: 2 } });
    const seen = collectVersions(restarted.watch());
    await owners.clock.run(3000);
    mend();
    await owners.clock.run(10_000);
    expect(seen).toEqual([
      [1, 2],
      [2, 3],
    ]);
  });

  it('fails `get` during an outage if nothing is cached', async () => {
    const owners = new Owners();
    const { store, cut } = owners.openCuttable();
    cut();
    await expect(open(store).get()).rejects.toMatchObject({ code: 'unavailable' });
    await expect(open(store, { cache: memoryCache() }).get()).rejects.toMatchObject({ code: 'unavailable' });
  });

  it('ignores a corrupt cache, and keeps working when saving to the cache fails', async () => {
    const owners = new Owners();
    const { store, cut, mend } = owners.openCuttable();
    const errors: unknown[] = [];
    const full = (): never => {
      throw new Error('the disk is full');
    };
    const settings = open(store, {
      cache: { load: () => '{"version":1,"val', save: full },
      onError: (e) => errors.push(e),
    });
    cut();
    await expect(settings.get()).rejects.toMatchObject({ code: 'unavailable' });
    mend();
    await settings.set({ limit: 2 });
    expect((await settings.get()).value.limit).toBe(2);
    await owners.clock.run(1);
    expect(errors).toMatchObject([{ code: 'malformed' }, { message: 'the disk is full' }]);
  });
});

describe('stored settings', () => {
  it('can be null', async () => {
    const settings = new Settings<number | null>(new Owners().open(), 'a', { initial: 1 });
    await settings.set(null);
    expect(await settings.get()).toMatchObject({ version: 1, value: null });
  });

  it('reach watchers even when version numbers restart', async () => {
    const owners = new Owners();
    const store = owners.open();
    const settings = new Settings(store, 'a', { initial: 0 });
    await settings.set(1);
    const seen = collect(settings.watch());
    await owners.run(20);
    await store.delete('settings/a/current');
    await settings.set(2);
    await owners.run(20);
    expect(seen.map(({ value }) => value)).toEqual([1, 2]);
  });

  it('keep their last value in a watch when the store recovers without them', async () => {
    const owners = new Owners();
    const { store, cut, mend } = owners.openCuttable();
    const settings = new Settings(store, 'a', { initial: 0 });
    await settings.set(1);
    const seen = collect(settings.watch());
    await owners.run(20);
    cut();
    await owners.open().delete('settings/a/current');
    mend();
    await owners.run(500, 50);
    expect(seen.map(({ value }) => value)).toEqual([1]);
  });
});

it('settings history is ordered newest first, and drops the oldest versions', async () => {
  const settings = new Settings(new Owners().open(), 'a', { initial: 0, historyLimit: 11 });
  for (let value = 1; value <= 14; value++) await settings.set(value);
  expect((await settings.history()).map(({ version }) => version)).toEqual([14, 13, 12, 11, 10, 9, 8, 7, 6, 5, 4, 3]);
  await expect(settings.rollback(2)).rejects.toMatchObject({ code: 'not-found' });
  await expect(settings.rollback(10, { ifVersion: 13 })).rejects.toMatchObject({ code: 'conflict' });
  expect(await settings.rollback(10, { note: 'why' })).toMatchObject({ version: 15, value: 10, note: 'why' });
});

describe('Settings.set', () => {
  it.each([
    [1000.5, 1000],
    [-1, 0],
  ])('stores a valid `changedAt` when the wall clock reads %d', async (wallMs, changedAt) => {
    const settings = open(new Owners().open({ clock: { now: () => 0, wall: () => wallMs, after: () => () => {} } }));
    await settings.set({ limit: 2 });
    expect(await settings.get()).toMatchObject({ version: 1, changedAt });
  });

  it.each([42, null])('rejects the non-string note %j', async (note) => {
    const settings = open(new Owners().open());
    await expect(settings.set({ limit: 2 }, { note: note as never })).rejects.toMatchObject({ option: 'note' });
    expect(await settings.history()).toEqual([]);
  });

  it('rejects `undefined` as a value', async () => {
    const settings = new Settings<unknown>(new Owners().open(), 'shop', { initial });
    await expect(settings.set(undefined)).rejects.toMatchObject({ option: 'value' });
  });
});

it.each(['version', 'value', 'changedAt', 'note'])('stored settings without %s are malformed', async (field) => {
  const store = new Owners().open();
  await store.put(
    'settings/shop/current',
    JSON.stringify({ version: 1, value: initial, changedAt: 0, note: '', [field]: undefined }),
  );
  await expect(open(store).get()).rejects.toMatchObject({ code: 'malformed' });
});

it('one `set` with `historyLimit: 0` deletes a long settings history', async () => {
  const store = new Owners().open();
  for (let limit = 0; limit < 13; limit++) await open(store).set({ limit });
  await open(store, { historyLimit: 0 }).set(initial);
  expect(await open(store).history()).toMatchObject([{ version: 14 }]);
});

it('a settings watch ignores the cache when the store responds', async () => {
  const owners = new Owners();
  const store = owners.open();
  const cache = memoryCache();
  cache.text = JSON.stringify(await open(store).set({ limit: 5 }));
  await open(store).set({ limit: 6 });
  const seen = collectVersions(open(store, { cache }).watch());
  await owners.run(20);
  expect(seen).toEqual([[2, 6]]);
});

it('a settings watch reports an unreadable cache, and waits for the store', async () => {
  const owners = new Owners();
  const { store, cut, mend } = owners.openCuttable();
  const damage = new Error('damaged');
  const cache = { load: () => Promise.reject(damage), save: () => {} };
  const onError = vi.fn();
  cut();
  const first = open(store, { cache, cacheAfterMs: 10, onError }).watch().next();
  await owners.run(30);
  mend();
  expect((await owners.settled(first)).value).toMatchObject({ version: 0 });
  expect(onError.mock.calls[0]![0]).toBe(damage);
});

it.each([(limit: number) => limit * 1000, String])(
  'a `check` that transforms settings is applied exactly once (%#)',
  async (convert) => {
    const converting = (value: unknown) => ({ limit: convert(check(value).limit) });
    const settings = new Settings(new Owners().open(), 'shop', { initial, check: converting });
    const seen = [await settings.set({ limit: 5 }), await settings.get()];
    for (const version of [0, 1]) seen.push(await settings.rollback(version), await settings.get());
    expect(seen.map(({ value }) => value.limit)).toEqual([5, 5, 1, 1, 5, 5].map((limit) => convert(limit)));
  },
);

it('settings that 1.1.0 stored are read unchanged, with one warning if they lack fields of `initial`', async () => {
  const [store, log] = [new Owners().open(), vi.fn()];
  const value = { fees: {}, tags: [] };
  await store.put('settings/shop/current', JSON.stringify({ version: 1, value, changedAt: 0, note: '' }));
  const settings = new Settings(store, 'shop', { initial: { limit: 1, fees: { post: 5 }, tags: ['a'] }, log });
  for (let read = 0; read < 2; read++) expect((await settings.get()).value).toEqual(value);
  expect(log.mock.calls).toEqual([
    ['warn', expect.stringContaining('without limit, fees.post, which'), expect.anything()],
  ]);
});

it("a settings rollback preserves fields that the caller's older `check` function strips", async () => {
  await using store = memoryStore();
  const newer = new Settings(store, 'shop', { initial: { discount: 0, isOpen: false } });
  for (const discount of [1, 2]) await newer.set({ discount, isOpen: true });
  const check = (value: unknown) => ({ discount: (value as { discount: number }).discount });
  await new Settings(store, 'shop', { initial: { discount: 0 }, check }).rollback(1);
  expect((await newer.get()).value).toEqual({ discount: 1, isOpen: true });
});

it.each([BigInt, (text: string) => ({ text, toJSON: () => '[secret]' })])(
  'settings are stored untransformed when `check` returns a non-JSON value (%#)',
  async (convert) => {
    await using store = memoryStore();
    const settings = new Settings<unknown>(store, 'shop', { initial: '0', check: (value) => convert(value as string) });
    await settings.set('42');
    expect(await settings.history()).toMatchObject([{ value: '42' }]);
  },
);

it('a settings rollback preserves fields that `check` deletes in place', async () => {
  await using store = memoryStore();
  const newer = new Settings(store, 'shop', { initial: { limit: 0, isOpen: false } });
  for (const limit of [1, 2]) await newer.set({ limit, isOpen: true });
  const stripInPlace = (value: unknown): Shop => {
    delete (value as { isOpen?: boolean }).isOpen;
    return value as Shop;
  };
  await open(store, { check: stripInPlace }).rollback(1);
  expect((await newer.get()).value).toEqual({ limit: 1, isOpen: true });
});
