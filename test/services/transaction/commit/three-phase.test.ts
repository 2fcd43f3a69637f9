import { describe, expect, it } from 'vitest';
import { exploreMachines } from '../../../../src/entries/testing.js';
import {
  threePhaseCommit,
  threePhaseCommitThatMaySplit,
  type AnyCommitProtocol,
} from '../../../../src/entries/transaction/commit.js';
import { budget } from '../../../budget.js';
import { commitMachines, type CommitModelOptions } from '../../../models/commit-machines.js';
import { Cluster } from './cluster.js';

const timing = { prepareTimeoutMs: 1000, retryMs: 100 };

/** All vote yes, only `a` hears that it may pre-commit, the coordinator crashes, and `a` is cut off. */
async function split(protocol: AnyCommitProtocol): Promise<Cluster> {
  const cluster = new Cluster();
  const [, , , c] = await Promise.all(['a', 'b', 'd', 'c'].map((id) => cluster.open(id, { protocol })));
  c!.commit('t', ['a', 'b', 'd']).catch(() => {});
  await cluster.clock.run(2.5);
  for (const id of ['b', 'd']) {
    cluster.network.disconnect(id, 'c');
    cluster.network.disconnect(id, 'a');
  }
  await cluster.clock.run(1);
  await cluster.crash(c!);
  await cluster.clock.run(10_000);
  return cluster;
}

function endsOf({ ledgers }: Cluster): (string | undefined)[] {
  return ['a', 'b', 'd'].map((id) => ledgers[id]!.calls.at(-1));
}

describe('three-phase commit', () => {
  it('commits when all vote yes', async () => {
    const cluster = new Cluster();
    const [a] = await Promise.all(
      ['a', 'b', 'c'].map((id) => cluster.open(id, { protocol: threePhaseCommit(timing) })),
    );
    expect(await cluster.within(100, a!.commit('t', ['a', 'b', 'c']))).toBe('committed');
    await cluster.clock.run(5000);
    for (const id of ['a', 'b', 'c']) expect([...cluster.ledgers[id]!.committed]).toEqual(['t']);
    expect(a!.status()).toMatchObject({ coordinating: 0, inDoubt: [] });
  });

  it('splits without quorums when the network is cut', async () => {
    expect(endsOf(await split(threePhaseCommitThatMaySplit(timing)))).toEqual(['commit t', 'abort t', 'abort t']);
  });

  it('with quorums the smaller side waits, and follows when it is connected again', async () => {
    const cluster = await split(threePhaseCommit(timing));
    expect(endsOf(cluster)).toEqual(['prepare t', 'abort t', 'abort t']);
    for (const id of ['b', 'd']) cluster.network.connect(id, 'a');
    await cluster.clock.run(5000);
    expect(endsOf(cluster)).toEqual(['abort t', 'abort t', 'abort t']);
  });

  it('refuses quorums that do not overlap', () => {
    expect(() => threePhaseCommit({ quorums: () => ({ commit: 1, abort: 1 }) })).toThrow(/quorums.*commit \+ abort/);
  });
});

it.each<[string, CommitModelOptions]>([
  ['two participants and a crash', { crashes: 1 }],
  ['work that is lost', { losses: 1 }],
  ['two participants beside the coordinator', { nodes: ['n1', 'n2', 'n3'], participants: ['n2', 'n3'] }],
])('three-phase commit ends alike everywhere, in every order of events: %s', (_, options) => {
  const protocol = threePhaseCommit({ prepareTimeoutMs: 1, retryMs: 1 });
  const model = commitMachines(protocol, options);
  expect(exploreMachines(model, budget({ maxStates: 600 }, { maxStates: 100_000 })).violation).toBeNull();
});
