import { describe, expect, it, vi } from 'vitest';
import type { NodeId } from '../../../../src/entries/core.ts';
import { RaftNode } from '../../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../../src/entries/storage/memory.ts';
import {
  DecisionTable,
  replicatedDecisions,
  twoPhaseCommit,
  type CommitNode,
  type DecisionAnswer,
  type DecisionRecord,
} from '../../../../src/entries/transaction/commit.ts';
import { Cluster } from './cluster.ts';

const COORDINATORS = ['c', 'd', 'e'];
const timing = { prepareTimeoutMs: 1000, retryMs: 100, coordinators: COORDINATORS };

/** Three coordinators with one log, and two participants. */
async function open(): Promise<{
  cluster: Cluster;
  coordinators: Record<NodeId, CommitNode>;
  participants: Record<NodeId, CommitNode>;
  crash(id: NodeId): Promise<void>;
}> {
  const cluster = new Cluster();
  const coordinators: Record<NodeId, CommitNode> = {};
  const logs: Record<NodeId, RaftNode<DecisionAnswer>> = {};
  const members = Object.fromEntries(COORDINATORS.map((id) => [`${id}-log`, null]));
  for (const [i, id] of COORDINATORS.entries()) {
    const table = new DecisionTable();
    const transport = cluster.network.transport(`${id}-log`);
    const journal = new MemoryJournal();
    const options = { transport, journal, members, stateMachine: table, clock: cluster.clock, seed: i + 1 };
    const log = (logs[id] = await RaftNode.open({ ...options, newCluster: true }));
    const protocol = twoPhaseCommit({ ...timing, decisions: replicatedDecisions(log, table) });
    coordinators[id] = await cluster.open(id, { protocol });
  }
  const participants: Record<NodeId, CommitNode> = {};
  for (const id of ['a', 'b']) participants[id] = await cluster.open(id, { protocol: twoPhaseCommit(timing) });
  await cluster.clock.run(5000);
  const crash = async (id: NodeId): Promise<void> => {
    await logs[id]!.close();
    await cluster.crash(coordinators[id]!);
  };
  return { cluster, coordinators, participants, crash };
}

describe('two-phase commit with its decisions on a replicated log', () => {
  it('commits a transaction across two participants', async () => {
    const { cluster, coordinators } = await open();
    expect(await cluster.within(100, coordinators.c!.commit('t', ['a', 'b']))).toBe('committed');
  });

  it('does not block when the coordinator crashes before its decision', async () => {
    const { cluster, coordinators, crash } = await open();
    coordinators.c!.commit('t', ['a', 'b']).catch(() => {});
    await cluster.clock.run(1.5);
    await crash('c');
    await cluster.clock.run(20_000);
    expect([cluster.ledgers.a!.calls.at(-1), cluster.ledgers.b!.calls.at(-1)]).toEqual(['abort t', 'abort t']);
  });

  it('completes the commit when the coordinator crashes after deciding', async () => {
    const { cluster, coordinators, crash } = await open();
    cluster.network.disconnect('b', 'c');
    const call = coordinators.c!.commit('t', ['a', 'b']);
    cluster.network.connect('b', 'c');
    await cluster.clock.run(150);
    cluster.network.disconnect('b', 'c');
    expect(await cluster.within(100, call)).toBe('committed');
    await crash('c');
    await cluster.clock.run(20_000);
    expect([...cluster.ledgers.b!.committed]).toEqual(['t']);
  });

  it('does not take over a transaction whose coordinator decides outside the log', async () => {
    const { cluster } = await open();
    const outside = await cluster.open('p', { protocol: twoPhaseCommit(timing) });
    const call = outside.commit('t', ['p', 'b', 'c']);
    await cluster.clock.run(2.5); // the decision is in flight
    cluster.network.disconnect('p', 'b');
    cluster.network.disconnect('p', 'c');
    expect(await cluster.within(5000, call)).toBe('committed');
    cluster.network.connect('p', 'b');
    await cluster.clock.run(1000);
    expect(cluster.ledgers.b!.calls).toEqual(['prepare t', 'commit t']);
  });

  it('keeps a transaction in doubt when a downgrade removes the log that decided it', async () => {
    const { cluster, coordinators, participants, crash } = await open();
    const call = coordinators.c!.commit('t', ['a', 'b']);
    await cluster.clock.run(2.5); // the votes have arrived
    await cluster.crash(participants.b!);
    expect(await cluster.within(100, call)).toBe('committed');
    await cluster.crash(participants.a!);
    for (const id of COORDINATORS) await crash(id);

    const onError = vi.fn();
    for (const id of ['c', 'a']) await cluster.open(id, { protocol: twoPhaseCommit(), onError });
    await cluster.clock.run(5000); // node `a` forgets the transaction
    const b = await cluster.open('b', { protocol: twoPhaseCommit() });
    await cluster.clock.run(5000);
    expect(b.status().inDoubt).toEqual(['t']);
    expect(onError.mock.lastCall![0].code).toBe('decision-log-missing');
  });

  it('returns the same decision when the caller retries on another coordinator', async () => {
    const { cluster, coordinators, crash } = await open();
    expect(await cluster.within(100, coordinators.c!.commit('t', ['a', 'b']))).toBe('committed');
    await crash('c');
    expect(await cluster.within(20_000, coordinators.d!.commit('t', ['a', 'b']))).toBe('committed');
  });
});

describe('DecisionTable', () => {
  const committed: DecisionRecord = { transaction: 't', attempt: 1, decision: 'committed', participants: ['a'] };
  const aborted: DecisionRecord = { transaction: 't', attempt: 2, decision: 'aborted', participants: [] };

  /** A single-member log that applies each proposal immediately. */
  function singleMemberLog(table: DecisionTable): ReturnType<typeof replicatedDecisions> {
    const propose = async (data: Uint8Array): Promise<DecisionAnswer> => table.apply([{ index: 1, data }])[0]!;
    return replicatedDecisions({ propose, read: async () => {} } as never, table);
  }

  it('keeps the first decision on a transaction', async () => {
    const decisions = singleMemberLog(new DecisionTable());
    await decisions.record(committed);
    expect(await decisions.record(aborted)).toEqual(committed);
  });

  it('drops unfinished decisions that are not in the restored snapshot', async () => {
    const table = new DecisionTable();
    await singleMemberLog(table).record(committed);
    await table.restore(new DecisionTable().snapshot());
    expect(table.unfinished).toEqual([]);
  });

  it('restores all decisions from a snapshot', async () => {
    const table = new DecisionTable();
    const decisions = singleMemberLog(table);
    await decisions.record(committed);
    await decisions.record({ ...aborted, transaction: 'u' });
    await decisions.record({ ...committed, transaction: 'v' });
    await decisions.forget('t');
    const restored = new DecisionTable();
    await restored.restore(table.snapshot());
    expect(restored.unfinished.map(({ transaction }) => transaction)).toEqual(['v']);
    expect(await singleMemberLog(restored).record(aborted)).toEqual(committed);
    expect((await singleMemberLog(restored).record({ ...committed, transaction: 'u' })).decision).toBe('aborted');
  });

  it('keeps a decision that two coordinators have finished', async () => {
    const decisions = singleMemberLog(new DecisionTable());
    await decisions.record(committed);
    await Promise.all([decisions.forget('t'), decisions.forget('t')]);
    expect(await decisions.record(aborted)).toEqual(committed);
  });
});
