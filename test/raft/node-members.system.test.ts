import { describe, expect, it } from 'vitest';
import { parseAddress, type NodeId, type Transport } from '../../src/entries/core.ts';
import { catchWarnings } from '../support/warnings.ts';
import { line, recordEvents, numberedLines, startCluster, write } from './node-cluster.ts';

const member = (id: string, address: string | null = null) => ({ id, address });
const members = (...ids: string[]) => ids.map((id) => member(id));
/** Options for a joining server, which has a blank journal and knows no members. */
const JOINING = { members: {} };

/** Makes a memory transport keep peer addresses, as network transports do. Returns the live map of addresses. */
function trackAddresses(
  transport: Transport,
  addresses: Readonly<Record<NodeId, string | null>>,
): Map<NodeId, string | null> {
  const dialed = new Map(Object.entries(addresses));
  const status = transport.status();
  const counts = { connected: false, sent: 0, received: 0, dropped: 0, queuedBytes: 0 };
  transport.setAddress = (id, address) => void dialed.set(id, address);
  transport.status = () => ({ ...status, peers: Array.from(dialed, ([id, address]) => ({ id, address, ...counts })) });
  return dialed;
}

describe('RaftNode.changeMembers', () => {
  it('adds a blank server as a voter and replicates the whole log to it', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    await write(cluster, leader, ...numberedLines(20));
    const joining = await cluster.start('d', JOINING);
    await cluster.settled(leader.node.changeMembers({ type: 'add', member: member('d'), as: 'voter' }));
    expect(leader.node.status()).toMatchObject({ members: ['a', 'b', 'c', 'd'], learners: [], changing: false });
    await cluster.run(20);
    expect(joining.notebook.lines).toEqual(numberedLines(20));
    expect(joining.node.status()).toMatchObject({ members: ['a', 'b', 'c', 'd'], membership: 'voter' });
  });

  it('adds a learner, which receives the log but does not count towards a quorum', async () => {
    const cluster = await startCluster({ ids: ['a'] });
    const leader = await cluster.leader();
    await cluster.settled(leader.node.changeMembers({ type: 'add', member: member('d'), as: 'learner' }));
    await write(cluster, leader, 'while the learner is not there'); // commits without the learner
    const learner = await cluster.start('d', JOINING);
    await cluster.until('the learner has it', () => learner.notebook.lines.length === 1);
    expect(learner.node.status()).toMatchObject({ membership: 'learner', members: ['a'], learners: ['d'] });
    await cluster.run(20);
    expect(leader.node.status().peers).toMatchObject([{ id: 'd', voter: false, lag: 0 }]);
  });

  it("shows every member's address in the status, including learners", async () => {
    const cluster = await startCluster({ members: { a: 'host:1', b: 'host:2', c: null } });
    const leader = await cluster.leader();
    expect(leader.node.status().addresses).toEqual({ a: 'host:1', b: 'host:2', c: null });
    await cluster.settled(leader.node.changeMembers({ type: 'add', member: member('d', 'host:4'), as: 'learner' }));
    await cluster.run(20);
    const addresses = { a: 'host:1', b: 'host:2', c: null, d: 'host:4' };
    for (const { node } of cluster.running.values()) expect(node.status().addresses).toEqual(addresses);
  });

  it('replaces all members without losing commands', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    await write(cluster, leader, 'before');
    for (const id of ['d', 'e', 'f']) await cluster.start(id, JOINING);
    const change = { type: 'set', voters: members('d', 'e', 'f'), learners: [] } as const;
    await cluster.settled(leader.node.changeMembers(change));
    for (const id of ['a', 'b', 'c']) await cluster.stop(id);
    const next = await cluster.leader();
    expect(['d', 'e', 'f']).toContain(next.id);
    await write(cluster, next, 'after');
    await cluster.run(20);
    for (const { notebook } of cluster.running.values()) expect(notebook.lines).toEqual(['before', 'after']);
  });

  it('removes the leader, and a successor takes over within an election timeout', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    const emitted = recordEvents(leader.node);
    await cluster.settled(leader.node.changeMembers({ type: 'remove', member: leader.id }));
    const before = cluster.clock.now();
    const next = await cluster.leader([leader.id]);
    expect(cluster.clock.now() - before).toBeLessThan(50);
    expect(next.node.status().members).toEqual(cluster.others(leader.id));
    expect(leader.node.status()).toMatchObject({ role: 'follower', membership: 'none' });
    expect(emitted.filter(([name]) => name === 'removed')).toHaveLength(1);
  });

  it('emits `removed` on the removed member, which does not disrupt the cluster afterwards', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    const removed = cluster.others(leader.id)[0]!;
    const emitted = recordEvents(cluster.get(removed).node);
    await cluster.settled(leader.node.changeMembers({ type: 'remove', member: removed }));
    await cluster.run(1000);
    expect(emitted.filter(([name]) => name === 'removed')).toHaveLength(1);
    expect(leader.node.status()).toMatchObject({ role: 'leader', term: leader.node.status().term });
    expect(cluster.get(removed).node.status().term).toBe(leader.node.status().term);
  });

  it('emits `members` on every member', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    const emitted = [...cluster.running.values()].map(({ node }) => recordEvents(node));
    await cluster.settled(leader.node.changeMembers({ type: 'add', member: member('d'), as: 'learner' }));
    await cluster.run(20);
    const configuration = { voters: members('a', 'b', 'c'), outgoing: [], learners: members('d') };
    for (const events of emitted) expect(events).toContainEqual(['members', configuration]);
  });

  it('persists the new membership across a restart, overriding the `members` option', async () => {
    catchWarnings();
    const cluster = await startCluster();
    const leader = await cluster.leader();
    const gone = cluster.others(leader.id)[0]!;
    await cluster.settled(leader.node.changeMembers({ type: 'remove', member: gone }));
    await cluster.run(20);
    for (const id of ['a', 'b', 'c']) await cluster.stop(id);
    for (const id of ['a', 'b', 'c']) await cluster.start(id);
    const again = await cluster.leader([gone]);
    expect(again.node.status().members).toEqual(['a', 'b', 'c'].filter((id) => id !== gone));
  });

  it("passes a member's new address to the transport", async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    const moved = cluster.others(leader.id)[0]!;
    const addresses: [string, string][] = [];
    leader.transport.setAddress = (id, address) => void addresses.push([id, String(address)]);
    const change = { type: 'add', member: member(moved, 'host:7'), as: 'voter' } as const;
    await cluster.settled(leader.node.changeMembers(change));
    expect(addresses).toContainEqual([moved, 'host:7']);
    expect(leader.node.status().members).toEqual(['a', 'b', 'c']);
  });

  it("restores the transport's addresses when a new leader rolls the change back", async () => {
    const cluster = await startCluster({ members: { a: 'host:1', b: 'host:2', c: 'host:3' } });
    const { id: old } = await cluster.leader();
    await cluster.run(20);
    const [own, next] = cluster.others(old) as [NodeId, NodeId];
    for (const id of [old, next]) await cluster.stop(id);
    const { node, transport } = cluster.get(own);
    const { lastIndex, term: prevLogTerm, addresses } = node.status();
    const dialed = trackAddresses(transport, addresses);
    const append = { type: 'appendEntries', prevLogIndex: lastIndex, prevLogTerm, leaderCommit: lastIndex, round: 0 };
    const send = (from: NodeId, term: number, entry: object): Promise<void> => {
      const entries = [{ index: lastIndex + 1, term, ...entry }];
      cluster.network
        .transport(from)
        .channel('raft')
        .send(own, { ...append, term, entries });
      return cluster.run(5);
    };
    const voters = ['a', 'b', 'c', 'd'].map((id) => member(id, `moved-${id}:9`));
    await send(old, 8, { type: 'configuration', data: { voters, outgoing: [], learners: [] } });
    expect(dialed.get(next)).toBe(`moved-${next}:9`);
    expect(dialed.get('d')).toBe('moved-d:9');
    await send(next, 9, { type: 'noop', data: null });
    expect(dialed.get(next)).toBe(addresses[next]);
    expect(dialed.get('d')).toBeNull();
  });
});

