import { describe, expect, it, onTestFinished } from 'vitest';
import type { NodeId } from '../../src/entries/core.ts';
import { RaftNode } from '../../src/entries/raft.ts';
import { line, Notebook, startCluster } from './node-cluster.ts';

type Cluster = Awaited<ReturnType<typeof startCluster>>;
type Nodes = ReadonlyMap<NodeId, { readonly node: RaftNode<string>; readonly notebook: Notebook }>;

/** Opens the nodes of another group on the transports and journals of a cluster. */
async function openBeside(cluster: Cluster, group: string): Promise<Nodes> {
  const nodes = new Map<NodeId, { node: RaftNode<string>; notebook: Notebook }>();
  onTestFinished(() => close(nodes));
  for (const [id, { transport, journal }] of cluster.running) {
    const notebook = new Notebook();
    const members = { a: null, b: null, c: null };
    const shared = { transport, journal, clock: cluster.timers };
    const options = { ...shared, group, stateMachine: notebook, members, electionTimeoutMs: 100, seed: 2 };
    nodes.set(id, { node: await RaftNode.open({ ...options, forwardProposals: true }), notebook });
  }
  return nodes;
}

async function close(nodes: Nodes): Promise<void> {
  for (const { node } of nodes.values()) await node.close();
}

/** Proposes a line on each node, including the followers. */
async function writeOnAll(cluster: Cluster, nodes: Nodes, text: string): Promise<void> {
  await cluster.until('a leader', () => [...nodes.values()].every(({ node }) => node.status().leader !== null));
  for (const [id, { node }] of nodes) await cluster.settled(node.propose(line(`${text} ${id}`)));
  await cluster.run(50);
}

const linesOf = (nodes: Nodes): string[][] => [...nodes.values()].map(({ notebook }) => notebook.lines);
const onAll = (text: string): string[][] => Array<string[]>(3).fill(['a', 'b', 'c'].map((id) => `${text} ${id}`));

describe('two groups on the same transports and journals', () => {
  it('each group receives only the proposals forwarded by its own followers', async () => {
    const cluster = await startCluster({ group: 'left', forwardProposals: true });
    const right = await openBeside(cluster, 'right');
    await writeOnAll(cluster, cluster.running, 'left');
    await writeOnAll(cluster, right, 'right');
    expect(linesOf(cluster.running)).toEqual(onAll('left'));
    expect(linesOf(right)).toEqual(onAll('right'));
  });

  it('each group restores from its own snapshot', async () => {
    const cluster = await startCluster({ group: 'left', forwardProposals: true });
    const right = await openBeside(cluster, 'right');
    for (const [nodes, text] of [
      [cluster.running, 'left'],
      [right, 'right'],
    ] as const) {
      await writeOnAll(cluster, nodes, text);
      for (const { node } of nodes.values()) await cluster.settled(node.snapshot());
    }
    await close(right);
    for (const id of ['a', 'b', 'c']) await cluster.stop(id);
    for (const id of ['a', 'b', 'c']) await cluster.start(id);
    expect(linesOf(cluster.running)).toEqual(onAll('left'));
    expect(linesOf(await openBeside(cluster, 'right'))).toEqual(onAll('right'));
  });
});
