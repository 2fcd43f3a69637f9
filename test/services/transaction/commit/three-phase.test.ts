import { describe, expect, it } from 'vitest';
import { exploreMachines } from '../../../../src/entries/testing.ts';
import {
  threePhaseCommit,
  threePhaseCommitThatMaySplit,
  type AnyCommitProtocol,
} from '../../../../src/entries/transaction/commit.ts';
import { wasCommitted } from '../../../../src/services/transaction/commit/three-phase/state.ts';
import { budget } from '../../../support/budget.ts';
import { commitMachines, type CommitModelOptions } from '../../../stress/models/commit-machines.ts';
import { Cluster } from './cluster.ts';

const timing = { prepareTimeoutMs: 1000, retryMs: 100 };

/** All vote yes, only `a` receives the pre-commit, the coordinator crashes, and `a` is partitioned from the others. */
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

  describe('when the caller retries', () => {
    const participants = ['a', 'b', 'd'];
    const protocol = threePhaseCommit(timing);

    /** Commits, and restarts the coordinator after some time. */
    async function restartAfter(ms: number) {
      const cluster = new Cluster();
      const [c, ...nodes] = await Promise.all(['c', ...participants].map((id) => cluster.open(id, { protocol })));
      c!.commit('t', participants).catch(() => {});
      await cluster.clock.run(ms);
      await cluster.crash(c!);
      return { cluster, nodes, coordinator: await cluster.open('c', { protocol }) };
    }

    it('returns `committed` after all participants have finished and restarted', async () => {
      const { cluster, nodes, coordinator } = await restartAfter(5000);
      for (const node of nodes) await cluster.crash(node);
      for (const id of participants) await cluster.open(id, { protocol });
      expect(await cluster.within(500, coordinator.commit('t', participants))).toBe('committed');
    });

    it('does not return `aborted` while the participants may still commit', async () => {
      const { cluster, coordinator } = await restartAfter(3.5);
      await cluster.clock.run(500);
      expect(await cluster.within(2000, coordinator.commit('t', participants))).toBe('committed');
    });

    it('times out instead of returning `aborted` when no participant responds', async () => {
      const { cluster, nodes, coordinator } = await restartAfter(5000);
      for (const node of nodes) await cluster.crash(node);
      await expect(cluster.within(60_000, coordinator.commit('t', participants))).rejects.toMatchObject({
        code: 'timeout',
      });
    });

    it('does not turn a remembered commit into an abort when a late poll arrives', () => {
      const state = protocol.initialState('a');
      const first = { transaction: 't', attempt: 1 };
      protocol.replay(state, { type: 'phase', ...first, phase: 'committed', participants });
      protocol.replay(state, { type: 'forgotten', transaction: 't' });
      const machine = protocol.create('a', state);
      machine.step(
        { type: 'message', from: 'b', message: { type: 'poll', ...first, participants, standing: 'prepared' } },
        0,
      );
      expect(machine.take()).toMatchObject({ writes: [], messages: [{ message: { standing: 'committed' } }] });
    });

    it('does not apply the abort of an earlier attempt to a later attempt', () => {
      const machine = protocol.create('c', protocol.initialState('c'));
      machine.step({ type: 'command', command: { type: 'commit', transaction: 't', attempt: 3, participants } }, 0);
      const message = { type: 'standing', transaction: 't', attempt: 1, standing: 'aborted' } as const;
      machine.step({ type: 'message', from: 'b', message }, 0);
      expect(machine.take().outputs).toEqual([]);
    });

    it('keeps the most recent commits in a checkpoint, up to the history limit', () => {
      const [state, restored] = [protocol.initialState('a'), protocol.initialState('a')];
      for (let n = 0; n <= 20_000; n++) {
        protocol.replay(state, { type: 'phase', transaction: `t${n}`, attempt: 1, phase: 'committed', participants });
        protocol.replay(state, { type: 'forgotten', transaction: `t${n}` });
      }
      for (const record of protocol.recordsOf(state)) protocol.replay(restored, protocol.parseRecord(record)!);
      expect(['t9999', 't10000', 't20000'].map((name) => wasCommitted(restored, name))).toEqual([false, true, true]);
    });
  });

  it('without quorums, a network partition leads to conflicting outcomes', async () => {
    expect(endsOf(await split(threePhaseCommitThatMaySplit(timing)))).toEqual(['commit t', 'abort t', 'abort t']);
  });

  it('with quorums, the minority waits and adopts the decision once it reconnects', async () => {
    const cluster = await split(threePhaseCommit(timing));
    expect(endsOf(cluster)).toEqual(['prepare t', 'abort t', 'abort t']);
    for (const id of ['b', 'd']) cluster.network.connect(id, 'a');
    await cluster.clock.run(5000);
    expect(endsOf(cluster)).toEqual(['abort t', 'abort t', 'abort t']);
  });

  it('refuses quorums that do not overlap', () => {
    expect(() => threePhaseCommit({ quorums: () => ({ commit: 1, abort: 1 }) })).toThrow(
      /quorums.*whose sum is more than 2/,
    );
  });
});

it.each<[string, CommitModelOptions]>([
  ['two participants and a crash', { crashes: 1 }],
  ['a caller that retries after a crash', { attempts: 2, crashes: 1 }],
  ['lost work', { losses: 1 }],
  ['two participants and a separate coordinator', { nodes: ['n1', 'n2', 'n3'], participants: ['n2', 'n3'] }],
])('three-phase commit reaches one decision on all nodes, in every order of events: %s', (_, options) => {
  const protocol = threePhaseCommit({ prepareTimeoutMs: 1, retryMs: 1 });
  const model = commitMachines(protocol, options);
  expect(exploreMachines(model, budget({ maxStates: 200 }, { maxStates: 100_000 })).violation).toBeNull();
});
