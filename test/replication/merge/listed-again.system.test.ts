import { describe, expect, it, vi } from 'vitest';
import { DurableGroup, HOUR_MS } from './durable-group.ts';

const ids = ['a', 'b', 'c'];

/** Sets up a group in which c added 100 and was then off the member list for two hours. */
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
  return { group, start, add, values };
}

describe('a replica re-added to the member list after hours', () => {
  it('keeps its earlier count when it increments again', async () => {
    const { group, add, values } = await withoutC();
    await add('a', 10);
    group.setMembers(ids);
    await add('c', 1);
    expect(values()).toEqual([111, 111, 111]);
  });

  it('keeps increments made while it was removed, even after a restart', async () => {
    const { group, start, add, values } = await withoutC();
    await add('a', 10);
    await add('c', 5);
    group.setMembers(ids);
    await group.converge();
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
    await group.converge();
    expect(values()).toEqual([121, 121, 121]);
  });
});

it('two sites that remove each other, restart and reunite count every increment once', async () => {
  const group = new DurableGroup();
  const sell = () => group.all.forEach(({ data }) => data.counts.get('n').add(1));
  for (const id of 'abxy') await group.start(id, [...'abxy']);
  sell();
  await group.clock.run(1000);
  for (const site of ['ab', 'xy']) group.setMembers([...site]);
  for (const site of ['ab', 'xy']) await group.start(site[1]!, [...site]);
  for (let i = 0; i < 9; i++) await group.clock.run(HOUR_MS / 3).then(sell);
  group.setMembers([...'abxy']);
  await group.clock.run(300_000);
  expect(group.all[0]!.data.counts.get('n').value).toBe(40);
});
