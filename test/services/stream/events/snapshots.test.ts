import { describe, expect, it, vi } from 'vitest';
import { crc32 } from '../../../../src/core/crc32.ts';
import { resetWarnings } from '../../../../src/core/report.ts';
import { Aggregate, storeSnapshots, type SnapshotStore } from '../../../../src/entries/stream.ts';
import { StateCopy } from '../../../../src/services/stream/events/state-copy.ts';
import { parseState, serializeState } from '../../../../src/services/stream/events/state-text.ts';
import { never, range } from '../../jobs/world.ts';
import { World } from '../world.ts';
import { accountsIn, bankOf, withReadCounter } from './accounts.ts';

const TEN_DEPOSITS = range(10).map(() => 1);

/** A key with ten events, and its snapshot. */
async function withSnapshot() {
  const world = new World();
  const store = new Map<string, string>();
  const snapshots = { store, schemaVersion: 1, every: 10 };
  const bank = bankOf(world.open(), { snapshots });
  await world.end(bank.execute('a', TEN_DEPOSITS));
  return { world, store, snapshots, bank };
}

describe('aggregate snapshots', () => {
  it('caches states in memory up to `cacheBytes`, to avoid rereading events', async () => {
    const world = new World();
    const { streams, take } = withReadCounter(world);
    const bank = bankOf(streams, { cacheBytes: 800 });
    for (const key of ['a', 'b', 'c']) await world.end(bank.execute(key, TEN_DEPOSITS));
    const readFor = async (key: string) => (await world.end(bank.load(key)), take());
    const counts = [];
    for (const key of 'cbabc') counts.push(await readFor(key));
    expect(counts).toEqual([1, 1, 10, 1, 10]);
  });

  it('stores a snapshot at the `every` interval, which a new process then loads', async () => {
    const world = new World();
    const snapshots = { store: storeSnapshots(world.store), schemaVersion: 1, every: 10 };
    const bank = bankOf(world.open(), { snapshots });
    for (let count = 0; count < 23; count++) await world.end(bank.execute('a', [1]));
    const { streams, take } = withReadCounter(world);
    const other = bankOf(streams, { snapshots });
    expect((await world.end(other.load('a'))).state).toEqual({ balance: 23 });
    expect(take()).toBe(4);
    await world.end(other.erase('a'));
    expect((await world.end(world.store.list('snapshots/'))).entries).toEqual([]);
  });

  it.each<[string, (text: string) => ReturnType<SnapshotStore['get']>, string[]]>([
    ['lost', () => null, []],
    ['changed', (text) => text.replace('balance\\",10', 'balance\\",11'), ['state-damaged']],
    ['cut', (text) => text.slice(0, 40), ['state-damaged']],
    ['not a string', () => 7 as never, ['other']],
    ['in a store that fails', () => Promise.reject(new Error('down')), ['other']],
    ['in a store that hangs', never, ['timeout']],
  ])('computes the correct state when the snapshot is %s', async (_, change, reports) => {
    const { world, store, snapshots } = await withSnapshot();
    const faulty = { get: (key: string) => change(store.get(key)!), set: () => {}, delete: () => {} };
    const bank = bankOf(world.open(), { snapshots: { ...snapshots, store: faulty } });
    expect((await world.end(bank.execute('a', [1]))).state).toEqual({ balance: 11 });
    expect(world.reports.map(({ code = 'other' }) => code)).toEqual(reports);
  });

  it('ignores a snapshot whose state has different fields, even with the same `schemaVersion`', async () => {
    const { world, snapshots } = await withSnapshot();
    const counts = new Aggregate(accountsIn(world.open()), {
      initial: () => ({ count: 0 }),
      decide: () => [],
      evolve: ({ count }) => ({ count: count + 1 }),
      snapshots,
    });
    expect((await world.end(counts.load('a'))).state).toEqual({ count: 10 });
  });

  it('does not fail a command when its snapshot cannot be stored', async () => {
    const world = new World();
    const store = { get: () => null, set: () => Promise.reject(new Error('full')), delete: () => {} };
    await world.end(bankOf(world.open(), { snapshots: { store, schemaVersion: 1, every: 1 } }).execute('a', [1]));
    expect(world.reports).toMatchObject([{ message: 'full' }]);
  });

  it('ignores a snapshot from another `schemaVersion` or another key', async () => {
    const { world, store, snapshots, bank } = await withSnapshot();
    await world.end(bank.execute('b', range(10)));
    store.set('accounts/b', store.get('accounts/a')!);
    expect((await world.end(bankOf(world.open(), { snapshots }).load('b'))).state).toEqual({ balance: 45 });
    const newer = bankOf(world.open(), {
      initial: () => ({ balance: 100 }),
      snapshots: { ...snapshots, schemaVersion: 2 },
    });
    expect((await world.end(newer.load('a'))).state).toEqual({ balance: 110 });
  });

  it('supports rolling back and redeploying a release with a new `schemaVersion`', async () => {
    const { world, snapshots } = await withSnapshot();
    const newer = { initial: () => ({ balance: 100 }), snapshots: { ...snapshots, schemaVersion: 2 } };
    const balances = [];
    for (const release of [newer, { snapshots }, newer])
      balances.push((await world.end(bankOf(world.open(), release).execute('a', TEN_DEPOSITS))).state.balance);
    expect(balances).toEqual([120, 30, 140]);
    expect(world.reports).toEqual([]);
  });

  it.each([0, 3, 10, 12])(
    "warns and ignores a deleted stream's snapshot when the new stream has %i events",
    async (count) => {
      resetWarnings();
      using warning = vi.spyOn(process, 'emitWarning').mockReturnValue();
      const { world, snapshots, bank } = await withSnapshot();
      const stream = accountsIn(world.open());
      const ids = [];
      for await (const { id } of stream.readKey('a')) ids.push(id);
      await world.end(stream.delete());
      for (const at of range(count)) await world.end(stream.append({ key: 'a', id: ids[at], data: { by: 2 } }));
      await expect(world.end(bank.load('a'))).rejects.toMatchObject({ code: 'stream-deleted' });
      for (const reader of [bankOf(world.open(), { snapshots }), bank])
        expect(await world.end(reader.load('a'))).toMatchObject({ state: { balance: 2 * count }, version: count });
      expect(warning.mock.calls).toMatchObject([[expect.any(String), { code: 'stream-deleted' }]]);
      expect(world.reports).toEqual([]);
    },
  );

  it('reports and ignores a snapshot of events that the server has lost', async () => {
    const { world, snapshots } = await withSnapshot();
    const restored = new World();
    await restored.engine.open((await world.engine.list())[0] as never);
    await restored.end(bankOf(restored.open()).execute('a', range(10)));
    expect((await restored.end(bankOf(restored.open(), { snapshots }).load('a'))).state).toEqual({ balance: 45 });
    expect(restored.reports).toMatchObject([{ code: 'state-damaged' }]);
  });

  it('takes no snapshot of a class instance, and reports `not-encodable` once', async () => {
    class Sum {
      total = 0;
      add(by: number): this {
        this.total += by;
        return this;
      }
    }
    const world = new World();
    const sums = new Aggregate(accountsIn(world.open()), {
      initial: () => new Sum(),
      decide: (by: number) => ({ by }),
      evolve: (sum, { by }) => sum.add(by),
    });
    for (const by of [1, 2, 3]) await world.end(sums.execute('a', by));
    expect((await world.end(sums.load('a'))).state).toStrictEqual(new Sum().add(6));
    expect(world.reports).toMatchObject([{ code: 'not-encodable' }]);
  });

  it('does not evict cached states for a snapshot larger than `cacheBytes`', async () => {
    const world = new World();
    const { streams, take } = withReadCounter(world);
    const bank = bankOf(streams, { cacheBytes: 500 });
    await world.end(bank.execute('a', TEN_DEPOSITS));
    await world.end(bank.execute('b', TEN_DEPOSITS, { id: 'x'.repeat(250) }));
    await world.end(bank.load('a'));
    expect(take()).toBe(1);
  });

  it('ignores a snapshot in a newer format', async () => {
    const { world, store, snapshots } = await withSnapshot();
    const body = JSON.stringify({ format: 2, schemaVersion: 1, snapshot: {} });
    store.set('accounts/a', `${crc32(Buffer.from(body))} ${body}`);
    expect((await world.end(bankOf(world.open(), { snapshots }).load('a'))).state).toEqual({ balance: 10 });
  });

  it('does not fail a command whose resulting state cannot be copied', async () => {
    const world = new World();
    const bank = bankOf(world.open(), { evolve: ({ balance }, { by }) => ({ balance: balance + by, form: /a/ }) });
    expect(await world.end(bank.execute('a', [2]))).toMatchObject({ state: { balance: 2 } });
  });

  it('silently abandons an in-flight snapshot write when the streams close', async () => {
    const world = new World();
    const streams = world.open();
    const store = { get: () => null, set: never, delete: never };
    await world.end(bankOf(streams, { snapshots: { store, schemaVersion: 1, every: 1 } }).execute('a', [1]));
    await world.end(streams.close());
    await world.clock.run(2000);
    expect(world.reports).toEqual([]);
  });
});

