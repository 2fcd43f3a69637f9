import { describe, expect, it } from 'vitest';
import { isQuorateError } from '../../src/entries/core.ts';
import { type RaftNode } from '../../src/entries/raft.ts';
import { intercept } from '../host/requests/intercept.ts';
import { line, recordEvents, numberedLines, startCluster, write } from './node-cluster.ts';

describe('backpressure', () => {
  it('rejects proposals when overloaded, and drained() resolves once they fit again', async () => {
    const cluster = await startCluster({ maxUncommittedBytes: 1000 });
    const { node } = await cluster.leader();
    const events = recordEvents(node);
    const outcomes = await cluster.settled(
      Promise.allSettled(numberedLines(5).map((text) => node.propose(line(text.padEnd(150))))),
    );
    expect(outcomes.filter(({ status }) => status === 'rejected')).toHaveLength(1);
    const held = numberedLines(4).map((text) => node.propose(line(text.padEnd(150))));
    await cluster.run(0);
    const refused = await cluster.failure(node.propose(line('x'.repeat(300))));
    expect(refused).toMatchObject({ code: 'overloaded', outcome: 'failed' });
    await cluster.settled(node.drained());
    expect(events.filter(([name]) => name === 'drained')).toHaveLength(2); // once per overload
    await cluster.settled(node.propose(line('x'.repeat(300))));
    await cluster.settled(Promise.all(held));
  });

  it('emits `drained` even if the overload came from a single batch', async () => {
    const cluster = await startCluster({ maxUncommittedBytes: 1000 });
    const { node } = await cluster.leader();
    const events = recordEvents(node);
    const proposals = Promise.allSettled(numberedLines(9).map((text) => node.propose(line(text.padEnd(300)))));
    expect((await cluster.settled(proposals)).filter(({ status }) => status === 'rejected')).toHaveLength(7);
    await cluster.run(1);
    expect(events.filter(([name]) => name === 'drained')).toHaveLength(1);
  });

  it('keeps the leader when one batch takes longer than an election timeout to write', async () => {
    const cluster = await startCluster();
    const { node, journal } = await cluster.leader();
    const { term } = node.status();
    let disk = Promise.resolve();
    journal.beforeAppend = () => {
      const bytes = journal.appended.at(-1)!.reduce((sum, { data }) => sum + data.length, 0);
      return (disk = disk.then(() => new Promise((resolve) => void cluster.clock.after(bytes / 25_000, resolve))));
    };
    const proposals = numberedLines(5).map((text) => node.propose(line(text.padEnd(1_000_000))));
    await cluster.settled(Promise.all(proposals));
    await cluster.until('its own disk has all', () => node.status().storedIndex === node.status().lastIndex);
    expect(node.status()).toMatchObject({ role: 'leader', term });
  });

  it('accepts a small proposal after rejecting a large proposal of the same batch', async () => {
    const cluster = await startCluster({ maxUncommittedBytes: 2000 });
    const leader = await cluster.leader();
    await write(cluster, leader, 'so that nothing waits');
    await cluster.run(50);
    const sizes = [900, 1500, 10, 10];
    const outcomes = await cluster.settled(
      Promise.allSettled(sizes.map((size) => leader.node.propose(line('x'.repeat(size))))),
    );
    expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled', 'fulfilled']);
  });

  /** Retries a call until it is no longer rejected as `overloaded`. Returns the number of attempts. */
  async function retryOnOverload(node: RaftNode<string>, ask: () => Promise<unknown>): Promise<number> {
    for (let attempts = 1; ; attempts++) {
      try {
        await ask();
        return attempts;
      } catch (error) {
        if (!isQuorateError(error, 'overloaded')) throw error;
        await node.drained();
      }
    }
  }

  it.each(['the leader', 'a follower that forwards'])(
    'drained() throttles the retries of overloaded proposals on %s',
    async (where) => {
      const cluster = await startCluster({
        maxUncommittedBytes: 20_000,
        forwardProposals: true,
        callTimeoutMs: 60_000,
      });
      const leader = await cluster.leader();
      const { node } = where === 'the leader' ? leader : cluster.get(cluster.others(leader.id)[0]!);
      const proposals = numberedLines(500).map((text) =>
        retryOnOverload(node, () => node.propose(line(text.padEnd(936)))),
      );
      const attempts = await cluster.settled(Promise.all(proposals));
      expect(attempts.reduce((sum, count) => sum + count)).toBeLessThan(2500); // 20 fit at a time
      expect(leader.notebook.lines).toHaveLength(500);
    },
  );

  it('drained() throttles the retries of overloaded reads until all succeed', async () => {
    const cluster = await startCluster({ maxPendingReads: 10 });
    const { node } = await cluster.leader();
    const attempts = await cluster.settled(
      Promise.all(Array.from({ length: 200 }, () => retryOnOverload(node, () => node.read()))),
    );
    expect(attempts.reduce((sum, count) => sum + count)).toBeLessThan(800);
  });

  it('emits `drained` after a rejected read too', async () => {
    const cluster = await startCluster({ maxPendingReads: 1 });
    const { node } = await cluster.leader();
    await cluster.run(50);
    const events = recordEvents(node);
    const outcomes = await cluster.settled(Promise.allSettled([node.read(), node.read()]));
    expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
    expect(events.filter(([name]) => name === 'drained')).toHaveLength(1);
  });

  it('drained() resolves immediately if no call was rejected', async () => {
    const cluster = await startCluster();
    const { node } = await cluster.leader();
    await node.drained();
  });

  it('drained() can be aborted with a signal', async () => {
    const cluster = await startCluster({ maxUncommittedBytes: 1000 });
    const leader = await cluster.leader();
    await write(cluster, leader, 'so that nothing waits');
    await cluster.run(20);
    cluster.isolate(leader.id);
    const stuck = leader.node.propose(line('x'.repeat(900)));
    stuck.catch(() => {});
    await cluster.run(0);
    await cluster.failure(leader.node.propose(line('y'.repeat(900))));
    const controller = new AbortController();
    const waiting = leader.node.drained({ signal: controller.signal });
    controller.abort(new Error('enough'));
    await expect(waiting).rejects.toThrow('enough');
  });

  it('drained() rejects when the node closes', async () => {
    const cluster = await startCluster({ maxUncommittedBytes: 1000 });
    const leader = await cluster.leader();
    await write(cluster, leader, 'so that nothing waits');
    cluster.isolate(leader.id);
    leader.node.propose(line('x'.repeat(900))).catch(() => {});
    await cluster.run(0);
    await cluster.failure(leader.node.propose(line('y'.repeat(900))));
    const waiting = cluster.failure(leader.node.drained());
    await cluster.stop(leader.id);
    expect(await waiting).toMatchObject({ code: 'closed', outcome: 'unknown' });
  });

  it('drained() resolves when the leader steps down', async () => {
    const cluster = await startCluster({ maxUncommittedBytes: 1000 });
    const leader = await cluster.leader();
    await write(cluster, leader, 'so that nothing waits');
    await cluster.run(20);
    cluster.isolate(leader.id);
    leader.node.propose(line('x'.repeat(900))).catch(() => {});
    await cluster.run(0);
    await cluster.failure(leader.node.propose(line('y'.repeat(900))));
    await cluster.settled(leader.node.drained());
    expect(leader.node.status().role).not.toBe('leader');
  });
});

