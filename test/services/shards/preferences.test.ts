import { describe, expect, it } from 'vitest';
import { pause } from '../../../src/base/waiting/index.js';
import { QuorateError } from '../../../src/entries/core.js';
import type { OwnedShard } from '../../../src/entries/shards.js';
import { storeGroups, type GroupMember } from '../../../src/entries/stream.js';
import { VirtualClock } from '../../../src/entries/testing.js';
import { ShardFailures } from '../../../src/services/shards/failures.js';
import { planPreferred, type Preferences } from '../../../src/services/shards/plan.js';
import { infoOf } from '../stream/samples.js';
import { World } from './world.js';

const fail = () => Promise.reject(new Error('no disk'));

describe('failures', () => {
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
  ])('with the gaps %j decline a shard for %d ms', (gaps, ms) => expect(open()(gaps)).toBe(ms));

  it('double the pause up to a limit, until a minute passes without one', () => {
    const failAfter = open();
    const pauses = [0, 1, 2, 4, 8, 9].map((minutes, at) => failAfter([minutes * 60_000, 1, 5000], at % 2) / 60_000);
    expect(pauses).toEqual([1, 2, 4, 8, 8, 1]);
  });
});

it.each<[string, string, (Partial<Preferences> | undefined)[], string]>([
  ['shares declined shards among the others', 'aabbcc', [{ declines: { 0: 1, 1: 1 } }, {}, {}], 'bcbbcc'],
  ['leaves a declined shard where it runs', 'cabbcc', [{ declines: { 0: 1 } }, {}, {}], 'cabbcc'],
  ['returns a shard that all decline to the first', 'aaab', [{ declines: { 2: 9 } }, { declines: { 2: 1 } }], 'aabb'],
  ['ignores preferences beside release 0.2.0', 'aabb', [{ declines: { 0: 1 } }, undefined], 'aabb'],
  ['spreads if all ask for it', 'b', [{ spreads: true }, { spreads: true }], 'a'],
  ['does not spread if only some ask for it', 'b', [{ spreads: true }, {}], 'b'],
  ['gives the shards of a leaving member to a waiting one', 'aazz', [{}, { waits: true }], 'aabb'],
])('the plan %s', (_, owners, all, planned) => {
  const members = all.map((some, at) => ({
    term: 'abc'[at]!,
    prefers: some && { declines: {}, waits: false, spreads: false, ...some },
  }));
  expect(planPreferred([...owners], members).join('')).toBe(planned);
});

describe('shards', () => {
  it('leave a process in which they fail, and return when it has recovered', async () => {
    const world = new World();
    const a = await world.join('a', { run: () => world.clock.now() < 10_000 && fail() });
    const b = await world.join('b');
    await world.run(10_000, 250);
    expect(b.status().owned).toHaveLength(4);
    await world.run(60_000, 500);
    expect(a.status().owned).toHaveLength(2);
  });

  it('stay where they are beside one that fails everywhere', async () => {
    const world = new World();
    const started = new Set<number>();
    const run = ({ shard }: OwnedShard) => (started.add(shard), shard === 1 && fail());
    for (const id of 'abc') await world.join(id, { run, count: 6 });
    await world.run(2000, 250);
    started.clear();
    await world.run(100_000, 500);
    expect([...started]).toEqual([1]);
  });

  it('move once each in a rolling deploy with joinDelayMs, and are shared after the delay', async () => {
    const world = new World();
    let moves = 0;
    const old = await Promise.all([...'abcd'].map((id) => world.join(id, { count: 40 })));
    await world.run(200);
    const options = { count: 40, joinDelayMs: 1000, run: () => moves++ };
    for (const shards of old) {
      const next = await world.join('next', options);
      await world.run(900, 100);
      await shards.close();
      await world.has(next, 10);
    }
    expect(moves).toBe(40);
    await world.has(await world.join('fifth', options), 8);
  });
});

describe('partitions of groups', () => {
  function memberOf({ clock }: World, id: string): GroupMember {
    return { id, ttlMs: 3000, drainMs: 0, report() {}, run: ({ releasing }) => pause(clock, Infinity, releasing) };
  }

  it.each([
    ['unavailable', 'b'],
    ['trimmed', 'a'],
    ['foreign-position', 'a'],
  ] as const)('that keep failing with %s in a end up in %s', async (code, owner) => {
    const world = new World();
    const groups = storeGroups(world.open());
    const run = () => Promise.reject(new QuorateError(code, 'failed'));
    await groups.join(infoOf(1), 'g', { ...memberOf(world, 'a'), run });
    await world.run(100);
    await groups.join(infoOf(1), 'g', memberOf(world, 'b'));
    await world.run(20_000, 500);
    expect((await groups.get(infoOf(1), 'g')).partitions).toMatchObject([{ owner }]);
  });

  it('spread over the processes if each group has one', async () => {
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
