import { expect, it } from 'vitest';
import { openTestCluster } from '../../../../src/entries/state/testing.ts';
import { booking } from './programs.ts';

it('`leader` and `catchUp` ignore members that are cut off from the majority', async () => {
  await using cluster = await openTestCluster(booking, { members: ['w', 'x', 'y', 'z'] });
  const old = await cluster.leader();
  cluster.partition([old]);
  const next = await cluster.leader();
  expect(next).not.toBe(old);
  await cluster.member(next).state.add();
  await cluster.catchUp();
  expect(cluster.ids.filter((id) => cluster.member(id).local.total() === 0)).toEqual([old]);
  await cluster.crash(next); // leaves two of four connected
  await expect(cluster.catchUp()).resolves.toBeUndefined();
});

it('`withFaults` runs one workload at a time, and repairs the cluster if the workload throws', async () => {
  await using cluster = await openTestCluster(booking, { members: 1 });
  const failing = cluster.withFaults(() => cluster.crash('a').then(() => Promise.reject(new Error('mine'))));
  await expect(cluster.withFaults(() => {})).rejects.toThrow('await the earlier withFaults');
  await expect(failing).rejects.toThrow('mine');
  const timeOfCall = async (): Promise<number> => {
    const start = cluster.clock.now();
    await cluster.member('a').state.add();
    return cluster.clock.now() - start;
  };
  expect(await timeOfCall()).toBe(0);
  expect(await cluster.withFaults(timeOfCall, { disturbances: {} })).toBe(0);
});

it('`isRunning` is false while a member is stopping or starting', async () => {
  await using cluster = await openTestCluster(booking, { members: 1 });
  for (const change of ['stop', 'restart'] as const) {
    const changed = cluster[change]('a');
    expect(cluster.member('a').isRunning).toBe(false);
    await changed;
  }
  expect(cluster.member('a').isRunning).toBe(true);
});

it('a test cluster rejects invalid arguments with a message that explains the fix', async () => {
  await expect(openTestCluster(booking, { members: 0 })).rejects.toThrow(/members is 0/);
  await expect(openTestCluster(booking, { members: ['a', 'a'] })).rejects.toThrow(/"a".*only once/);
  await using cluster = await openTestCluster(booking);
  expect(() => cluster.member('d')).toThrow('id is "d"; it must be the id of a member: a, b, c');
  await expect(cluster.crash('d')).rejects.toMatchObject({ code: 'invalid-option' });
  await expect(cluster.restart('a')).rejects.toThrow(/"a".*crash or stop it first/);
  await cluster.crash('a');
  await expect(cluster.stop('a')).rejects.toThrow(/member a is not running/);
  expect(() => cluster.isolate('d')).toThrow(/a, b, c, client-1/);
  expect(() => cluster.partition('a' as never)).toThrow(/a list of ids/);
  expect(() => cluster.partition(['a'], ['a'])).toThrow(/only one group/);
  expect(() => cluster.partition([])).toThrow(/lists of ids/);
  expect(() => cluster.disturb({ loss: 5 })).toThrow(/loss is 5/);
  expect(() => cluster.setClockOffset('b', NaN)).toThrow(/ms is NaN/);
});
