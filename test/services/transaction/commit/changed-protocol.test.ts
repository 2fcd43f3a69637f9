import { expect, it } from 'vitest';
import { paxosCommit, threePhaseCommit, twoPhaseCommit } from '../../../../src/entries/transaction/commit.ts';
import { Cluster } from './cluster.ts';

const PROTOCOLS = [twoPhaseCommit(), threePhaseCommit(), paxosCommit({ acceptors: ['c'] })];
const CHANGES = PROTOCOLS.flatMap((from) => PROTOCOLS.filter((to) => to !== from).map((to) => ({ from, to })));

it.each(CHANGES)(
  'a node can switch from $from.name to $to.name only when no transaction is prepared',
  async ({ from, to }) => {
    const cluster = new Cluster();
    const [a, , c] = await Promise.all([...'abc'].map((id) => cluster.open(id, { protocol: from })));
    const committing = c!.commit('t', ['a', 'b']);
    await cluster.clock.run(2.5); // the votes have arrived
    await cluster.crash(a!);
    await expect(cluster.open('a', { protocol: to })).rejects.toThrow(`t was prepared by ${from.name}`);

    await cluster.crash(a!);
    const resumed = await cluster.open('a', { protocol: from });
    expect(await cluster.within(9000, committing)).toBe('committed');
    await cluster.crash(resumed);
    await cluster.open('a', { protocol: to });
    expect(cluster.ledgers['a']!.calls).toEqual(['prepare t', 'commit t']);
  },
);

it('after a protocol change, a node aborts prepared work that no protocol has recorded', async () => {
  const cluster = new Cluster();
  const [a] = await Promise.all([...'ab'].map((id) => cluster.open(id)));
  await cluster.within(100, a!.commit('old', ['a', 'b']));
  await cluster.crash(a!);
  await cluster.crash(await cluster.open('a', { protocol: threePhaseCommit() }));
  cluster.ledgers['a']!.prepare('t');
  await cluster.open('a', { protocol: threePhaseCommit() });
  await cluster.clock.run(10);
  expect(cluster.ledgers['a']!.calls.at(-1)).toBe('abort t');
});

it('a node resumes its prepared transaction even if an earlier protocol used the same name', async () => {
  const cluster = new Cluster();
  const openAll = (protocol: (typeof PROTOCOLS)[number]) =>
    Promise.all([...'abc'].map((id) => cluster.open(id, { protocol })));
  const old = await openAll(threePhaseCommit());
  await cluster.within(100, old[2]!.commit('t', ['a', 'b']));
  for (const node of old) await cluster.crash(node);
  for (const id of 'ab') delete cluster.ledgers[id];
  const [a, , c] = await openAll(twoPhaseCommit());
  c!.commit('t', ['a', 'b']).catch(() => {});
  await cluster.clock.run(2.5);
  await cluster.crash(a!);
  await cluster.open('a');
  await cluster.clock.run(9000);
  expect(cluster.ledgers['a']!.calls).toEqual(['prepare t', 'commit t']);
});

it('a node with its own group does not take the records of the default groups for its own', async () => {
  const cluster = new Cluster();
  const [a, , c] = await Promise.all([...'abc'].map((id) => cluster.open(id)));
  c!.commit('t', ['a', 'b']).catch(() => {});
  await cluster.clock.run(2.5);
  await cluster.crash(a!);
  await expect(cluster.open('a', { group: 'billing' })).rejects.toMatchObject({ code: 'journal-lost' });
});