describe('forwarding of proposals', () => {
  it('sends a proposal to the leader and returns its result', async () => {
    const cluster = await startCluster({ forwardProposals: true });
    const { id } = await cluster.leader();
    const { node } = cluster.get(cluster.others(id)[0]!);
    expect(await cluster.settled(node.propose(line('from afar')))).toBe('1: from afar');
  });

  it('is off by default', async () => {
    const cluster = await startCluster();
    const { id } = await cluster.leader();
    const { node } = cluster.get(cluster.others(id)[0]!);
    expect(await cluster.failure(node.propose(line('x')))).toMatchObject({ code: 'not-leader' });
  });

  it('forwards only one hop, so a proposal fails without effect while the new leader is out of reach', async () => {
    const cluster = await startCluster({ forwardProposals: true });
    const old = await cluster.leader();
    const [from, next] = cluster.others(old.id);
    cluster.network.disconnect(from!, next!); // keeps the follower from learning of the new leader
    await cluster.settled(old.node.transferLeadership(next));
    const error = await cluster.failure(cluster.get(from!).node.propose(line('x')));
    expect(error).toMatchObject({ code: 'timeout', outcome: 'failed' });
  });

  it('applies a proposal once when the network duplicates it', async () => {
    const cluster = await startCluster({ forwardProposals: true });
    const leader = await cluster.leader();
    const { node, transport } = cluster.get(cluster.others(leader.id)[0]!);
    intercept(transport, 'raft/forward', (_to, _message, send) => {
      cluster.clock.after(50, () => void send()); // long after the answer
      return send();
    });
    expect(await cluster.settled(node.propose(line('x')))).toBe('1: x');
    await cluster.run(100);
    expect(leader.notebook.lines).toEqual(['x']);
  });

  it('reports an unknown outcome if the receipt and the reply are lost and the proposal is duplicated', async () => {
    const cluster = await startCluster({ forwardProposals: true });
    const leader = await cluster.leader();
    const { node, transport } = cluster.get(cluster.others(leader.id)[0]!);
    intercept(transport, 'raft/forward', (_to, _message, send) => {
      cluster.clock.after(50, () => void send());
      return send();
    });
    let answers = 0;
    intercept(leader.transport, 'raft/forward', (_to, _message, send) => (answers++ < 2 ? null : send()));
    const error = await cluster.failure(node.propose(line('x')));
    expect(leader.notebook.lines).toEqual(['x']);
    expect(error).toMatchObject({ code: 'proposal-lost', outcome: 'unknown' });
  });

  it('reports an unknown outcome if the leader dies with the proposal in flight', async () => {
    const cluster = await startCluster({ forwardProposals: true });
    const leader = await cluster.leader();
    const { node } = cluster.get(cluster.others(leader.id)[0]!);
    const proposal = node.propose(line('x'));
    await cluster.run(1);
    await cluster.stop(leader.id);
    expect(await cluster.failure(proposal)).toMatchObject({ outcome: 'unknown' });
  });

  it('can be aborted with a signal', async () => {
    const cluster = await startCluster({ forwardProposals: true });
    const leader = await cluster.leader();
    const { node } = cluster.get(cluster.others(leader.id)[0]!);
    const controller = new AbortController();
    const proposal = node.propose(line('x'), { signal: controller.signal });
    controller.abort(new Error('enough'));
    expect(await cluster.failure(proposal)).toMatchObject({ message: 'enough' });
  });
});

