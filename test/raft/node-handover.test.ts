import { describe, expect, it } from 'vitest';
import { line, startCluster, write } from './node-cluster.ts';

describe('transferLeadership', () => {
  it('transfers to the named member', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    const to = cluster.others(leader.id)[1]!;
    expect(await cluster.settled(leader.node.transferLeadership(to))).toBe(to);
    expect((await cluster.leader()).id).toBe(to);
  });

  it('picks a responsive member by default, and takes less than an election timeout', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    const [gone, there] = cluster.others(leader.id);
    await cluster.stop(gone!);
    await cluster.run(150);
    const before = cluster.clock.now();
    expect(await cluster.settled(leader.node.transferLeadership())).toBe(there);
    expect(cluster.clock.now() - before).toBeLessThan(20);
  });

  it('times out and accepts proposals again if the successor does not take over', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    const to = cluster.others(leader.id)[0]!;
    const transfer = leader.node.transferLeadership(to);
    cluster.get(to).journal.beforeAppend = () => new Promise(() => {}); // the successor replies but cannot campaign
    void leader.node.propose(line('what it lacks'));
    await cluster.until('it has begun', () => leader.node.status().transferringTo === to);
    expect(await cluster.failure(leader.node.propose(line('x')))).toMatchObject({
      code: 'transferring',
      outcome: 'failed',
    });
    expect(await cluster.failure(transfer)).toMatchObject({ code: 'transfer-timeout', outcome: 'unknown' });
    await write(cluster, leader, 'again');
    expect(leader.node.status()).toMatchObject({ role: 'leader', transferringTo: null });
  });

  it('rejects a successor that has just died, without blocking proposals', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    const to = cluster.others(leader.id)[0]!;
    await cluster.stop(to);
    const refusal = leader.node.transferLeadership(to).catch((error: unknown) => error);
    await write(cluster, leader, 'meanwhile');
    expect(await cluster.settled(refusal)).toMatchObject({ code: 'no-successor', outcome: 'failed' });
  });

  it('reports an unknown outcome if the old leader is partitioned during the transfer', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    const to = cluster.others(leader.id)[0]!;
    const transfer = leader.node.transferLeadership(to);
    await cluster.until('the campaign', () => leader.node.status().role === 'follower');
    cluster.isolate(leader.id);
    expect(await cluster.failure(transfer)).toMatchObject({ code: 'transfer-timeout', outcome: 'unknown' });
    expect(cluster.get(to).node.status().role).toBe('leader');
  });

  it.each([
    ['a non-member', 'x'],
    ['a learner', 'd'],
  ])('rejects %s as the successor', async (_, to) => {
    const cluster = await startCluster();
    const { node } = await cluster.leader();
    await cluster.settled(node.changeMembers({ type: 'add', member: { id: 'd', address: null }, as: 'learner' }));
    expect(await cluster.failure(node.transferLeadership(to))).toMatchObject({ code: 'no-successor' });
  });

  it('rejects with `not-leader` on a follower', async () => {
    const cluster = await startCluster();
    const { id } = await cluster.leader();
    const { node } = cluster.get(cluster.others(id)[0]!);
    expect(await cluster.failure(node.transferLeadership())).toMatchObject({ code: 'not-leader', leader: id });
  });
});

