import { expect, it } from 'vitest';
import { RestartingGroup } from './restarting-group.ts';

async function watchCounter() {
  const group = new RestartingGroup('a');
  await group.restartAll();
  const [replica, counter] = [group.replicas.get('a')!, group.counts('a').get('n')];
  counter.add(5);
  await group.heal();
  const seen: number[] = [];
  replica.onChange(() => seen.push(counter.value));
  return { group, replica, counter, seen };
}

it('an `onChange` listener reads the result of a local write that replaces an entry', async () => {
  const { group, counter, seen } = await watchCounter();
  counter.add(1);
  await group.heal();
  expect(seen).toEqual([6]);
});

it('an `onChange` listener reads the last of several local writes', async () => {
  const { group, counter, seen } = await watchCounter();
  for (let n = 0; n < 3; n++) counter.add(1);
  await group.heal();
  expect(seen.at(-1)).toBe(8);
});

it('the writes of an `onChange` listener are stored, and do not call it endlessly', async () => {
  const { group, replica, counter, seen } = await watchCounter();
  replica.onChange(() => {
    if (seen.length < 10) for (const key of 'xy') group.counts('a').get(key).add(1);
  });
  for (let n = 0; n < 2; n++) counter.add(1);
  await group.heal();
  const calls = seen.length;
  await group.restart('a', [...group.records.get('a')!]);
  expect(['n', 'x'].map((key) => group.counts('a').get(key).value)).toEqual([7, calls]);
  expect(calls).toBeLessThan(10);
});