describe.each([
  ['text', (state: unknown) => parseState(serializeState(state))],
  ['copy', (state: unknown) => new StateCopy(state).copy()],
])('cloning a state (%s)', (_, copyOf) => {
  it.each([
    [[null, undefined, true, '\ud800', 1.5, -0, NaN, -Infinity, 2n ** 70n, ['Date', 1]]],
    [{ at: new Date(5), none: undefined, map: new Map([[[1], new Set([{ a: [] }])]]) }],
    [JSON.parse('{"__proto__":{"a":1}}')],
    [Object.assign(Object.create(null) as object, { a: 1 })],
  ])('returns an equal state for %o', (state) => {
    const copy = copyOf(state);
    expect(copy).toStrictEqual(state);
    expect(Object.getPrototypeOf(copy)).toBe(Object.getPrototypeOf(state));
  });

  it.each([[new Date(5)], [new Set([1])], [new Map([[1, 2]])], [[1]], [{ a: 1 }]])(
    'preserves shared references that follow %o',
    (before) => {
      const shared = { count: 1 };
      const copy = copyOf([before, shared, shared, before]) as unknown[];
      expect(copy[2]).toBe(copy[1]);
      expect(copy[3]).toBe(copy[0]);
    },
  );

  it('preserves shared and circular references', () => {
    const line = { at: new Date(0), count: 1 };
    const state = { lines: new Map([['a', line]]), last: line, self: {} };
    state.self = state;
    const copy = copyOf(state) as typeof state;
    expect(copy.last).toBe(copy.lines.get('a'));
    expect(copy.self).toBe(copy);
  });

  it.each([[() => {}], [Symbol()], [{ [Symbol()]: 1 }], [new (class extends Map {})()], [/a/], [new Uint8Array(1)]])(
    'throws on a state that contains %o',
    (part) => expect(() => copyOf({ part })).toThrow('the value has'),
  );
});

it('`StateCopy` shares no objects with the original state or with other copies', () => {
  const make = () => ({ list: [[1]], set: new Set([[2]]), map: new Map([[[3], [4]]]), at: new Date(5) });
  const state = make();
  const kept = new StateCopy(state);
  for (const { list, set, map, at } of [state, kept.copy() as typeof state]) {
    for (const part of [...list, ...set, ...map.keys(), ...map.values()]) part.pop();
    at.setTime(0);
  }
  expect(kept.copy()).toEqual(make());
});

it('`StateCopy.bytes` counts objects, values, property names and strings', () => {
  expect(new StateCopy({ name: ['abc', 1] }).bytes).toBe(2 * 16 + 4 * 8 + 7);
});
