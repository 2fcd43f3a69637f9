import { expect, it } from 'vitest';
import { newCluster } from './node-cluster.ts';

const once = { once: { client: 'ann', sequence: 1 } };

it.each([
  ['in a later round', false],
  ['in the same round', true],
])('`delete` forgets the `once` records while a node is down, if the key is set again %s', async (_, isBatched) => {
  const cluster = newCluster();
  const [a, b] = await cluster.startAll();
  await cluster.settled(b.change('k', 'add', 1, once));
  await cluster.settled(b.change('live', 'add', 1, once));
  await cluster.stop('c');
  const deletion = a.delete('k');
  if (!isBatched) await cluster.settled(deletion);
  await cluster.settled(a.change('k', 'add', 10));
  expect(await cluster.settled(b.change('k', 'add', 1, once))).toBe(11);
  expect(await cluster.settled(a.change('k', 'add', 1, once))).toBe(11);
  expect(await cluster.settled(a.change('live', 'add', 1, once))).toBe(1);
});

it('a change that returns `null` keeps the `once` records, until `delete` is called', async () => {
  const cluster = newCluster();
  const [a, b] = await cluster.startAll();
  await cluster.stop('c');
  await cluster.settled(b.change('k', 'add', 1, once));
  await cluster.settled(a.change('k', 'set', null));
  await cluster.settled(b.change('k', 'add', 1, once));
  expect(await cluster.settled(a.read('k'))).toBeNull();
  await cluster.settled(a.delete('k'));
  await cluster.settled(b.change('k', 'add', 1, once));
  expect(await cluster.settled(a.read('k'))).toBe(1);
});

it('`too-many-registers` names the member whose absence keeps deleted registers', async () => {
  const cluster = newCluster({ maxRegisters: 3 });
  const [a] = await cluster.startAll();
  await cluster.stop('c');
  for (const key of 'xyz') await cluster.settled(a.change(key, 'add', 1).then(() => a.delete(key)));
  expect(await cluster.failure(a.change('k', 'add', 1))).toMatchObject({
    code: 'too-many-registers',
    message: expect.stringMatching(/start or reconnect c$/) as string,
  });
});
