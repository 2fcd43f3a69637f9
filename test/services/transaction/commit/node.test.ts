import { describe, expect, it, vi } from 'vitest';
import { ClosedError } from '../../../../src/entries/core.ts';
import { openRequests } from '../../../../src/entries/host.ts';
import { MemoryJournal } from '../../../../src/entries/storage/memory.ts';
import {
  CommitNode,
  CommitOperator,
  paxosCommit,
  threePhaseCommit,
  twoPhaseCommit,
  type AnyCommitProtocol,
} from '../../../../src/entries/transaction/commit.ts';
import { uncaughtDuring } from '../../../raft/node-cluster.ts';
import { Cluster } from './cluster.ts';

describe('a CommitNode running two-phase commit', () => {
  it('commits on all participants when all vote yes', async () => {
    const cluster = new Cluster();
    const [a] = await Promise.all([cluster.open('a'), cluster.open('b'), cluster.open('c')]);
    expect(await cluster.within(100, a.commit('t', ['a', 'b', 'c']))).toBe('committed');
    for (const id of ['a', 'b', 'c']) expect(cluster.ledgers[id]!.calls).toEqual(['prepare t', 'commit t']);
  });

  it('aborts on all participants when one votes no', async () => {
    const cluster = new Cluster();
    const [a] = await Promise.all([cluster.open('a'), cluster.open('b'), cluster.open('c')]);
    cluster.ledgers.c!.vote = 'no';
    expect(await cluster.within(100, a.commit('t', ['b', 'c']))).toBe('aborted');
    for (const id of ['b', 'c']) expect(cluster.ledgers[id]!.calls).toEqual(['prepare t', 'abort t']);
  });
});

const protocols: [string, (options?: { maxTransactions: number }) => AnyCommitProtocol][] = [
  ['two-phase commit', twoPhaseCommit],
  ['three-phase commit', threePhaseCommit],
  ['Paxos Commit', (options) => paxosCommit({ acceptors: ['a'], ...options })],
];
const slow = { prepare: () => new Promise<never>(() => {}), commit() {}, abort() {} };

describe.each(protocols)('a CommitNode running %s', (_, protocolOf) => {
  it('rejects a transaction id that is already in flight, and calls beyond maxTransactions', async () => {
    const [cluster, protocol] = [new Cluster(), protocolOf({ maxTransactions: 1 })];
    const [a] = await Promise.all([
      cluster.open('a', { protocol }),
      cluster.open('b', { protocol, participant: slow }),
    ]);
    expect(await cluster.within(10, a.commit('t1', ['b']))).toBe('open');
    await expect(a.commit('t1', ['b'])).rejects.toMatchObject({ code: 'commit-pending' });
    await expect(cluster.within(10, a.commit('t2', ['b']))).rejects.toMatchObject({ code: 'overloaded' });
  });

  it('lets a retry wait for a transaction that this node is still committing', async () => {
    const [cluster, protocol] = [new Cluster(), protocolOf()];
    const prepare = () => new Promise<'yes'>((vote) => void cluster.clock.after(500, () => vote('yes')));
    const a = await cluster.open('a', { protocol });
    await cluster.open('b', { protocol, participant: { ...slow, prepare } });
    const caller = new AbortController();
    a.commit('t', ['b'], { signal: caller.signal }).catch(() => {});
    caller.abort();
    const retries = Promise.all([1, 2].map(() => a.commit('t', ['b'], { retry: true })));
    expect(await cluster.within(2000, retries)).toEqual(['committed', 'committed']);
    expect(a.status().pendingCalls).toBe(0);
  });

  it('does not prepare on a participant that has reached maxTransactions', async () => {
    const [cluster, protocol] = [new Cluster(), protocolOf()];
    const a = await cluster.open('a', { protocol });
    await cluster.open('b', { protocol: protocolOf({ maxTransactions: 1 }) });
    await cluster.open('c', { protocol, participant: slow });
    expect(await cluster.within(10, a.commit('t1', ['b', 'c']))).toBe('open');
    await cluster.within(100, a.commit('t2', ['b']));
    expect(cluster.ledgers.b!.calls).not.toContain('prepare t2');
  });

  it('aborts a transaction on a node that was opened without a participant', async () => {
    const [{ clock, network }, protocol] = [new Cluster(), protocolOf()];
    const a = await CommitNode.open({
      transport: network.transport('a'),
      journal: new MemoryJournal(),
      clock,
      protocol,
    });
    const [decision] = await Promise.all([a.commit('t', ['a']), clock.run(1000)]);
    expect(decision).toBe('aborted');
  });

  it('does not treat an arbitrary return value of `commit` as a heuristic outcome', async () => {
    const [cluster, protocol, onError] = [new Cluster(), protocolOf(), vi.fn()];
    const [a] = await Promise.all(['a', 'b'].map((id) => cluster.open(id, { protocol, onError })));
    cluster.ledgers.a!.ending = { rowCount: 0 } as never;
    await cluster.within(1000, a!.commit('t', ['a', 'b']));
    expect(onError).not.toHaveBeenCalled();
  });

  it('reports a participant whose outcome contradicts the decision', async () => {
    const [cluster, protocol, onError] = [new Cluster(), protocolOf(), vi.fn()];
    const [a] = await Promise.all(['a', 'b'].map((id) => cluster.open(id, { protocol, onError })));
    cluster.ledgers.b!.ending = 'aborted';
    await cluster.within(1000, a!.commit('t', ['a', 'b']));
    expect(onError.mock.lastCall).toMatchObject([{ code: 'needs-attention', message: expect.stringMatching(/at b/) }]);
  });
});