it('a delayed apply of a membership change does not drop the addresses of members added later', async () => {
  const cluster = await startCluster();
  const { node, notebook, transport } = await cluster.leader();
  const dialed = trackAddresses(transport, node.status().addresses);
  let resume = (): void => {};
  notebook.beforeApply = () => new Promise<void>((resolve) => (resume = resolve));
  void node.propose(line('slow'));
  for (const id of ['d', 'e']) {
    await cluster.settled(node.changeMembers({ type: 'add', member: member(id, `${id}:1`), as: 'learner' }));
  }
  resume();
  await cluster.until('both changes are applied', () => node.status().appliedIndex === node.status().commitIndex);
  expect([dialed.get('d'), dialed.get('e')]).toEqual(['d:1', 'e:1']);
});

describe('RaftNode.changeMembers errors', () => {
  it('rejects an address that the transport cannot parse, before appending anything', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    const setAddress = leader.transport.setAddress.bind(leader.transport);
    leader.transport.setAddress = (id, address) => {
      if (address !== null) parseAddress('address', address);
      setAddress(id, address);
    };
    const { lastIndex } = leader.node.status();
    const change = { type: 'add', member: member('d', '10.0.0.9'), as: 'learner' } as const;
    expect(await cluster.failure(leader.node.changeMembers(change))).toMatchObject({ code: 'invalid-option' });
    expect(leader.node.status().lastIndex).toBe(lastIndex);
  });

  it('rejects with `not-leader` on a follower', async () => {
    const cluster = await startCluster();
    const { id } = await cluster.leader();
    const { node } = cluster.get(cluster.others(id)[0]!);
    const error = await cluster.failure(node.changeMembers({ type: 'remove', member: id }));
    expect(error).toMatchObject({ code: 'not-leader', outcome: 'failed', leader: id });
  });

  it('rejects a second change until the pending change is aborted', async () => {
    const cluster = await startCluster();
    const { node } = await cluster.leader();
    const controller = new AbortController();
    const away = { type: 'add', member: member('x'), as: 'voter' } as const;
    const waiting = node.changeMembers(away, { signal: controller.signal });
    await cluster.run(500);
    const second = { type: 'add', member: member('y'), as: 'learner' } as const;
    const error = await cluster.failure(node.changeMembers(second));
    expect(error).toMatchObject({ code: 'change-in-progress', outcome: 'failed' });
    controller.abort(new Error('enough'));
    expect(await cluster.failure(waiting)).toMatchObject({ message: 'enough' });
    await cluster.settled(node.changeMembers(second));
    expect(node.status().learners).toEqual(['x', 'y']); // the aborted change had already added `x` as a learner
  });

  it('rejects a change that would leave no voter', async () => {
    const cluster = await startCluster({ ids: ['a'] });
    const { node } = await cluster.leader();
    const error = await cluster.failure(node.changeMembers({ type: 'remove', member: 'a' }));
    expect(error).toMatchObject({ code: 'invalid-change', outcome: 'failed' });
  });

  it.each([
    ['an invalid id', { type: 'add', member: member(''), as: 'voter' }, 'member'],
    ['an invalid address', { type: 'add', member: { id: 'd', address: 1 }, as: 'voter' }, 'member.d'],
    ['no member', { type: 'add', id: 'd', address: null }, 'member'],
    ['an unknown role', { type: 'add', member: member('d'), as: 'witness' }, 'role'],
    ['an unknown type', { type: 'promote', member: 'd' }, 'type'],
    ['a duplicate voter', { type: 'set', voters: members('d', 'd'), learners: [] }, 'voters'],
    ['a duplicate learner', { type: 'set', voters: members('a'), learners: members('d', 'd') }, 'learners'],
  ])('rejects a change with %s', async (_, change, option) => {
    const cluster = await startCluster({ ids: ['a'] });
    const { node } = await cluster.leader();
    const error = await cluster.failure(node.changeMembers(change as never));
    expect(error).toMatchObject({ code: 'invalid-option', option });
  });
});

