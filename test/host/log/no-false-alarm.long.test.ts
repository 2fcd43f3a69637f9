import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import { trySend, type Channel, type Transport } from '../../../src/core/transport.ts';
import type { LogNodeOptions } from '../../../src/entries/host.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { seedsFor } from '../../support/budget.ts';
import { line, startLogCluster, write, type LogCluster } from '../../support/log-cluster.ts';

type Options = LogNodeOptions<string> & {
  readonly trailingEntries?: number;
  readonly logMemoryBytes?: number;
  readonly leaseReads?: boolean;
};
type Node = RaftNode<string> | ZabNode<string> | MultiPaxosNode<string>;
type Cluster = LogCluster<Node, Options>;

const protocols: [string, (options: Options) => Promise<Node>][] = [
  ['Raft', (options) => RaftNode.open({ ...options, maxAppendBytes: 100 })],
  ['Zab', (options) => ZabNode.open({ ...options, maxAppendBytes: 100 })],
  ['Multi-Paxos', (options) => MultiPaxosNode.open({ ...options, maxAcceptBytes: 100 })],
];

/** Returns a proxy of `target` with some members overridden. */
function withOverrides<Target extends object>(target: Target, changed: Partial<Target>): Target {
  const get = (_: Target, key: string | symbol): unknown => {
    const value: unknown = changed[key as keyof Target] ?? target[key as keyof Target];
    return typeof value === 'function' ? value.bind(target) : value;
  };
  return new Proxy(target, { get });
}

/** Wraps a transport to delay and duplicate messages. Delayed messages are sent even if the sender has restarted. */
function unreliable(transport: Transport, cluster: () => Cluster | undefined, random: () => number): Transport {
  const channel = (name: string): Channel => {
    const real = transport.channel(name);
    const send: Channel['trySend'] = (to, message) => {
      const [rough, dice] = [cluster(), random()];
      if (rough === undefined || dice > 0.15) return trySend(real, to, message);
      rough.clock.after(random() ** 3 * 300, () => {
        const now = rough.running.get(transport.id)?.transport;
        if (now !== undefined) trySend(now.channel(name), to, message);
      });
      return dice < 0.08 ? trySend(real, to, message) : null;
    };
    return withOverrides(real, { trySend: send });
  };
  return withOverrides(transport, { channel });
}

describe.each(protocols)('%s', (_, open) => {
  const seeds = seedsFor(2, 200);

  it.each(seeds)('reports no journal error under network faults, restarts and rejoins (seed %i)', async (seed) => {
    const random = seededRandom(seed);
    const ids = [...(seed % 3 === 0 ? 'abcde' : 'abc')];
    const alarms: unknown[] = [];
    const rough: { cluster?: Cluster } = {};
    const cluster = await startLogCluster<Node, Options>(
      (options) => open({ ...options, transport: unreliable(options.transport, () => rough.cluster, random) }),
      {
        ids,
        trailingEntries: seed % 4,
        leaseReads: seed % 5 === 0,
        ...(seed % 2 === 0 && { logMemoryBytes: 1 }),
        onError: (error) => void (/^journal/.test((error as { code: string }).code) && alarms.push(error)),
      },
    );
    await write(cluster, await cluster.leader(), 'first');
    rough.cluster = cluster;
    const acknowledged: string[] = [];
    const ignore = (): void => {};
    /** Advances the clock while members propose, read and take snapshots. */
    const work = async (ms: number): Promise<void> => {
      for (let passed = 0; passed < ms; passed += 15) {
        for (const { node } of cluster.running.values()) {
          const text = String(random());
          if (node.status().role === 'leader') node.propose(line(text)).then(() => acknowledged.push(text), ignore);
          if (random() < 0.5) node.read().catch(ignore);
          if (random() < 0.03) node.snapshot().catch(ignore);
        }
        await cluster.run(15);
      }
    };
    const change = async (wanted: Parameters<Node['changeMembers']>[0]): Promise<void> => {
      for (let isDone = false; !isDone;) {
        const { node } = await cluster.leader(wanted.type === 'add' ? [wanted.member.id] : []);
        isDone = await cluster.settled(
          node.changeMembers(wanted).then(
            () => true,
            () => false,
          ),
        );
        await work(15);
      }
    };
    for (let step = 0; step < 12; step++) {
      const [id, dice] = [ids[Math.floor(random() * ids.length)]!, random()];
      if (dice < 0.3) cluster.isolate(id);
      else await cluster.stop(id);
      await work(random() * 250);
      if (dice > 0.8) {
        cluster.wipe(id);
        await change({ type: 'remove', member: id });
      }
      if (dice < 0.3) cluster.rejoin(id);
      else await cluster.start(id, { members: {} });
      if (dice > 0.8) await change({ type: 'add', member: { id, address: null }, as: 'voter' });
      await work(random() * 100);
    }
    delete rough.cluster;
    await cluster.run(400);
    const leader = await cluster.leader();
    await write(cluster, leader, 'last');
    await cluster.until('all have it', () => ids.every((id) => cluster.get(id).notebook.lines.at(-1) === 'last'));
    expect(alarms).toEqual([]);
    expect(acknowledged.filter((text) => !leader.notebook.lines.includes(text))).toEqual([]);
    for (const id of ids) expect(cluster.get(id).notebook.lines).toEqual(leader.notebook.lines);
  });
});