describe('RaftNode.stop', () => {
  it('transfers leadership and completes pending proposals', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    const open = Array.from({ length: 10 }, (_, i) => leader.node.propose(line(`${i}`)));
    const before = cluster.clock.now();
    await cluster.settled(leader.node.stop());
    await expect(Promise.all(open)).resolves.toHaveLength(10);
    await cluster.leader([leader.id]);
    expect(cluster.clock.now() - before).toBeLessThan(50); // an election timeout is 100 to 200
  });

  it.each([false, true])('does not hand over to a member that has just died (lease: %s)', async (leaseReads) => {
    const cluster = await startCluster({ ids: ['a', 'b', 'c', 'd', 'e'], leaseReads });
    const leader = await cluster.leader();
    await write(cluster, leader, 'one');
    await cluster.run(25);
    const [gone] = cluster.others(leader.id);
    await cluster.stop(gone!);
    const before = cluster.clock.now();
    await cluster.settled(leader.node.stop());
    await cluster.leader([leader.id]);
    expect(cluster.clock.now() - before).toBeLessThan(50);
  });

  it('waits for a leadership transfer in progress', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    const to = cluster.others(leader.id)[1]!;
    cluster.get(to).journal.beforeAppend = () => new Promise((resolve) => void cluster.clock.after(20, resolve));
    const open = leader.node.propose(line('open'));
    await cluster.run(0);
    const transfer = leader.node.transferLeadership(to);
    await cluster.run(1);
    await cluster.settled(leader.node.stop());
    expect(await transfer).toBe(to);
    expect(await open).toBe('1: open');
  });

  it('rejects new proposals', async () => {
    const cluster = await startCluster();
    const { node } = await cluster.leader();
    const stopping = node.stop();
    expect(await cluster.failure(node.propose(line('late')))).toMatchObject({ code: 'closed', outcome: 'failed' });
    await cluster.settled(stopping);
  });

  it('performs a single graceful stop when called twice', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    const open = leader.node.propose(line('open'));
    const before = cluster.clock.now();
    await cluster.settled(Promise.all([leader.node.stop(), leader.node.stop()]));
    expect(await open).toBe('1: open');
    await cluster.leader([leader.id]);
    expect(cluster.clock.now() - before).toBeLessThan(50);
  });

  it("completes a proposal made just before, even if the machine's next step is deferred", async () => {
    const cluster = await startCluster({ ids: ['a'] });
    const leader = await cluster.leader();
    await write(cluster, leader, 'so that nothing waits');
    leader.journal.beforeAppend = () => new Promise((resolve) => void cluster.clock.after(5, resolve));
    // Defer each step, as the system clock does until all sockets have been read.
    Object.assign(cluster.timers, { soon: (turn: () => void) => void cluster.clock.after(0, turn) });
    const open = leader.node.propose(line('open'));
    await cluster.settled(leader.node.stop());
    expect(await open).toBe('2: open');
  });

  it('is cut short by close, and leaves no timer behind', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    cluster.isolate(leader.id);
    leader.node.propose(line('open')).catch(() => {});
    const stopping = leader.node.stop();
    await cluster.run(1);
    for (const id of cluster.others(leader.id)) await cluster.stop(id);
    await leader.node.close();
    await stopping;
    expect(cluster.timers.armed).toBe(0);
  });

  it('closes a follower immediately', async () => {
    const cluster = await startCluster();
    const { id } = await cluster.leader();
    const { node } = cluster.get(cluster.others(id)[0]!);
    await node.stop();
    expect(await cluster.failure(node.read())).toMatchObject({ code: 'closed' });
  });

  it('stops waiting when no member can take over', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    for (const id of cluster.others(leader.id)) await cluster.stop(id);
    const before = cluster.clock.now();
    await cluster.settled(leader.node.stop());
    expect(cluster.clock.now() - before).toBeLessThanOrEqual(210);
  });

  it('completes pending proposals in a single-node cluster', async () => {
    const cluster = await startCluster({ ids: ['a'] });
    const { node } = await cluster.leader();
    const open = node.propose(line('last'));
    await cluster.settled(node.stop());
    expect(await open).toBe('1: last');
    await node.stop();
  });
});

it("forgetLeader() clears a follower's leader immediately", async () => {
  const cluster = await startCluster();
  const leader = await cluster.leader();
  const [first, second] = cluster.others(leader.id);
  await cluster.stop(leader.id);
  for (const id of [first!, second!]) cluster.get(id).node.forgetLeader();
  await cluster.run(1);
  expect(cluster.get(first!).node.status().leader).toBeNull();
});
