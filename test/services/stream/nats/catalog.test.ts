import { describe, expect, it, vi } from 'vitest';
import { unavailable } from '../../jobs/world.ts';
import { jetStreamError, beforeNext, openFakeEngine } from './fixtures.ts';

const UNLIMITED = { max_bytes: -1, max_msgs: -1, max_msgs_per_subject: -1 };

it.each([{ subjects: ['p.stream.s.0', 'other'] }, { no_ack: true }, { duplicate_window: 120e9 - 1 }])(
  'opening a stream rejects a JetStream partition configured with %j',
  async (setting) => {
    const { bench, first } = await openFakeEngine();
    Object.assign(first.config, setting);
    await expect(bench.open()).rejects.toMatchObject({ code: 'not-supported' });
  },
);

it.each(['max_age', ...Object.keys(UNLIMITED)])(
  'opening a stream rejects a versioned partition that has a %s limit',
  async (limit) => {
    const { bench, first } = await openFakeEngine({ versioned: true });
    Object.assign(first.config, UNLIMITED);
    await bench.open();
    Object.assign(first.config, { [limit]: 1 });
    await expect(bench.open()).rejects.toMatchObject({ code: 'not-supported' });
  },
);

it('opening a stream warns about too few replicas and in-memory storage', async () => {
  const { bench, first, warn } = await openFakeEngine({}, 3);
  Object.assign(first.config, { num_replicas: 2, storage: 'memory' });
  await bench.open();
  expect(warn.mock.calls).toEqual(
    ['2 of 3', 'memory'].map((text) => ['unsafe-setting', expect.stringContaining(text)]),
  );
});

it.each([
  [{ maxAgeMs: 8e12 }, 8e18],
  [{ maxAgeMs: 8e12 + 1 }, 0],
  [{ maxAgeMs: 5, versioned: true }, 0],
])('opening a stream maps %j to a JetStream max_age of %d', async (definition, nanos) => {
  expect((await openFakeEngine(definition)).first.config.max_age).toBe(nanos);
});

it('opening a stream creates each partition exactly once, even across several batches', async () => {
  const { bench, admin } = await openFakeEngine();
  const add = vi.spyOn(admin, 'add');
  await bench.open({ name: 'wide', partitions: 33 });
  expect(add).toHaveBeenCalledTimes(33);
});

it.each([
  [jetStreamError(10_027), 'stream-full'],
  [unavailable(), 'unavailable'],
])('stream creation interrupted by %s fails with %s, and is completed by the next `open`', async (error, code) => {
  const { bench, engine, admin, stream } = await openFakeEngine();
  vi.spyOn(admin, 'add').mockRejectedValueOnce(error);
  await expect(bench.open({ name: 't', id: 'begun' })).rejects.toMatchObject({ code });
  expect(await engine.list()).toEqual([stream]);
  expect(await bench.open({ name: 't' })).toMatchObject({ id: 'begun' });
});

it('opening a stream accepts a partition that another process has just created', async () => {
  const { bench, admin } = await openFakeEngine();
  beforeNext(admin, 'add', () => bench.open({ name: 't' }).then(() => Promise.reject(jetStreamError(10_058))));
  expect(await bench.open({ name: 't', id: 'mine' })).toMatchObject({ id: 'mine' });
});

it('a stream that is deleted during its creation leaves no partitions behind', async () => {
  const { bench, engine, admin, fake } = await openFakeEngine();
  beforeNext(admin, 'add', async () => {
    await engine.delete(await bench.open({ name: 't' }));
    await bench.open({ name: 't', id: 'new' });
  });
  expect(await bench.open({ name: 't', id: 'old' })).toMatchObject({ id: 'new' });
  expect([...fake.streams.keys()].join()).not.toContain('old');
});

it('opening a stream finishes a failed deletion before reusing the stream name', async () => {
  const { bench, engine, admin, fake, stream } = await openFakeEngine();
  vi.spyOn(admin, 'delete').mockRejectedValueOnce(unavailable());
  await expect(engine.delete(stream)).rejects.toThrow('no route');
  expect(await engine.list()).toEqual([]);
  await bench.open({ id: 'new' });
  expect([...fake.streams.keys()]).toEqual(['p~s~new~0', 'p~s~new~1', 'p~s~new~2']);
});

