import { expect, it } from 'vitest';
import { checkHistory, RestartingGroup } from './restarting-group.js';
import { checkAllOrders } from './takeover-model.js';

async function deploy(group: RestartingGroup, ids = group.ids): Promise<number> {
  for (const id of ids) {
    await group.restart(id);
    group.counts(id).get('n').add(1);
  }
  await group.clock.run(3000);
  return group.replicas.get('a')!.status().entries;
}

it('a counter keeps one entry for each replica through restarts on journals', async () => {
  const group = new RestartingGroup('abc');
  for (let n = 0; n < 4; n++) expect(await deploy(group)).toBe(3);
  expect(group.counts('b').get('n').value).toBe(12);
});

it.each([{ c: 'c' }, {}])('shares stay separate while a writer is cut off, with further members %j', async (more) => {
  const group = new RestartingGroup('abc');
  await deploy(group);
  group.isolated.add('c');
  await group.restart('a');
  group.replicas.get('a')!.setMembers({ a: 'a', b: 'b', ...more });
  group.counts('a').get('n').add(1);
  expect(await deploy(group, [])).toBe(4);
});

it('a deleted counter leaves no entries after its shares were taken over', async () => {
  const group = new RestartingGroup('abc');
  for (let n = 0; n < 3; n++) await deploy(group);
  group.counts('b').delete('n');
  expect(await deploy(group, [])).toBe(0);
});

it('a counter is exact in every order of three steps on a journal that was restored twice', () => {
  expect(checkAllOrders(3)).toBe(216);
});

it('a counter is exact through restarts, crashes, restores, deletions and partitions', async () => {
  await expect(checkHistory(1)).resolves.toBeUndefined();
});
