import { expect, it } from 'vitest';
import { checkHistory, RestartingGroup } from './restarting-group.js';
import { checkAllOrders, startRun } from './takeover-model.js';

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

it('a replica that is listed again deletes the shares that it saw, and later shares are taken over', async () => {
  const group = new RestartingGroup('abc');
  await group.restartAll();
  await deploy(group, ['a']);
  await group.stop('c');
  group.ids = ['a', 'b'];
  for (let n = 0; n < 3; n++) expect(await deploy(group, ['a'])).toBe(2);
  group.ids = ['a', 'b', 'c'];
  await group.restart('c');
  group.counts('c').delete('n');
  await group.heal();
  expect(group.counts('a').get('n').value).toBe(3);
});

it('shares are taken over once a partial list is complete', async () => {
  const group = new RestartingGroup('abc');
  await deploy(group);
  group.ids = ['a', 'b'];
  expect(await deploy(group, ['a'])).toBe(4);
  group.replicas.get('a')!.setMembers({ a: 'a', b: 'b', c: 'c' });
  expect(await deploy(group, [])).toBe(3);
});

it('a replica that was restored from a backup deletes an idle counter before it has caught up', async () => {
  const group = new RestartingGroup('ab');
  await deploy(group);
  const backup = [...group.records.get('b')!];
  for (let n = 0; n < 3; n++) {
    await group.restartAll();
    await group.heal();
  }
  await group.restart('b', backup);
  group.counts('b').delete('n');
  await group.heal();
  expect(group.counts('a').has('n')).toBe(false);
});

it('the first addition to a counter takes over a share that was idle for several runs', async () => {
  const group = new RestartingGroup('ab');
  await deploy(group);
  for (let n = 0; n < 2; n++) await group.restart('a');
  await group.heal();
  group.counts('a').get('n').add(1);
  expect([await deploy(group, []), group.counts('b').get('n').value]).toEqual([2, 3]);
});

it('a replica that was cut off catches up in a group with many past runs', async () => {
  const group = new RestartingGroup('ab');
  const records = Array.from({ length: 100 }, (_, n) => {
    const { counts, close } = startRun('past', n, []);
    counts.get('n').add(1);
    return { group: 'merge', index: 0, data: close() };
  });
  for (const id of group.ids) await group.restart(id, records);
  await group.heal();
  group.isolated.add('b');
  await deploy(group, ['a']);
  await group.heal();
  expect(group.counts('b').get('n').value).toBe(101);
});