it('`open` gives a new id to a stream that has lost all its partitions', async () => {
  const { bench, fake } = await openFakeEngine();
  fake.streams.clear();
  expect(await bench.open({ id: 'new' })).toMatchObject({ id: 'new' });
});

it('`open` recreates a concurrently deleted stream instead of reporting damage', async () => {
  const { bench, engine, admin, stream } = await openFakeEngine();
  beforeNext(admin, 'info', () => engine.delete(stream));
  expect(await bench.open({ id: 'new' })).toMatchObject({ id: 'new' });
});

it('`open` fails without deleting the stream when its partitions have no leader', async () => {
  const { bench, engine, admin, stream } = await openFakeEngine();
  vi.spyOn(admin, 'info').mockRejectedValue(jetStreamError(10_059));
  await expect(bench.open()).rejects.toThrow('error 10059');
  expect(await engine.list()).toEqual([stream]);
});

it('`open` propagates a failed catalog write instead of treating it as a conflict', async () => {
  const { bench, store } = await openFakeEngine();
  vi.spyOn(store, 'put').mockRejectedValueOnce(unavailable());
  await expect(bench.open({ maxBytes: 9000 })).rejects.toThrow('no route');
});

it('opening a stream rejects a catalog entry that is not JSON', async () => {
  const { bench, store } = await openFakeEngine();
  await store.put('streams/s', '{');
  await expect(bench.open()).rejects.toMatchObject({ code: 'state-damaged' });
});

it.each([true, false])(
  'opening a stream sets deny_purge only on versioned streams (versioned: %s)',
  async (versioned) => {
    expect((await openFakeEngine({ versioned })).first.config.deny_purge).toBe(versioned);
  },
);

it('`open` warns about a versioned stream without `deny_purge`, and leaves the setting unchanged', async () => {
  const { engine, stream, first, warn } = await openFakeEngine({ versioned: true });
  first.config.deny_purge = false;
  await engine.open(stream);
  expect(warn).toHaveBeenCalledWith('unsafe-setting', expect.stringContaining('deny_purge'));
  expect(first.config.deny_purge).toBe(false);
});

it("the NATS engine rejects appends once an operator's max_msgs limit has dropped events", async () => {
  const { bench, stream, first } = await openFakeEngine({ versioned: true });
  first.config.max_msgs = 2;
  for (const id of 'abc') await bench.append(stream, [{ id, key: id }]);
  first.messages.shift();
  await expect(bench.append(stream, [{ id: 'd', key: 'a' }])).rejects.toMatchObject({ code: 'state-damaged' });
});

describe('on an account that requires max_bytes', () => {
  async function openLimited() {
    const opened = await openFakeEngine();
    const add = opened.admin.add.bind(opened.admin);
    opened.admin.add = (config) => (config.max_bytes ? add(config) : Promise.reject(jetStreamError(10_113)));
    return opened;
  }

  it("a partition gets room for twice its share of `maxBytes`, until an operator sets the partition's size", async () => {
    const { bench, fake } = await openLimited();
    const openWith = (maxBytes: number) => bench.open({ name: 't', partitions: 2, maxBytes });
    await openWith(1e7);
    const { config } = [...fake.streams.values()].at(-1)!;
    expect(config.max_bytes).toBe(1e7 + 2 ** 22);
    await openWith(3e7);
    expect(config.max_bytes).toBe(3e7 + 2 ** 22);
    config.max_bytes = 1e9;
    await openWith(5e7);
    expect(config.max_bytes).toBe(1e9);
  });

  it('a stream without `maxBytes` refuses appends when it is full, until it gets that option', async () => {
    const { bench, fake } = await openLimited();
    await bench.open({ name: 't', partitions: 1 });
    const { config } = [...fake.streams.values()].at(-1)!;
    expect(config).toMatchObject({ max_bytes: 36 * 2 ** 20, discard: 'new' });
    await bench.open({ name: 't', partitions: 1, maxBytes: 2 ** 20 });
    expect(config).toMatchObject({ max_bytes: 6 * 2 ** 20, discard: 'old' });
  });

  it('a versioned stream is refused', async () => {
    const { bench } = await openLimited();
    await expect(bench.open({ name: 't', versioned: true })).rejects.toThrow('use another account');
  });
});
