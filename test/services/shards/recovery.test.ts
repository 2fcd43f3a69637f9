import { expect, it, vi } from 'vitest';
import { sleep } from '../../../src/core/waiting/index.ts';
import { Mutex } from '../../../src/entries/coordination.ts';
import type { OwnedShard } from '../../../src/entries/shards.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { ShardFailures } from '../../../src/services/shards/failures.ts';
import { planPreferred } from '../../../src/services/shards/plan.ts';
import { World } from './world.ts';

const prefers = { declines: {}, waits: false, spreads: false };
const fail = () => Promise.reject(new Error('the connection was dropped'));

it('a process takes no shards if its session opens while its store is closing', async () => {
  const world = new World();
  const [store, run] = [world.open(), vi.fn()];
  void new Mutex(store, 'a').run(() => sleep(world.clock, 500));
  await world.run(10);
  await world.join('a', { run }, store);
  await Promise.all([store.close(), world.run(1000, 100)]);
  expect(run).not.toHaveBeenCalled();
});

it('shards move off a process where `run` fails immediately, even if it fails every two minutes elsewhere', async () => {
  const world = new World();
  const run = ({ releasing }: OwnedShard) => sleep(world.clock, 120_000, releasing).then(fail);
  const healthy = await world.join('a', { run, ttlMs: 60_000 });
  await world.join('b', { run: (shard) => (world.clock.now() < 240_000 ? run(shard) : fail()), ttlMs: 60_000 });
  await world.clock.run(270_000);
  expect(healthy.status().owned).toHaveLength(4);
});

it.each([
  [[100_000], 5000],
  [[100_000, 1000], 7000],
])('after failed attempts of %j ms, a shard counts as failing for %i ms', (attempts, ms) => {
  const failures = new ShardFailures(new VirtualClock());
  for (const ranMs of attempts) failures.add(0, ranMs);
  expect(failures.failing().get(0)).toBe(ms);
});

it('the backoff doubles for a shard whose attempts take minutes to fail', () => {
  const clock = new VirtualClock();
  const failures = new ShardFailures(clock);
  for (const pauseMs of [0, 0, 0, 60_000, 0, 0]) {
    clock.advance(pauseMs + 127_000);
    failures.add(0, 127_000);
  }
  expect(failures.leftMs).toBe(120_000);
});

it.each([['waits too', { version: 2, waits: true }]])(
  'the plan gives a member in its join delay a full share of shards if the other member %s',
  (_, other) => {
    const members = [
      { term: 'a', prefers: { ...prefers, ...other } },
      { term: 'b', prefers: { ...prefers, version: 2, waits: true } },
    ];
    expect(planPreferred([...'aaaz'], members).join('')).toBe('aabb');
  },
);

it.each([['that also has no address', { id: 'b', prefers: { ...prefers, version: 2 } }]])(
  'a joining process does not evict a member %s',
  async (_, member) => {
    const world = new World();
    const store = world.open();
    await store.put('shards/rooms/members/t', JSON.stringify({ ...member, address: null, term: 't' }));
    await world.join('a');
    await world.run(100);
    expect(await store.get('shards/rooms/members/t')).not.toBeNull();
  },
);

it.each([
  [4, true],
  [1, false],
])(
  'a member on which %i of 4 shards fail once publishes `isFailing: %s`, then `isFailing: false` after recovering',
  async (count, isFailing) => {
    const world = new World();
    const published = async () => (await world.open().list('shards/rooms/members/')).entries[0]!.text;
    await world.join('a', { run: ({ shard }) => shard < count && world.clock.now() < 500 && fail() });
    await world.clock.run(2000);
    expect(await published()).toContain(`"isFailing":${isFailing}`);
    await world.clock.run(4000);
    expect(await published()).toContain('"isFailing":false');
  },
);

it('a process that releases the shards of its lost session skips shards that another process has just taken', async () => {
  const world = new World();
  const [client, key] = [world.client(), 'shards/rooms/owners/0'];
  const store = world.open({
    async openSession(ttlMs) {
      const { id } = await client.openSession(60_000);
      return { id, ttlMs, renew: async () => false, end: async () => {} };
    },
    async delete(deleted, conditions) {
      if (deleted === key) await client.put(key, 'taken', {});
      return client.delete(deleted, conditions);
    },
  });
  await world.join('a', {}, store);
  await world.clock.run(1800);
  expect((await client.get(key))?.text).toBe('taken');
});

it('shards stay in place if some runs fail every two minutes on every process', async () => {
  const world = new World();
  const run = ({ shard, releasing }: OwnedShard) =>
    shard % 2 === 0 && sleep(world.clock, 120_000, releasing).then(fail);
  const shards = await world.join('a', { run, ttlMs: 60_000 });
  await world.join('b', { run, ttlMs: 60_000 });
  await world.clock.run(10_000);
  const { owners } = shards.status();
  await world.clock.run(370_000);
  expect(shards.status().owners).toEqual(owners);
});