it('a membership change has an unknown outcome if a partitioned leader has started it', async () => {
  const cluster = await startCluster();
  const leader = await cluster.leader();
  await write(cluster, leader, 'so that it may change the members');
  cluster.isolate(leader.id);
  const change = leader.node.changeMembers({ type: 'add', member: member('d'), as: 'learner' }, { force: true });
  expect(await cluster.failure(change)).toMatchObject({ code: 'proposal-lost', outcome: 'unknown' });
});

it('closing a node rejects a pending membership change', async () => {
  const cluster = await startCluster();
  const { node, id } = await cluster.leader();
  const waiting = node.changeMembers({ type: 'add', member: member('x'), as: 'voter' });
  await cluster.run(50);
  await cluster.stop(id);
  expect(await cluster.failure(waiting)).toMatchObject({ code: 'closed', outcome: 'unknown' });
  expect(await cluster.failure(node.changeMembers({ type: 'remove', member: 'b' }))).toMatchObject({ code: 'closed' });
});

it('a member that missed a membership change learns it from a snapshot and emits `members`', async () => {
  const cluster = await startCluster({ snapshotEveryEntries: 5, trailingEntries: 0, maxTrailingEntries: 0 });
  const leader = await cluster.leader();
  const away = cluster.others(leader.id)[0]!;
  await cluster.stop(away);
  await cluster.settled(leader.node.changeMembers({ type: 'add', member: member('d', 'host:9'), as: 'learner' }));
  await write(cluster, leader, ...numberedLines(20));
  const back = await cluster.start(away);
  const emitted = recordEvents(back.node);
  await cluster.until('it has all', () => back.notebook.lines.length === 20);
  expect(back.node.status().learners).toEqual(['d']);
  const configuration = { voters: members('a', 'b', 'c'), outgoing: [], learners: [member('d', 'host:9')] };
  expect(emitted).toContainEqual(['members', configuration]);
  await cluster.settled(leader.node.propose(line('more')));
});

