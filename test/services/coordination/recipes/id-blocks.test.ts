import { describe, expect, it, vi } from 'vitest';
import { IdBlocks, NodeNumbers } from '../../../../src/entries/coordination.ts';
import { QuorateError } from '../../../../src/entries/core.ts';
import { MIN_RESTORED_INDEX } from '../../../../src/host/log/restored-index.ts';
import { Owners } from '../owners.ts';

const unavailable = (): Promise<never> => Promise.reject(new QuorateError('unavailable', 'the network is down'));

describe('IdBlocks', () => {
  it('issues no duplicate ids to concurrent processes', async () => {
    const owners = new Owners();
    const processes = Array.from({ length: 4 }, () => new IdBlocks(owners.open(), 'orders', { size: 3 }));
    const ids = await Promise.all(Array.from({ length: 40 }, (_, call) => processes[call % 4]!.next()));
    expect(new Set(ids).size).toBe(40);
  });

  it('writes to the store once per block', async () => {
    const owners = new Owners();
    const good = owners.open();
    let puts = 0;
    const store = owners.open({ put: (key, value) => good.put(key, value).finally(() => puts++) });
    const blocks = new IdBlocks(store, 'orders', { size: 10 });
    const ids = [];
    for (let call = 0; call < 20; call++) ids.push(await blocks.next());
    expect([ids.at(0), ids.at(-1), puts]).toEqual([1, 20, 2]);
  });

  it('still serves other callers when one caller aborts', async () => {
    const owners = new Owners();
    const blocks = new IdBlocks(owners.open(), 'orders');
    const controller = new AbortController();
    const [impatient, patient] = [blocks.next({ signal: controller.signal }), blocks.next()];
    controller.abort(new Error('enough'));
    await expect(impatient).rejects.toThrow('enough');
    expect(await patient).toBe(1);
  });

  it('skips a block whose response was lost, and continues with the next block', async () => {
    const owners = new Owners();
    const good = owners.open();
    let lost = 0;
    const store = owners.open({
      put: async (key, value) => (await good.put(key, value), lost++ === 0 ? unavailable() : 0n),
    });
    const blocks = new IdBlocks(store, 'orders', { size: 10 });
    await expect(blocks.next()).rejects.toMatchObject({ code: 'unavailable' });
    expect(await blocks.next()).toBe(11);
  });

  it('throws `went-back` after the counter is lost, until `first` is set above all issued ids', async () => {
    const owners = new Owners();
    const store = owners.open();
    const blocks = new IdBlocks(store, 'orders');
    await blocks.take();
    await store.delete('ids/orders');
    await expect(blocks.take()).rejects.toMatchObject({ code: 'went-back' });
    expect(await new IdBlocks(store, 'orders', { first: 5000 }).next()).toBe(5000);
    expect(await blocks.take()).toEqual({ first: 6000, last: 6999 });
  });

  it('throws before ids exceed `Number.MAX_SAFE_INTEGER`', async () => {
    const owners = new Owners();
    const blocks = new IdBlocks(owners.open(), 'orders', { first: Number.MAX_SAFE_INTEGER - 10 });
    await expect(blocks.next()).rejects.toMatchObject({ code: 'overloaded' });
  });

  it('throws `malformed` if the stored counter is not a number', async () => {
    const owners = new Owners();
    const store = owners.open();
    await store.put('ids/orders', 'many');
    await expect(new IdBlocks(store, 'orders').next()).rejects.toMatchObject({ code: 'malformed' });
  });
});

describe('concurrent `IdBlocks.take` calls', () => {
  it('do not mistake a delayed read for a store rollback', async () => {
    const owners = new Owners();
    const [good, late] = [owners.client(), Promise.withResolvers<void>()];
    let reads = 0;
    const get = async (key: string) => {
      const [isLate, entry] = [reads++ === 0, await good.get(key)];
      if (isLate) await late.promise;
      return entry;
    };
    const blocks = new IdBlocks(owners.open({ get }), 'orders');
    const first = blocks.take();
    await blocks.take();
    late.resolve();
    expect(await first).toEqual({ first: 1001, last: 2000 });
  });
});

