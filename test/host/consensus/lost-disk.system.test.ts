import { describe, expect, it } from 'vitest';
import type { LogNodeOptions, ReplicatedLog } from '../../../src/entries/host.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { startLogCluster, write } from '../../support/log-cluster.ts';

type Node = ReplicatedLog<string> & Pick<RaftNode<string>, 'changeMembers'>;
type Options = LogNodeOptions<string>;

describe.each<[string, (options: Options) => Promise<Node>]>([
  ['RaftNode', (options) => RaftNode.open(options)],
  ['ZabNode', (options) => ZabNode.open(options)],
  ['MultiPaxosNode', (options) => MultiPaxosNode.open(options)],
])('%s', (_, open) => {
  it('does not elect a stale leader after a member that joined later loses its disk', async () => {
    const cluster = await startLogCluster<Node, Options>(open, { ids: ['a', 'b'] });
    await cluster.start('d', { members: {} });
    const leader = await cluster.leader(['d']);
    const [behind] = cluster.others(leader.id);
    const change = { type: 'add', member: { id: 'd', address: null }, as: 'voter' } as const;
    await cluster.settled(leader.node.changeMembers(change));
    await cluster.stop(behind!);
    await write(cluster, leader, 'acknowledged by the leader and d');
    for (const id of [leader.id, 'd']) await cluster.stop(id);
    cluster.wipe('d');
    await cluster.start('d', { members: {} });
    const { node, notebook } = await cluster.start(behind!);
    await cluster.run(5000);
    expect(node.status().leader).toBeNull();
    await cluster.start(leader.id);
    await cluster.until('what was acknowledged', () => notebook.lines.length > 0);
  });
});
