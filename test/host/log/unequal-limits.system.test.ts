import { describe, expect, it, vi } from 'vitest';
import type { NodeId } from '../../../src/entries/core.ts';
import type { LogNodeOptions, MembershipChange, ReplicatedLog } from '../../../src/entries/host.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { openOnStore } from '../../services/primary-backup/node-store.ts';
import { line, startLogCluster, write, type LogCluster } from '../../support/log-cluster.ts';
import { catchWarnings } from '../../support/warnings.ts';

/** The message size options of the protocols. */
interface Sizes {
  readonly maxAppendBytes?: number;
  readonly snapshotChunkBytes?: number;
  readonly maxAcceptBytes?: number;
}
type Options = LogNodeOptions<string> & Sizes;
type Node = ReplicatedLog<string> & { changeMembers(change: MembershipChange): Promise<void> };
type Cluster = LogCluster<Node, Options>;

const SMALL: Sizes = { maxAppendBytes: 5000, snapshotChunkBytes: 5000, maxAcceptBytes: 5000 };
const large = 'x'.repeat(20_000);

/** Restarts members one at a time, with a message limit of 10,000 bytes. */
async function restartSmall(cluster: Cluster, ...ids: readonly NodeId[]): Promise<void> {
  for (const id of ids) {
    if (cluster.running.has(id)) await cluster.stop(id);
    cluster.maxMessageBytes.set(id, 10_000);
    await cluster.start(id, SMALL);
    await cluster.run(50);
  }
}

const linesOf = (cluster: Cluster, id: NodeId): number[] => cluster.get(id).notebook.lines.map(({ length }) => length);

describe.each<[string, (options: Options) => Promise<Node>]>([
  ['RaftNode', (options) => RaftNode.open(options)],
  ['ZabNode', (options) => ZabNode.open(options)],
  ['PrimaryBackupNode', (options) => openOnStore(options)],
  ['MultiPaxosNode', (options) => MultiPaxosNode.open(options)],
])("%s members with a smaller message limit than the leader's", (_, open) => {
  it('the leader rejects a command too large for its followers, and accepts the next', async () => {
    catchWarnings();
    const cluster = await startLogCluster(open, {});
    const leader = await cluster.leader();
    await restartSmall(cluster, ...cluster.others(leader.id));
    const error = await cluster.failure(leader.node.propose(line(large)));
    const message = expect.stringMatching(/at most \d+ fit into a message to [abc], .*maxFrameBytes/) as string;
    expect(error).toMatchObject({ code: 'too-large', outcome: 'failed', message });
    await write(cluster, leader, 'small');
    expect(leader.notebook.lines).toEqual(['small']);
  });

  it("the leader splits a large batch into messages that fit its followers' limit", async () => {
    const cluster = await startLogCluster(open, {});
    const leader = await cluster.leader();
    await restartSmall(cluster, ...cluster.others(leader.id));
    const proposals = Array.from({ length: 1000 }, () => leader.node.propose(line('x'.repeat(200))));
    expect(await cluster.settled(Promise.all(proposals))).toHaveLength(1000);
  });

  it.each([
    ['earlier in the log', [large, 'small']],
    ['at the end of the log', [large]],
  ])("a member catches up past an entry %s that exceeds every member's limit", async (_where, lines) => {
    const cluster = await startLogCluster(open, {});
    const leader = await cluster.leader();
    const [away, other] = cluster.others(leader.id) as [NodeId, NodeId];
    await cluster.stop(away);
    await write(cluster, leader, ...lines);
    await cluster.run(50);
    for (const id of [leader.id, other]) await cluster.stop(id);
    await restartSmall(cluster, leader.id, other, away);
    await write(cluster, await cluster.leader(), 'later');
    await cluster.until('the lines', () => cluster.get(away).notebook.lines.length > lines.length);
    expect(linesOf(cluster, away)).toEqual([...lines, 'later'].map(({ length }) => length));
  });

  it('a member catches up past an oversized entry even if the first snapshot fails', async () => {
    const cluster = await startLogCluster(open, {});
    const leader = await cluster.leader();
    const [away] = cluster.others(leader.id);
    await cluster.stop(away!);
    await write(cluster, leader, large);
    const snapshot = vi.spyOn(leader.notebook, 'snapshot').mockImplementationOnce(() => {
      throw new Error('not now');
    });
    await restartSmall(cluster, away!);
    await cluster.until('the line', () => cluster.get(away!).notebook.lines.length === 1);
    expect(snapshot).toHaveBeenCalledTimes(2);
  });

  it('the leader retries a failed snapshot only once per heartbeat', async () => {
    const cluster = await startLogCluster(open, {});
    const leader = await cluster.leader();
    const [away] = cluster.others(leader.id);
    await cluster.stop(away!);
    await write(cluster, leader, large);
    let calls = 0;
    leader.notebook.snapshot = () => {
      if (++calls < 100) throw new Error('not now');
      return [];
    };
    await restartSmall(cluster, away!); // takes 50 ms, five heartbeats
    expect(calls).toBeLessThan(8);
  });

  it('a member with a small limit can join as a voter despite an oversized entry', async () => {
    const cluster = await startLogCluster(open, {});
    const leader = await cluster.leader();
    await write(cluster, leader, large);
    cluster.maxMessageBytes.set('d', 10_000);
    await cluster.start('d', { ...SMALL, members: {} });
    await cluster.settled(leader.node.changeMembers({ type: 'add', member: { id: 'd', address: null }, as: 'voter' }));
    await cluster.until('the line', () => cluster.get('d').notebook.lines.length === 1);
    expect(leader.node.status().members).toEqual(['a', 'b', 'c', 'd']);
  });
});
