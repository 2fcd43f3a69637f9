import { describe, expect, it } from 'vitest';
import { RaftNode, type RaftNodeOptions } from '../../../src/entries/raft.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { openOnStore } from '../../services/primary-backup/node-store.ts';
import { line, numberedLines, startLogCluster, type Open } from '../../support/log-cluster.ts';

type Options = RaftNodeOptions<string>;
type OpenNode = Open<RaftNode<string>, Options>;

describe.each([
  ['Raft', ((options) => RaftNode.open(options)) as OpenNode],
  ['Zab', ((options: Options) => ZabNode.open(options)) as unknown as OpenNode],
  ['primary-backup', openOnStore as unknown as OpenNode],
])('while a %s leader hands over', (_, open) => {
  /** Makes a call on both followers in each millisecond, and returns the error codes. */
  async function callThroughout(
    handOver: 'stop' | 'transferLeadership',
    call: (node: RaftNode<string>, text: string) => Promise<unknown>,
  ) {
    const cluster = await startLogCluster(open, { forwardProposals: true });
    const leader = await cluster.leader();
    await cluster.run(200);
    const followers = cluster.others(leader.id);
    const calls: Promise<unknown>[] = [];
    for (let ms = 1; ms <= 80; ms++) {
      if (ms === 10) calls.push(leader.node[handOver]());
      for (const id of followers) calls.push(call(cluster.get(id).node, `${id} ${ms}`));
      calls.slice(-2).forEach((each) => each.catch(() => {}));
      await cluster.run(1);
    }
    const results = await cluster.settled(Promise.allSettled(calls));
    await cluster.run(50);
    const errors = results.flatMap((result) => (result.status === 'rejected' ? [String(result.reason)] : []));
    return { errors, followers, lines: cluster.get(followers[0]!).notebook.lines };
  }

  it.each(['stop', 'transferLeadership'] as const)(
    'through %s, each forwarded proposal is applied once, in order',
    async (handOver) => {
      const { errors, followers, lines } = await callThroughout(handOver, (node, text) => node.propose(line(text)));
      expect(errors).toEqual([]);
      for (const id of followers) expect(lines.filter((text) => text.startsWith(id))).toEqual(numberedLines(80, id));
    },
  );

  it('no read on a follower fails', async () => {
    expect((await callThroughout('stop', (node) => node.read())).errors).toEqual([]);
  });

  it('a proposal fails without effect if no successor is elected', async () => {
    const cluster = await startLogCluster(open, { forwardProposals: true, callTimeoutMs: 1000 });
    const leader = await cluster.leader();
    await cluster.run(200);
    const [id, other] = cluster.others(leader.id) as [string, string];
    await cluster.stop(other);
    const proposal = cluster.get(id).node.propose(line('x'));
    void leader.node.stop();
    const failure = proposal.catch((error: unknown) => error);
    await cluster.run(2);
    cluster.isolate(id);
    expect(await cluster.settled(failure)).toMatchObject({ code: 'timeout', outcome: 'failed' });
  });
});