it('a member removed while offline emits `removed` when it returns', async () => {
  const cluster = await startCluster();
  const leader = await cluster.leader();
  await write(cluster, leader, 'before');
  const away = cluster.others(leader.id)[0]!;
  await cluster.stop(away);
  await cluster.settled(leader.node.changeMembers({ type: 'remove', member: away }));
  const back = await cluster.start(away);
  const emitted = recordEvents(back.node);
  expect(back.node.status().membership).toBe('voter');
  await cluster.run(1000);
  expect(emitted.filter(([name]) => name === 'removed')).toHaveLength(1);
  expect(back.node.status()).toMatchObject({ membership: 'none', role: 'follower', leader: null });
});

it('a removed member emits `removed` once, however many peers notify it', async () => {
  const cluster = await startCluster();
  const leader = await cluster.leader();
  const [removed, other] = cluster.others(leader.id);
  const emitted = recordEvents(cluster.get(removed!).node);
  await cluster.settled(leader.node.changeMembers({ type: 'remove', member: removed! }));
  await cluster.run(20);
  await cluster.stop(other!);
  const channel = cluster.network.transport(other!).channel('raft');
  channel.listen({ message: () => {} });
  await cluster.run(5);
  expect(channel.send(removed!, { type: 'removed', term: 9, index: 99 })).toBe(true);
  await cluster.run(5);
  expect(cluster.get(removed!).node.status().membership).toBe('none');
  expect(emitted.filter(([name]) => name === 'removed')).toHaveLength(1);
});

it('a member that restarts during its removal emits `removed` once the removal commits', async () => {
  const cluster = await startCluster();
  const leader = await cluster.leader();
  await write(cluster, leader, 'for a snapshot');
  const [removed, other] = cluster.others(leader.id) as [NodeId, NodeId];
  await cluster.run(20);
  await cluster.settled(cluster.get(removed).node.snapshot());
  cluster.network.disconnect(leader.id, other);
  const change = leader.node.changeMembers({ type: 'remove', member: removed }, { force: true });
  await cluster.until('it has that', () => cluster.get(removed).node.status().membership === 'none');
  await cluster.stop(removed);
  const { node } = await cluster.start(removed);
  const emitted = recordEvents(node);
  await cluster.run(20);
  cluster.network.connect(leader.id, other);
  await cluster.settled(change);
  await cluster.run(20);
  expect(node.status().appliedIndex).toBe(leader.node.status().commitIndex);
  expect(emitted.filter(([name]) => name === 'removed')).toHaveLength(1);
});

it('a member that is re-added and removed again emits `removed` again', async () => {
  const cluster = await startCluster();
  const { node, id } = await cluster.leader();
  const away = cluster.others(id)[0]!;
  const emitted = recordEvents(cluster.get(away).node);
  for (let times = 1; times <= 2; times++) {
    await cluster.settled(node.changeMembers({ type: 'remove', member: away }));
    await cluster.run(20);
    expect(emitted.filter(([name]) => name === 'removed')).toHaveLength(times);
    await cluster.settled(node.changeMembers({ type: 'add', member: member(away), as: 'learner' }));
    await cluster.run(20);
  }
});
