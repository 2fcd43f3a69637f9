import { describe, expect, it } from 'vitest';
import { choose, flexible } from '../../../src/entries/quorum.ts';
import { line, numberedLines, write } from '../../support/log-cluster.ts';
import { startCluster } from './node-setup.ts';

describe('MultiPaxosNode', () => {
  it('applies a proposal on all members and resolves with the result', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    expect(await cluster.settled(leader.node.propose(line('one')))).toBe('1: one');
    const both = [leader.node.propose(line('two')), leader.node.propose(line('three'))];
    expect(await cluster.settled(Promise.all(both))).toEqual(['2: two', '3: three']);
    await cluster.run(20);
    for (const { notebook } of cluster.running.values()) expect(notebook.lines).toEqual(['one', 'two', 'three']);
    expect(leader.notebook.batches).toContainEqual(['two', 'three']); // proposals of the same tick are batched
  });

  it('rejects proposals on a follower, naming the leader', async () => {
    const cluster = await startCluster();
    const { id } = await cluster.leader();
    const { node } = cluster.get(cluster.others(id)[0]!);
    expect(await cluster.failure(node.propose(line('x')))).toMatchObject({ code: 'not-leader', leader: id });
  });

  it('has applied all acknowledged writes once read() resolves, on every member', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    await write(cluster, leader, 'seen');
    for (const { node, notebook } of cluster.running.values()) {
      await cluster.settled(node.read());
      expect(notebook.lines).toEqual(['seen']);
    }
  });

  it('resolves read() only after previously chosen entries are applied', async () => {
    const cluster = await startCluster();
    const { node, notebook } = await cluster.leader();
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

  it('keeps its log when the whole cluster restarts', async () => {
    const cluster = await startCluster();
    await write(cluster, await cluster.leader(), ...numberedLines(5));
    for (const id of ['a', 'b', 'c']) await cluster.stop(id);
    for (const id of ['a', 'b', 'c']) await cluster.start(id);
    const leader = await cluster.leader();
    await write(cluster, leader, 'after');
    expect(leader.notebook.lines).toEqual([...numberedLines(5), 'after']);
  });

  it('loses no acknowledged write when the leader stops', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    await write(cluster, leader, ...numberedLines(5));
    await cluster.stop(leader.id);
    const next = await cluster.leader();
    await write(cluster, next, 'after');
    expect(next.notebook.lines).toEqual([...numberedLines(5), 'after']);
  });

  it("rejects a partitioned leader's proposal with `replaced` after it rejoins", async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    await write(cluster, leader, 'before');
    cluster.isolate(leader.id);
    const proposal = leader.node.propose(line('lost'));
    const next = await cluster.leader([leader.id]);
    await write(cluster, next, 'instead');
    cluster.rejoin(leader.id);
    expect(await cluster.failure(proposal)).toMatchObject({ code: 'replaced', outcome: 'failed' });
    await cluster.run(200);
    expect(leader.notebook.lines).toEqual(['before', 'instead']);
  });

  it('fails with `journal-lost` when restarted with a wiped journal', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    await write(cluster, leader, 'one');
    const gone = cluster.others(leader.id)[0]!;
    await cluster.stop(gone);
    cluster.wipe(gone);
    const { node } = await cluster.start(gone);
    const failure = new Promise((resolve) => node.on('failed', resolve));
    expect(await cluster.settled(failure)).toMatchObject({ code: 'journal-lost' });
  });

  it('reports a failure in its status and stops claiming leadership', async () => {
    const cluster = await startCluster({ ids: ['a'] });
    const { node, notebook } = await cluster.leader();
    expect(node.status().failed).toBeNull();
    node.on('failed', () => {});
    notebook.apply = () => Promise.reject(new Error('torn page'));
    await cluster.failure(node.propose(line('x')));
    expect(node.status()).toMatchObject({ failed: { code: 'node-failed' }, role: 'follower', leader: null, peers: [] });
  });

  it('bootstraps with only a majority when `newCluster` is set', async () => {
    const cluster = await startCluster({ ids: [], newCluster: true });
    const founders = { members: { a: null, b: null, c: null } };
    await cluster.start('a', founders);
    await cluster.start('b', founders);
    await write(cluster, await cluster.leader(), 'two are enough');
  });

  it('rejects disjoint quorums, even as plain objects, and quorums of non-voters', async () => {
    const one = { phase1: choose(1, 'a', 'b', 'c'), phase2: choose(1, 'a', 'b', 'c') };
    await expect(startCluster({ quorums: () => one })).rejects.toMatchObject({ code: 'quorums-disjoint' });
    const strangers = flexible({ phase2: choose(2, 'x', 'y', 'z') });
    await expect(startCluster({ quorums: () => strangers })).rejects.toMatchObject({ code: 'invalid-option' });
  });

  it('shows the quorums that it was given in its status', async () => {
    const quorums = flexible({ phase2: choose(3, 'a', 'b', 'c') });
    const { node } = await (await startCluster({ quorums: () => quorums })).leader();
    expect(node.status()).toMatchObject({ quorums });
  });

  it('rejects a command larger than `maxOpenBytes`', async () => {
    const cluster = await startCluster({ maxOpenBytes: 1000 });
    const { node } = await cluster.leader();
    expect(await cluster.failure(node.propose(new Uint8Array(1001)))).toMatchObject({ code: 'too-large' });
  });

  it('rejects proposals beyond `maxOpenBytes` until earlier proposals complete', async () => {
    const cluster = await startCluster({ maxOpenBytes: 1000 });
    const leader = await cluster.leader();
    const first = leader.node.propose(new Uint8Array(800));
    await Promise.resolve();
    expect(await cluster.failure(leader.node.propose(new Uint8Array(800)))).toMatchObject({
      code: 'overloaded',
      outcome: 'failed',
    });
    await cluster.settled(first);
    await cluster.run(20);
    await cluster.settled(leader.node.propose(new Uint8Array(800)));
  });
});
