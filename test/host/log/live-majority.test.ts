import { describe, expect, it } from 'vitest';
import type { LogNodeOptions, MembershipChange } from '../../../src/entries/host.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { startLogCluster, write } from '../../support/log-cluster.ts';

type Options = LogNodeOptions<string> & { readonly electionTimeoutMs?: number; readonly leaseReads?: boolean };
type Node = RaftNode<string> | ZabNode<string> | MultiPaxosNode<string>;

const protocols: [string, (options: Options) => Promise<Node>][] = [
  ['Raft', (options) => RaftNode.open(options)],
  ['Zab', (options) => ZabNode.open(options)],
  ['Multi-Paxos', (options) => MultiPaxosNode.open(options)],
];

const member = (id: string) => ({ id, address: null });

describe.each(protocols)('%s: a membership change just after one of three members has crashed', (_, open) => {
  async function start(leaseReads = false) {
    const cluster = await startLogCluster<Node, Options>(open, { leaseReads });
    const leader = await cluster.leader();
    await write(cluster, leader, 'before');
    const [healthy, dead] = cluster.others(leader.id) as [string, string];
    await cluster.stop(dead);
    return { cluster, leader, healthy, dead };
  }

  it.each([false, true])('is refused if it leaves no live majority (leaseReads: %s)', async (leaseReads) => {
    const { cluster, leader, healthy, dead } = await start(leaseReads);
    const changes: MembershipChange[] = [
      { type: 'remove', member: healthy },
      { type: 'remove', member: leader.id },
      { type: 'add', member: member(healthy), as: 'learner' },
      { type: 'set', voters: [member(dead), member('d')], learners: [] },
    ];
    for (const change of changes) {
      expect(await cluster.failure(leader.node.changeMembers(change))).toMatchObject({
        code: 'no-live-majority',
        outcome: 'failed',
        message: expect.stringContaining(`${dead} cannot be reached`) as string,
      });
    }
    await write(cluster, leader, 'after');
    expect(leader.node.status()).toMatchObject({ members: ['a', 'b', 'c'], learners: [] });
  });

  it('skips the live majority check with `force`', async () => {
    const { cluster, leader, healthy, dead } = await start();
    const change = leader.node.changeMembers({ type: 'remove', member: healthy }, { force: true });
    const outcome = change.catch((error: unknown) => error);
    await cluster.until('it is gone', () => !leader.node.status().members.includes(healthy));
    expect(leader.node.status().members).toContain(dead);
    expect(await cluster.settled(outcome)).toMatchObject({ outcome: 'unknown' });
  });

  it('can remove the dead member, and rejects a concurrent change', async () => {
    const { cluster, leader, healthy, dead } = await start();
    const removal = leader.node.changeMembers({ type: 'remove', member: dead });
    const second = leader.node.changeMembers({ type: 'remove', member: healthy });
    expect(await cluster.failure(second)).toMatchObject({ code: 'change-in-progress' });
    await cluster.settled(removal);
    await write(cluster, leader, 'after');
  });

  it('may add a voter that starts later', async () => {
    const { cluster, leader } = await start();
    const change = leader.node.changeMembers({ type: 'add', member: member('d'), as: 'voter' });
    await cluster.run(300);
    await cluster.start('d', { members: {} });
    await cluster.settled(change);
    expect(leader.node.status().members).toContain('d');
  });

  it('waits to promote a crashed learner until the learner restarts', async () => {
    const { cluster, leader } = await start();
    await cluster.start('d', { members: {} });
    await cluster.settled(leader.node.changeMembers({ type: 'add', member: member('d'), as: 'learner' }));
    await cluster.run(50);
    await cluster.stop('d');
    const change = leader.node.changeMembers({ type: 'add', member: member('d'), as: 'voter' });
    await cluster.run(500);
    expect(leader.node.status().learners).toEqual(['d']);
    await write(cluster, leader, 'after');
    await cluster.start('d', { members: {} });
    await cluster.settled(change);
  });

  it('rejects with the abort reason if aborted during the liveness check', async () => {
    const { cluster, leader, healthy } = await start();
    const end = new AbortController();
    const change = leader.node.changeMembers({ type: 'remove', member: healthy }, { signal: end.signal });
    end.abort('enough');
    expect(await cluster.failure(change)).toBe('enough');
  });
});
