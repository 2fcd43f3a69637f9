import { describe, expect, it } from 'vitest';
import { sleep } from '../../../src/core/waiting/index.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import type { OwnedShard } from '../../../src/entries/shards.ts';
import { storeGroups, type GroupMember } from '../../../src/entries/stream.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { ShardFailures } from '../../../src/services/shards/failures.ts';
import { planPreferred, type Preferences } from '../../../src/services/shards/plan.ts';
import { infoOf } from '../stream/samples.ts';
import { World } from './world.ts';

const fail = () => Promise.reject(new Error('no disk'));

describe('ShardFailures', () => {
  function open() {
    const clock = new VirtualClock();
    const failures = new ShardFailures(clock);
    return (gaps: number[], shard = 1): number => {
      for (const gap of gaps) {
        clock.advance(gap);
        failures.add(shard);
      }
      return failures.leftMs;
    };
  }

  it.each([
    [[0, 1, 4999], 60_000],
    [[0, 1, 4998], Infinity],
    [[0, 5000], Infinity],
    [[0, 1, 59_999], 60_000],
    [[0, 1, 60_000], Infinity],
  ])('after failures at intervals of %j, the member declines the shard for %d ms', (gaps, ms) =>
    expect(open()(gaps)).toBe(ms),
  );

  it('doubles the backoff up to a limit, and resets it after a minute without failures', () => {
    const failAfter = open();
    const pauses = [0, 1, 2, 4, 8, 9].map((minutes, at) => failAfter([minutes * 60_000, 1, 5000], at % 2) / 60_000);
    expect(pauses).toEqual([1, 2, 4, 8, 8, 1]);
  });
});

it.each<[string, string, (Partial<Preferences> | undefined)[], string]>([
  ['shares declined shards among the others', 'aabbcc', [{ declines: { 0: 1, 1: 1 } }, {}, {}], 'bcbbcc'],
  ['leaves a declined shard where it runs', 'cabbcc', [{ declines: { 0: 1 } }, {}, {}], 'cabbcc'],
  [
    'assigns a shard that all members decline to the member that declined first',
    'aaab',
    [{ declines: { 2: 9 } }, { declines: { 2: 1 } }],
    'aabb',
  ],
  ['spreads shards if all members ask for spreading', 'b', [{ spreads: true }, { spreads: true }], 'a'],
  ['does not spread shards if only some members ask for spreading', 'b', [{ spreads: true }, {}], 'b'],
  ['assigns the shards of a leaving member to a waiting member', 'aazz', [{}, { waits: true }], 'aabb'],
])('the plan %s', (_, owners, all, planned) => {
  const members = all.map((some, at) => ({
    term: 'abc'[at]!,
    prefers: some && { declines: {}, waits: false, spreads: false, ...some },
  }));
  expect(planPreferred([...owners], members).join('')).toBe(planned);
});

describe('shards', () => {
  it('shards move off a process on which they fail, and return once it recovers', async () => {
    const world = new World();
    const a = await world.join('a', { run: () => world.clock.now() < 10_000 && fail() });
    const b = await world.join('b');
    await world.run(10_000, 250);
    expect(b.status().owned).toHaveLength(4);
    await world.run(60_000, 500);
    expect(a.status().owned).toHaveLength(2);
  });

  it('healthy shards do not move when another shard fails on every process', async () => {
    const world = new World();
    const started = new Set<number>();
    const run = ({ shard }: OwnedShard) => (started.add(shard), shard === 1 && fail());
    for (const id of 'abc') await world.join(id, { run, count: 6 });
    await world.run(2000, 250);
    started.clear();
    await world.run(100_000, 500);
    expect([...started]).toEqual([1]);
  });

  it('with joinDelayMs, a rolling deploy moves each shard once, and rebalances after the delay', async () => {
    const world = new World();
    let moves = 0;
    const old = await Promise.all([...'abcd'].map((id) => world.join(id, { count: 40 })));
    await world.run(200);
    const options = { count: 40, joinDelayMs: 1000, run: () => moves++ };
    for (const shards of old) {
      const next = await world.join('next', options);
      await world.run(900, 100);
      await shards.close();
      await world.untilOwns(next, 10);
    }
    expect(moves).toBe(40);
    await world.untilOwns(await world.join('fifth', options), 8);
  });
});

describe('consumer group partitions', () => {
  function memberOf({ clock }: World, id: string): GroupMember {
    return { id, ttlMs: 3000, drainMs: 0, report() {}, run: ({ releasing }) => sleep(clock, Infinity, releasing) };
  }

  it.each([
    ['unavailable', 'b'],
    ['trimmed', 'a'],
    ['foreign-position', 'a'],
  ] as const)('a partition that keeps failing with %s on member a ends up on member %s', async (code, owner) => {
    const world = new World();
    const groups = storeGroups(world.open());
    const run = () => Promise.reject(new QuorateError(code, 'failed'));
    await groups.join(infoOf(1), 'g', { ...memberOf(world, 'a'), run });
    await world.run(100);
    await groups.join(infoOf(1), 'g', memberOf(world, 'b'));
    await world.run(20_000, 500);
    expect((await groups.get(infoOf(1), 'g')).partitions).toMatchObject([{ owner }]);
  });

  it('single-partition groups are spread across the processes', async () => {
    const world = new World();
    const names = [...'abcdefghijklmnopqrstuvwxyz'];
    for (const id of 'ab') {
      const groups = storeGroups(world.open());
      for (const name of names) await groups.join(infoOf(1), name, memberOf(world, id));
      await world.run(100);
    }
    const all = await Promise.all(names.map((name) => storeGroups(world.open()).get(infoOf(1), name)));
    expect([...new Set(all.map(({ partitions }) => partitions[0]!.owner))]).toEqual(['a', 'b']);
  });
});
