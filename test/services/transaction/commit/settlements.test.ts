import { beforeEach, describe, expect, it, vi } from 'vitest';
import {
  paxosCommit,
  threePhaseCommit,
  twoPhaseCommit,
  type AnyCommitProtocol,
  type CommitNode,
  type Settlement,
} from '../../../../src/entries/transaction/commit.ts';
import { Settlements } from '../../../../src/services/transaction/commit/settlements.ts';
import { Cluster } from './cluster.ts';

const reason = 'ann: the shop will not come back';
let cluster: Cluster;
beforeEach(() => {
  cluster = new Cluster();
});

/** Leaves two participants in doubt: they have voted yes, and the coordinator has crashed before sending a decision. */
async function leaveInDoubt(protocol: AnyCommitProtocol = twoPhaseCommit()): Promise<[a: CommitNode, b: CommitNode]> {
  const [a, b, c] = await Promise.all(['a', 'b', 'c'].map((id) => cluster.open(id, { protocol })));
  c!.commit('t', ['a', 'b']).catch(() => {});
  await cluster.clock.run(1.5); // both have prepared, and their votes are in flight
  for (const id of ['a', 'b']) cluster.network.disconnect('c', id);
  await cluster.crash(c!);
  await cluster.clock.run(1000);
  return [a!, b!];
}

describe('a transaction in doubt', () => {
  it.each<[string, AnyCommitProtocol, string[]]>([
    ['two-phase commit', twoPhaseCommit(), ['c']],
    ['three-phase commit', threePhaseCommit(), ['b']],
    ['Paxos Commit', paxosCommit({ acceptors: ['c', 'd', 'e'] }), ['c', 'd', 'e']],
  ])('`status` lists the nodes that an in-doubt transaction waits for: %s', async (_, protocol, waitsFor) => {
    const [a] = await leaveInDoubt(protocol);
    expect(a.status()).toMatchObject({
      inDoubt: ['t'],
      waiting: [{ transaction: 't', role: 'participant', waitsFor }],
    });
  });

  it('`settle` ends the transaction manually, and the settlement survives a restart', async () => {
    const [a] = await leaveInDoubt();
    await a.settle('t', 'aborted', reason);
    expect(cluster.ledgers.a!.calls).toEqual(['prepare t', 'abort t']);
    const record = { transaction: 't', settled: 'aborted', reason, at: expect.any(Number) as number, decided: null };
    expect(a.settlements()).toEqual([record]);
    await cluster.crash(a);
    expect((await cluster.open('a')).settlements()).toEqual([record]);
  });

  it('emits `heuristic` when the decision contradicts a manual settlement', async () => {
    const [a, b] = await leaveInDoubt();
    await a.settle('t', 'committed', reason);
    const heuristic = vi.fn();
    a.on('heuristic', heuristic);
    for (const id of ['a', 'b']) cluster.network.connect('c', id);
    await cluster.open('c'); // the coordinator has no record of the transaction, so it presumes abort
    await cluster.clock.run(10_000);
    expect(heuristic).toHaveBeenCalledWith({
      transaction: 't',
      participant: 'a',
      decision: 'aborted',
      outcome: 'committed',
    });
    expect(cluster.ledgers.a!.calls).not.toContain('abort t');
    expect(a.settlements()).toMatchObject([{ settled: 'committed', decided: 'aborted' }]);
    expect([a.status().inDoubt, b.status().inDoubt]).toEqual([[], []]);
  });

  it('emits no `heuristic` event when the decision matches a manual settlement', async () => {
    const [a] = await leaveInDoubt();
    await a.settle('t', 'aborted', reason);
    const heuristic = vi.fn();
    a.on('heuristic', heuristic);
    for (const id of ['a', 'b']) cluster.network.connect('c', id);
    await cluster.open('c');
    await cluster.clock.run(10_000);
    expect(heuristic).not.toHaveBeenCalled();
    expect(a.settlements()).toMatchObject([{ settled: 'aborted', decided: 'aborted' }]);
  });

  it('`settle` can be retried after the participant throws, but only with the same outcome', async () => {
    const [a] = await leaveInDoubt();
    const abort = vi.spyOn(cluster.ledgers.a!, 'abort').mockImplementationOnce(() => {
      throw new Error('the disk is full');
    });
    await expect(a.settle('t', 'aborted', reason)).rejects.toThrow('the disk is full');
    await expect(a.settle('t', 'committed', reason)).rejects.toMatchObject({ code: 'settled' });
    await a.settle('t', 'aborted', reason);
    expect(abort).toHaveBeenCalledTimes(2);
    expect(a.settlements()).toHaveLength(1);
  });

  it('`settle` requires an in-doubt transaction, a valid outcome and a reason', async () => {
    const [a] = await leaveInDoubt();
    await expect(a.settle('other', 'aborted', reason)).rejects.toThrow(/other is not in doubt .*in doubt are: t/);
    await expect(a.settle('t', 'aborted', ' ')).rejects.toMatchObject({ code: 'invalid-option' });
    await expect(a.settle('t', 'abort' as 'aborted', reason)).rejects.toMatchObject({ code: 'invalid-option' });
    expect(a.settlements()).toEqual([]);
  });
});

describe('Settlements', () => {
  const fill = (decided: Settlement['decided']): Settlements => {
    const settlements = new Settlements();
    for (let i = 0; i < 1000; i++)
      settlements.set({ transaction: `t${i}`, settled: 'aborted', reason, at: 0, decided });
    return settlements;
  };

  it('evicts the oldest decided settlement when there are more than 1000', () => {
    const settlements = fill('aborted');
    settlements.check('next', 'aborted');
    settlements.set({ transaction: 'next', settled: 'aborted', reason, at: 0, decided: null });
    expect(settlements.all).toHaveLength(1000);
    expect(settlements.get('t0')).toBeUndefined();
  });

  it('rejects a new settlement while 1000 are waiting for their decisions', () => {
    expect(() => fill(null).check('next', 'aborted')).toThrow(/limit of 1000/);
  });
});

it('an undecided settlement is kept while newer, decided settlements are evicted', () => {
  const settlements = new Settlements();
  for (let at = 0; at <= 1000; at++)
    settlements.set({ transaction: `t${at}`, settled: 'aborted', reason, at, decided: at < 2 ? null : 'aborted' });
  expect(settlements.all.slice(0, 3).map(({ at }) => at)).toEqual([0, 1, 3]);
});