describe('RaftNode.status', () => {
  it('reports pending proposals, pending reads and follower lag', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    await write(cluster, leader, 'so that nothing waits');
    await cluster.run(20);
    cluster.isolate(leader.id);
    leader.node.propose(line('x'.repeat(36))).catch(() => {});
    leader.node.read().catch(() => {});
    await cluster.run(1);
    const { queues, peers, changing, joint } = leader.node.status();
    expect(queues).toMatchObject({
      proposals: 1,
      reads: 1,
      uncommittedBytes: 100,
      unstoredEntries: 0,
      unappliedEntries: 0,
    });
    expect(queues.logBytes).toBeGreaterThan(100);
    expect(peers.map(({ lag, flow, voter, inflightBytes }) => ({ lag, flow, voter, inflightBytes }))).toEqual([
      { lag: 1, flow: 'probe', voter: true, inflightBytes: 100 },
      { lag: 1, flow: 'probe', voter: true, inflightBytes: 100 },
    ]);
    expect({ changing, joint }).toEqual({ changing: false, joint: false });
  });

  it('reports a membership change in progress, and unstored and unapplied entries', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    await write(cluster, leader, 'so that it may change the members');
    leader.journal.beforeAppend = leader.notebook.beforeApply = () => new Promise(() => {});
    leader.node.propose(line('x')).catch(() => {});
    await cluster.run(5);
    expect(leader.node.status()).toMatchObject({
      changing: false,
      queues: { unstoredEntries: 1, unappliedEntries: 1 },
    });
    const change = { type: 'add', member: { id: 'd', address: null }, as: 'voter' } as const;
    leader.node.changeMembers(change).catch(() => {});
    await cluster.run(5);
    expect(leader.node.status()).toMatchObject({ changing: true, queues: { unstoredEntries: 2, unappliedEntries: 2 } });
  });

  it('reports the configured queue limits', async () => {
    const cluster = await startCluster({ maxPendingReads: 7, maxUncommittedBytes: 10_000 });
    const leader = await cluster.leader();
    expect(leader.node.status().limits).toEqual({ reads: 7, proposedBytes: 10_000 });
  });

  it("reports a follower's progress in receiving a snapshot", async () => {
    const often = { snapshotEveryEntries: 10, trailingEntries: 0, maxTrailingEntries: 0 };
    const cluster = await startCluster({ ...often, snapshotChunkBytes: 50 });
    const leader = await cluster.leader();
    const [away] = cluster.others(leader.id);
    await cluster.stop(away!);
    await write(cluster, leader, ...numberedLines(30));
    await cluster.start(away!);
    const has = (): unknown => leader.node.status().peers.find(({ id }) => id === away)!.snapshotBytes;
    for (const bytes of [0, 50, 100, null]) await cluster.until(`it has ${bytes}`, () => has() === bytes);
  });

  it('reports the index and size of the last snapshot', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    expect(leader.node.status().lastSnapshot).toBeNull();
    await write(cluster, leader, 'one');
    const index = await cluster.settled(leader.node.snapshot());
    expect(leader.node.status().lastSnapshot).toMatchObject({ index, bytes: expect.any(Number) as number });
    expect(leader.node.status().lastSnapshot!.bytes).toBeGreaterThan(2);
  });
});

it('`RaftNode` takes a snapshot after `snapshotEveryBytes` of commands', async () => {
  const cluster = await startCluster({ snapshotEveryBytes: 1000, snapshotEveryEntries: 0 });
  const leader = await cluster.leader();
  await write(cluster, leader, 'x'.repeat(900));
  await cluster.run(50);
  expect(leader.node.status().snapshotIndex).toBe(0);
  await write(cluster, leader, 'x'.repeat(100));
  await cluster.run(50);
  expect(leader.node.status().snapshotIndex).toBe(leader.node.status().appliedIndex);
  await write(cluster, leader, 'x'.repeat(900));
  await cluster.run(50);
  // The count restarts at each snapshot.
  expect(leader.node.status().appliedIndex - leader.node.status().snapshotIndex).toBe(1);
});