it.each([
  ['constructor', ['a']],
  ['two words', ['a']],
  ['t', []],
  ['t', Array.from({ length: 65 }, (_, i) => `n${i}`)],
])('`commit` rejects the transaction %j for an invalid id or participant list', async (name, participants) => {
  const a = await new Cluster().open('a');
  await expect(a.commit(name, participants)).rejects.toMatchObject({ code: 'invalid-option' });
});

it.each([[[]], [['a', 'b']], [['a', 'a', 'b']]])('Paxos Commit refuses the acceptors %j', (acceptors) => {
  expect(() => paxosCommit({ acceptors })).toThrow(/odd number/);
});

it('a stopping node rejects new calls, and lets pending calls finish', async () => {
  const cluster = new Cluster();
  const [a] = await Promise.all([cluster.open('a'), cluster.open('b')]);
  const ends = Promise.all([a.commit('t1', ['b']), a.stop()]);
  await expect(a.commit('t2', ['b'])).rejects.toMatchObject({ code: 'closed', outcome: 'failed' });
  expect(await cluster.within(100, ends)).toEqual(['committed', undefined]);
});

it('a node retries a failed participant commit with jitter, even on `ClosedError`, until closed', async () => {
  const [cluster, times] = [new Cluster(), [] as number[]];
  const commit = () => (times.push(cluster.clock.now()), Promise.reject(new ClosedError('the pool')));
  const a = await cluster.open('a', { participant: { ...slow, prepare: () => 'yes', commit }, onError() {} });
  await cluster.within(120_000, a.commit('t', ['a']));
  expect(a.status().stuck).toMatchObject([{ transaction: 't', attempts: times.length, reason: 'the pool is closed' }]);
  const pauses = times.slice(9).map((time, i) => time - times[i + 8]!);
  expect([Math.min(...pauses) >= 5000, Math.max(...pauses) <= 10_000]).toEqual([true, true]);
  expect(new Set(pauses).size).toBeGreaterThan(5);
  await a.close();
  times.length = 0;
  await cluster.clock.run(60_000);
  expect(times).toEqual([]);
});

it('a node resumes the unfinished commits in the decision log', async () => {
  const cluster = new Cluster();
  await cluster.open('b');
  const record = { transaction: 'left', attempt: 1, decision: 'committed', participants: ['b'] } as const;
  const forget = vi.fn(async () => {});
  const unfinished = vi.fn().mockRejectedValueOnce(new Error('no leader')).mockResolvedValue([record]);
  await cluster.open('c', {
    protocol: twoPhaseCommit({ decisions: { record: async () => record, forget, unfinished } }),
  });
  await cluster.clock.run(2000);
  expect(forget.mock.calls).toEqual([['left']]);
});

it('a node that fails to open releases its channel', async () => {
  const { clock, network } = new Cluster();
  const options = { transport: network.transport('a'), journal: new MemoryJournal(), clock };
  const operator = new CommitOperator(options.transport, { clock });
  await expect(CommitNode.open(options)).rejects.toMatchObject({ code: 'channel-in-use' });
  await operator.close();
  await (await CommitNode.open(options)).close();
});

it('CommitOperator retries until the node is connected, and gives up after timeoutMs', async () => {
  const cluster = new Cluster();
  const { clock, network } = cluster;
  await using operator = new CommitOperator(network.transport('ann'), { clock, timeoutMs: 1000 });
  await expect(cluster.within(1500, operator.report('a'))).rejects.toMatchObject({ code: 'unreachable' });
  clock.after(500, () => void cluster.open('a'));
  expect(await cluster.within(1500, operator.report('a'))).toMatchObject({ inDoubt: [], settlements: [] });
  const settling = operator.settle('a', 't', 'aborted', 'ann');
  await expect(cluster.within(100, settling)).rejects.toMatchObject({ code: 'not-in-doubt' });
});

it('a node whose journal fails reports the error to onError, throws it, and rejects its pending calls', async () => {
  const [cluster, onError, error] = [new Cluster(), vi.fn(), new Error('the disk is gone')];
  const a = await cluster.open('a', { onError });
  vi.spyOn(cluster.journals.a!, 'append').mockRejectedValue(error);
  const uncaught = await uncaughtDuring(() =>
    expect(cluster.within(100, a.commit('t', ['a']))).rejects.toMatchObject({ code: 'node-failed' }),
  );
  expect([onError.mock.calls, uncaught]).toEqual([[[error]], [error]]);
});

it('CommitOperator does not retry a request whose connection was lost', async () => {
  const cluster = new Cluster();
  const { clock, network } = cluster;
  const handler = vi.fn(() => new Promise(() => {}));
  const node = openRequests(network.transport('a').channel('two-phase-commit/operator'), { clock, handler });
  await using operator = new CommitOperator(network.transport('ann'), { clock });
  clock.after(500, () => network.disconnect('ann', 'a'));
  clock.after(600, () => network.connect('ann', 'a'));
  const settling = operator.settle('a', 't', 'aborted', 'ann');
  await expect(cluster.within(10_000, settling)).rejects.toMatchObject({ code: 'connection-lost' });
  expect(handler).toHaveBeenCalledOnce();
  await node.close();
});
