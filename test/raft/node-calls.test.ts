import { describe, expect, it } from 'vitest';
import { isQuorateError, TimeoutError } from '../../src/entries/core.ts';
import { NotLeaderError } from '../../src/entries/raft.ts';
import { line, numberedLines, startCluster, write } from './node-cluster.ts';

describe('a proposal', () => {
  const PROPOSERS = ['the leader', 'a follower that forwards'];

  async function startAt(where: string) {
    const cluster = await startCluster({ forwardProposals: true });
    const { id } = await cluster.leader();
    const { node, notebook } = cluster.get(where === 'the leader' ? id : cluster.others(id)[0]!);
    return { cluster, node, notebook };
  }

  it('resolves with the result of the state machine', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    expect(await cluster.settled(leader.node.propose(line('one')))).toBe('1: one');
    expect(await cluster.settled(leader.node.propose(line('two')))).toBe('2: two');
  });

  it('is applied on all members', async () => {
    const cluster = await startCluster();
    await write(cluster, await cluster.leader(), 'one', 'two');
    await cluster.run(20);
    for (const { notebook } of cluster.running.values()) expect(notebook.lines).toEqual(['one', 'two']);
  });

  it('is batched in order with the other proposals of its tick', async () => {
    const cluster = await startCluster();
    const { node, notebook, journal } = await cluster.leader();
    const appends = journal.appended.length;
    const results = await cluster.settled(Promise.all(['1', '2', '3'].map((text) => node.propose(line(text)))));
    expect(results).toEqual(['1: 1', '2: 2', '3: 3']);
    expect(journal.appended[appends]!.filter(({ index }) => index > 0)).toHaveLength(3);
    expect(notebook.batches).toEqual([['1', '2', '3']]);
  });

  it.each(PROPOSERS)('is unaffected if its buffer is mutated after propose() on %s', async (where) => {
    const { cluster, node } = await startAt(where);
    const command = line('one');
    const result = node.propose(command);
    command.fill(0);
    expect(await cluster.settled(result)).toBe('1: one');
    await cluster.run(20);
    for (const { notebook } of cluster.running.values()) expect(notebook.lines).toEqual(['one']);
  });

  it('resolves with its own result when apply() is asynchronous', async () => {
    const cluster = await startCluster();
    const { node, notebook } = await cluster.leader();
    const gates: (() => void)[] = [];
    notebook.beforeApply = () => new Promise((resolve) => gates.push(resolve));
    const first = node.propose(line('first'));
    await cluster.run(10);
    const second = node.propose(line('second'));
    await cluster.run(10);
    expect(gates).toHaveLength(1); // one batch at a time
    gates[0]!();
    expect(await cluster.settled(first)).toBe('1: first');
    gates[1]!();
    expect(await cluster.settled(second)).toBe('2: second');
  });

  it('is rejected on a follower with a NotLeaderError that names the leader', async () => {
    const cluster = await startCluster();
    const { id } = await cluster.leader();
    const follower = cluster.get(cluster.others(id)[0]!);
    const error = (await cluster.failure(follower.node.propose(line('x')))) as NotLeaderError;
    expect(error).toBeInstanceOf(NotLeaderError);
    expect(error).toMatchObject({ code: 'not-leader', outcome: 'failed', leader: id, details: { leader: id } });
  });

  it('is rejected with `leader: null` when no leader is known', async () => {
    const cluster = await startCluster();
    const error = await cluster.failure(cluster.get('a').node.propose(line('x')));
    expect(error).toMatchObject({ code: 'not-leader', leader: null });
  });

  it('fails with `replaced` when a new leader overwrites its entry', async () => {
    const cluster = await startCluster();
    const old = await cluster.leader();
    cluster.isolate(old.id);
    // The new leader overwrites these two with its no-op and another command.
    const lost = numberedLines(2, 'lost').map((text) => cluster.failure(old.node.propose(line(text))));
    await cluster.run(1);
    await write(cluster, await cluster.leader([old.id]), 'kept');
    cluster.rejoin(old.id);
    for (const failure of lost) expect(await failure).toMatchObject({ code: 'replaced', outcome: 'failed' });
    await cluster.run(200);
    for (const { notebook } of cluster.running.values()) expect(notebook.lines).toEqual(['kept']);
  });

  it('either commits or fails with `replaced` when its deposed leader rejoins', async () => {
    const cluster = await startCluster();
    const old = await cluster.leader();
    const proposal = old.node.propose(line('late'));
    await cluster.run(1); // the entry has been sent
    cluster.isolate(old.id);
    await cluster.leader([old.id]);
    cluster.rejoin(old.id);
    const result = await cluster.failure(proposal);
    expect(['no error but 1: late', 'replaced']).toContain(isQuorateError(result) ? result.code : result);
  });

  it('has an unknown outcome if an installed snapshot covers its index', async () => {
    const cluster = await startCluster({
      snapshotEveryEntries: 5,
      trailingEntries: 0,
      maxTrailingEntries: 0,
      callTimeoutMs: 60_000,
    });
    const old = await cluster.leader();
    cluster.isolate(old.id);
    const lost = old.node.propose(line('lost'));
    lost.catch(() => {});
    await cluster.run(1);
    await write(cluster, await cluster.leader([old.id]), ...numberedLines(12));
    cluster.rejoin(old.id);
    expect(await cluster.failure(lost)).toMatchObject({ code: 'proposal-lost', outcome: 'unknown' });
  });

  it('times out with an unknown outcome', async () => {
    const cluster = await startCluster({ callTimeoutMs: 300 });
    const { id, node } = await cluster.leader();
    cluster.isolate(id);
    const start = cluster.clock.now();
    const error = await cluster.failure(node.propose(line('x')));
    expect(error).toBeInstanceOf(TimeoutError);
    expect(error).toMatchObject({ outcome: 'unknown' });
    expect(cluster.clock.now() - start).toBeLessThanOrEqual(301);
  });

  it.each(PROPOSERS)('can be aborted on %s, but may still be applied', async (where) => {
    const { cluster, node, notebook } = await startAt(where);
    const controller = new AbortController();
    const proposal = node.propose(line('x'), { signal: controller.signal });
    controller.abort(new Error('enough'));
    expect(await cluster.failure(proposal)).toBe(controller.signal.reason);
    await cluster.run(20);
    expect(notebook.lines).toEqual(['x']);
  });

  it.each(PROPOSERS)('is not submitted on %s if its signal is already aborted', async (where) => {
    const { cluster, node, notebook } = await startAt(where);
    const signal = AbortSignal.abort(new Error('no'));
    expect(await cluster.failure(node.propose(line('x'), { signal }))).toBe(signal.reason);
    await cluster.run(20);
    expect(notebook.lines).toEqual([]);
  });

  it('is rejected as `overloaded` beyond `maxUncommittedBytes`', async () => {
    const cluster = await startCluster({ maxUncommittedBytes: 1000 });
    const { id, node } = await cluster.leader();
    cluster.isolate(id);
    const first = node.propose(new Uint8Array(900));
    first.catch(() => {});
    await cluster.run(1);
    const error = await cluster.failure(node.propose(new Uint8Array(900)));
    expect(error).toMatchObject({ code: 'overloaded', outcome: 'failed' });
  });

  it.each([['text'], [[1, 2]], [undefined], [null], [new Uint16Array(2)]])(
    'is rejected, without harming the node, if it is %j instead of a Uint8Array',
    async (command) => {
      const cluster = await startCluster();
      const leader = await cluster.leader();
      const proposal = leader.node.propose(command as unknown as Uint8Array);
      await expect(proposal).rejects.toMatchObject({ code: 'invalid-option', option: 'command', outcome: 'failed' });
      await write(cluster, leader, 'fine');
    },
  );

  it('is rejected as `too-large` if it alone exceeds `maxUncommittedBytes`', async () => {
    const cluster = await startCluster({ maxUncommittedBytes: 1000 });
    const { node } = await cluster.leader();
    await expect(node.propose(new Uint8Array(1001))).rejects.toMatchObject({ code: 'too-large', outcome: 'failed' });
  });
});

