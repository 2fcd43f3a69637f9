import { describe, expect, it, vi } from 'vitest';
import { DurableGroup, HOUR_MS } from './forgetting-setup.js';

const ids = ['a', 'b', 'c'];

/** Replica c has added 100, and has been unlisted for two hours. Its tag keeps its run from being forgotten. */
async function withoutC() {
  const group = new DurableGroup();
  const problems = vi.fn<(error: unknown) => void>();
  const start = async (id: string, members: readonly string[]) =>
    (await group.start(id, members)).on('problem', problems);
  const add = async (id: string, amount: number) => {
    await group.clock.run(HOUR_MS / 3);
    group.replicas.get(id)!.data.counts.get('n').add(amount);
    await group.clock.run(1000);
  };
  const values = () => group.all.map(({ data }) => data.counts.get('n').value);
  for (const id of ids) await start(id, ids);
  group.replicas.get('c')!.data.tags.add('of c');
  await add('c', 100);
  group.setMembers(['a', 'b']);
  await group.clock.run(2 * HOUR_MS);
  return { group, start, add, values, problems };
}

describe('a replica that is listed again after hours', () => {
  it('keeps its count when it adds again', async () => {
    const { group, add, values } = await withoutC();
    await add('a', 10);
    group.setMembers(ids);
    await add('c', 1);
    expect(values()).toEqual([111, 111, 111]);
  });

  it('keeps what it added meanwhile, also after a restart', async () => {
    const { group, start, add, values } = await withoutC();
    await add('a', 10);
    await add('c', 5);
    group.setMembers(ids);
    await group.equal();
    await start('c', ids);
    await add('c', 1);
    expect(values()).toEqual([116, 116, 116]);
  });

  it('is not counted twice after a restart of the first member', async () => {
    const { group, start, add, values } = await withoutC();
    await add('a', 10);
    await start('a', ['a', 'b']);
    await add('a', 10);
    await add('c', 1);
    group.setMembers(ids);
    await group.equal();
    expect(values()).toEqual([121, 121, 121]);
  });

  it('reports that runs were forgotten, if it joins because it has only its own values', async () => {
    const { group, start, problems } = await withoutC();
    const { tags, counts } = group.replicas.get('a')!.data;
    tags.delete('of c');
    counts.delete('n');
    await group.clock.run(HOUR_MS);
    problems.mockClear();
    group.setMembers([...ids, 'new']);
    (await start('new', ['a', 'b', 'new'])).data.tags.add('new');
    await group.clock.run(300_000);
    expect(problems.mock.calls).toMatchObject([[{ code: 'replica-outdated' }]]);
  });
});

it.each([
  { removed: 32, entries: 34, failures: [] },
  { removed: 33, keepsTag: true, entries: 68, failures: [] },
  { removed: 33, entries: 2, failures: [[{ code: 'replica-outdated' }]] },
])('removed members cannot return once many of them have left nothing but counts: %j', async (expected) => {
  const group = new DurableGroup();
  const stay = ['a', 'b'];
  const a = await group.start('a', stay);
  await group.start('b', stay);
  a.data.tags.add('of a');
  for (let i = 0; i < expected.removed; i++) {
    group.setMembers([...stay, `c${i}`]);
    const { data } = await group.start(`c${i}`, [...stay, `c${i}`]);
    data.counts.get('n').add(3);
    if (expected.keepsTag) data.tags.add(i);
    await group.equal();
    await group.close(`c${i}`);
  }
  group.setMembers(stay);
  for (let i = 0; i < 2; i++) {
    await group.clock.run(2 * HOUR_MS);
    a.data.counts.get('n').add(1);
  }
  expect(a.status().entries).toBe(expected.entries);

  const failed = vi.fn();
  group.setMembers([...stay, 'c0']);
  (await group.start('c0', [...stay, 'c0'])).on('failed', failed);
  await group.clock.run(300_000);
  expect([a.data.counts.get('n').value, failed.mock.calls]).toMatchObject([
    3 * expected.removed + 2,
    expected.failures,
  ]);
});