describe('`IdBlocks` on an engine that may lose writes', () => {
  const log = (): void => {};
  const open = (owners: Owners) => owners.open({ caps: { ...owners.client().caps, fencing: 'none' } });
  async function openAtRealisticTime() {
    const owners = new Owners();
    await owners.clock.run(1.7e12);
    return { owners, store: open(owners) };
  }

  it('refuses `first` without `unsafe`', () => {
    expect(() => new IdBlocks(open(new Owners()), 'orders', { first: 1000 })).toThrow(/unsafe: true/);
  });

  it('starts at 1 with `unsafe: true`', async () => {
    expect(await new IdBlocks((await openAtRealisticTime()).store, 'orders', { unsafe: true }).next()).toBe(1);
  });

  it.each([0, 1, 1000, 1e15])('counts consecutively across blocks from `first: %d`', async (first) => {
    const ids = new IdBlocks((await openAtRealisticTime()).store, 'orders', { first, size: 1, unsafe: true });
    expect([await ids.next(), await ids.next(), await ids.next()]).toEqual([first, first + 1, first + 2]);
  });

  it('continues a counter with small ids only with `unsafe`', async () => {
    const { store } = await openAtRealisticTime();
    await store.put('ids/orders', '5001');
    await expect(new IdBlocks(store, 'orders', { log }).next()).rejects.toMatchObject({ code: 'no-fencing' });
    expect(await new IdBlocks(store, 'orders', { unsafe: true }).next()).toBe(5001);
  });

  it.each(['all', 'the last'])('issues unused ids to a new process after %s writes are lost', async (lost) => {
    const { owners, store } = await openAtRealisticTime();
    const take = () => new IdBlocks(store, 'orders', { log }).take();
    const [older, newer] = [await take(), await take()];
    await (lost === 'all' ? store.delete('ids/orders') : store.put('ids/orders', `${older.last + 1}`));
    await owners.run(10);
    expect((await take()).first).toBeGreaterThan(newer.last);
  });
});

it('`IdBlocks` throws `went-back` when the store loses only the latest block', async () => {
  const store = new Owners().open();
  const ids = new IdBlocks(store, 'a', { size: 10 });
  await ids.take();
  await ids.take();
  await store.put('ids/a', '11');
  await expect(ids.take()).rejects.toMatchObject({ code: 'went-back' });
});

it('node numbers and ids stay unique and ordered past single digits', async () => {
  const store = new Owners().open();
  const [numbers, ids] = [new NodeNumbers(store, 'a'), new IdBlocks(store, 'a', { size: 1, first: 0 })];
  for (let at = 0; at < 12; at++) expect([(await numbers.take()).number, await ids.next()]).toEqual([at, at]);
});

it('`IdBlocks` detects a lost block after responses arrived out of order', async () => {
  const owners = new Owners();
  const late = Promise.withResolvers<void>();
  const store = owners.open({
    async put(key, value, conditions) {
      const revision = await owners.client().put(key, value, conditions);
      if (conditions.ifRevision === 0n) await late.promise;
      return revision;
    },
  });
  const blocks = new IdBlocks(store, 'orders', { size: 10 });
  const first = blocks.take();
  await owners.run(10);
  await blocks.take();
  late.resolve();
  await first;
  await store.put('ids/orders', '11');
  await expect(blocks.take()).rejects.toMatchObject({ code: 'went-back' });
});

it('a new counter with an explicit `first` warns instead of jumping ahead in a restored store', async () => {
  const store = new Owners().open({
    name: 'quorate',
    list: async () => ({ entries: [], revision: BigInt(MIN_RESTORED_INDEX) }),
  });
  const log = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  expect(await new IdBlocks(store, 'orders', { first: 7, log }).next()).toBe(7);
  expect(JSON.stringify(log.warn.mock.calls)).toContain('restored from a backup');
});

it('after a restore, `IdBlocks` throws `went-back` until `first` is raised above the restored counter', async () => {
  const owners = new Owners();
  await new IdBlocks(owners.open(), 'orders', { first: 7 }).take();
  const list = async (prefix: string) => ({
    ...(await owners.client().list(prefix)),
    revision: BigInt(MIN_RESTORED_INDEX),
  });
  const store = owners.open({ name: 'quorate', list });
  await expect(new IdBlocks(store, 'orders', { first: 7 }).next()).rejects.toMatchObject({ code: 'went-back' });
  expect(await new IdBlocks(store, 'orders', { first: 9000, log() {} }).next()).toBe(9000);
});

describe('in a restored store, a counter with an explicit `first`', () => {
  /** A store whose counter is at 17, and was last written `gap` revisions ago. */
  async function openRestored(gap: bigint) {
    const owners = new Owners();
    await new IdBlocks(owners.open(), 'orders', { first: 7, size: 10 }).take();
    const list = async (prefix: string) => {
      const { entries } = await owners.client().list(prefix);
      const revision = BigInt(MIN_RESTORED_INDEX);
      return { entries: entries.map((entry) => Object.assign(entry, { revision })), revision: revision + gap };
    };
    return owners.open({ name: 'quorate', list, put: (key, value) => owners.client().put(key, value, {}) });
  }

  it('continues if it was only unused for twenty million revisions', async () => {
    const store = await openRestored(20_000_000n);
    expect(await new IdBlocks(store, 'orders', { first: 7, log() {} }).next()).toBe(17);
  });

  it('accepts a `first` that equals the restored counter', async () => {
    const store = await openRestored(10n ** 12n);
    expect(await new IdBlocks(store, 'orders', { first: 17, log() {} }).next()).toBe(17);
  });
});