describe('a read', () => {
  it('resolves on the leader once all acknowledged writes are applied', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    await write(cluster, leader, 'one');
    await cluster.settled(leader.node.read());
    expect(leader.notebook.lines).toEqual(['one']);
  });

  it('waits until the state machine has applied all committed entries', async () => {
    const cluster = await startCluster();
    const { node, notebook } = await cluster.leader();
    await cluster.run(50);
    let release = (): void => {};
    notebook.beforeApply = () => new Promise((resolve) => (release = resolve));
    const proposal = node.propose(line('slow'));
    await cluster.run(10);
    let done = false;
    const read = node.read().then(() => (done = true));
    await cluster.run(50);
    expect(done).toBe(false);
    release();
    await cluster.settled(Promise.all([proposal, read]));
    expect(notebook.lines).toEqual(['slow']);
  });

  it("sees the previous leader's acknowledged writes after a failover", async () => {
    const cluster = await startCluster();
    const old = await cluster.leader();
    await write(cluster, old, 'one');
    await cluster.stop(old.id);
    const next = await cluster.leader();
    await cluster.settled(next.node.read());
    expect(next.notebook.lines).toEqual(['one']);
  });

  it('is rejected by a partitioned leader', async () => {
    const cluster = await startCluster();
    const old = await cluster.leader();
    cluster.isolate(old.id);
    const read = old.node.read();
    expect(await cluster.failure(read)).toMatchObject({ code: 'not-leader', leader: null });
  });

  it('sees all acknowledged writes on a follower', async () => {
    const cluster = await startCluster();
    const { id, node } = await cluster.leader();
    const follower = cluster.get(cluster.others(id)[0]!);
    await cluster.settled(node.propose(line('x')));
    await cluster.settled(follower.node.read());
    expect(follower.notebook.lines).toEqual(['x']);
  });

  it('can be aborted with a signal', async () => {
    const cluster = await startCluster();
    const { node } = await cluster.leader();
    const controller = new AbortController();
    const read = node.read({ signal: controller.signal });
    controller.abort(new Error('enough'));
    await expect(read).rejects.toThrow('enough');
  });

  it('times out even if only the state machine is slow', async () => {
    const cluster = await startCluster({ callTimeoutMs: 300 });
    const { node, notebook } = await cluster.leader();
    await cluster.run(50);
    notebook.beforeApply = () => new Promise(() => {});
    node.propose(line('x')).catch(() => {});
    await cluster.run(10);
    expect(await cluster.failure(node.read())).toBeInstanceOf(TimeoutError);
  });

  it('is rejected beyond `maxPendingReads`, counting reads that wait for the state machine', async () => {
    const cluster = await startCluster({ maxPendingReads: 3 });
    const { node, notebook } = await cluster.leader();
    await cluster.run(50);
    notebook.beforeApply = () => new Promise(() => {});
    node.propose(line('x')).catch(() => {});
    await cluster.run(10);
    for (let i = 0; i < 3; i++) node.read().catch(() => {});
    await cluster.run(10);
    expect(await cluster.failure(node.read())).toMatchObject({ code: 'overloaded', outcome: 'failed' });
  });
});
