import { describe, expect, it, vi } from 'vitest';
import { NotReadyError, type LogNodeOptions } from '../../../src/entries/host.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { uncaughtDuring } from '../../raft/node-cluster.ts';
import { line, startLogCluster, write, type MemberOptions } from '../../support/log-cluster.ts';

type Options = LogNodeOptions<string> & { readonly stalledWriteMs?: number; readonly logMemoryBytes?: number };
type Node = RaftNode<string> | MultiPaxosNode<string>;

describe.each<[string, (options: Options) => Promise<Node>]>([
  ['Raft', (options) => RaftNode.open(options)],
  ['Multi-Paxos', (options) => MultiPaxosNode.open(options)],
])('a %s node', (_, open) => {
  async function start(options: MemberOptions<Options> = {}) {
    const onError = vi.fn();
    const cluster = await startLogCluster<Node, Options>(open, { ids: ['a'], onError, ...options });
    return { cluster, onError, ...cluster.get('a') };
  }
  const withAbsentMember = { members: { a: null, b: null } };

  it('becomes leader immediately if it is the only voter', async () => {
    const { node } = await start();
    expect(await node.propose(line('x'))).toBe('1: x');
    expect(node.status()).toMatchObject({ problems: [], metrics: { leaderChanges: 1 } });
  });

  it('takes a snapshot of a long log earlier if its id sorts later', async () => {
    const cluster = await startLogCluster<Node, Options>(open, { ids: ['a', 'b'], snapshotEveryEntries: 12_000 });
    const snapshots = ['a', 'b'].map((id) => vi.spyOn(cluster.get(id).notebook, 'snapshot'));
    const { node } = await cluster.leader();
    for (let batch = 0; batch < 11; batch++)
      await cluster.settled(Promise.all(Array.from({ length: 1000 }, () => node.propose(line('x')))));
    await cluster.run(50);
    expect(snapshots.map(({ mock }) => mock.calls.length)).toEqual([0, 1]);
  });

  it('lists its problems when `ready()` times out', async () => {
    const { cluster, node } = await start(withAbsentMember);
    expect(await cluster.failure(node.ready({ timeoutMs: 15 }))).toMatchObject({
      problems: [{ member: 'b', reason: 'never-up' }],
    });
  });

  it('rejects a pending `ready()` on abort or on close', async () => {
    const { cluster, node } = await start(withAbsentMember);
    const end = new AbortController();
    const waits = Promise.allSettled([node.ready({ signal: end.signal }), node.ready()]);
    end.abort('enough');
    await cluster.run(1);
    await node.close();
    await cluster.run(10);
    expect(cluster.timers.armed).toBe(0);
    expect(await waits).toMatchObject([{ reason: 'enough' }, { reason: { code: 'closed' } }]);
    expect(node.status().problems).toEqual([]);
  });

  it('throws a disk failure despite `onError`, steps down and rejects `ready()`', async () => {
    const { cluster, node, journal, onError } = await start();
    await node.ready();
    journal.beforeAppend = () => Promise.reject(new Error('broken'));
    (node as RaftNode).removeAllListeners('failed');
    const uncaught = await uncaughtDuring(async () => void (await cluster.failure(node.propose(line('x')))));
    expect(uncaught).toMatchObject([{ message: 'broken' }]);
    await expect(node.ready()).rejects.toThrow(NotReadyError);
    expect(node.status()).toMatchObject({ leader: null, problems: [{ reason: 'failed' }] });
    expect(onError).toHaveBeenCalledOnce();
  });

  it('reports `disk-stalled` only after `stalledWriteMs`', async () => {
    const { cluster, node, journal } = await start({ stalledWriteMs: 200 });
    await node.ready();
    journal.beforeAppend = () => new Promise(() => {});
    node.propose(line('x')).catch(() => {});
    await cluster.run(150);
    expect(node.status().problems).toEqual([]);
    await cluster.run(60);
    expect(node.status().problems[0]).toMatchObject({ reason: 'disk-stalled' });
  });

  it('rejects a failed `snapshot()` call without calling `onError`', async () => {
    const { cluster, node, notebook, onError } = await start();
    await write(cluster, cluster.get('a'), 'x');
    notebook.snapshot = () => {
      throw new Error('broken');
    };
    expect(await cluster.failure(node.snapshot())).toBeInstanceOf(Error);
    expect(onError).not.toHaveBeenCalled();
  });

  it('reports a failed automatic snapshot, even after a manual snapshot', async () => {
    const { cluster, node, notebook, onError } = await start({ snapshotEveryEntries: 5 });
    await write(cluster, cluster.get('a'), 'x');
    await cluster.settled(node.snapshot());
    notebook.snapshot = () => {
      throw new Error('broken');
    };
    await write(cluster, cluster.get('a'), ...'12345');
    expect(onError.mock.calls).toMatchObject([[{ message: 'broken' }]]);
  });

  it('accepts `timeoutMs: Infinity` in `ready()`', async () => {
    const { node } = await start();
    await expect(node.ready({ timeoutMs: Infinity })).resolves.toBeUndefined();
  });

  it('times out adding an unresponsive voter, then accepts the next change', async () => {
    const { cluster, node } = await start({ callTimeoutMs: 50 });
    await node.ready();
    const adding = node.changeMembers({ type: 'add', member: { id: 'b', address: null }, role: 'voter' });
    expect(String(await cluster.failure(adding))).toContain('b did not answer for 50 ms');
    await cluster.settled(node.changeMembers({ type: 'remove', member: 'b' }));
  });

  /** Makes the journal omit the second to last record of each longer read. */
  const openWithGaps = (options: Options) => {
    const read = options.journal.read.bind(options.journal);
    options.journal.read = async (...range) =>
      (await read(...range)).filter((_record, i, { length }) => i === 0 || i !== length - 2);
    return open(options);
  };

  it('sends a lagging follower the right commands if a journal read has a gap', async () => {
    const cluster = await startLogCluster<Node, Options>(openWithGaps, { logMemoryBytes: 0 });
    const leader = await cluster.leader();
    const follower = cluster.others(leader.id)[0]!;
    cluster.isolate(follower);
    await write(cluster, leader, ...'123456');
    cluster.rejoin(follower);
    await cluster.run(500);
    expect(cluster.get(follower).notebook.lines).toEqual([...'123456']);
  });

  it('applies all commands after a restart if a journal read has a gap', async () => {
    const cluster = await startLogCluster<Node, Options>(openWithGaps, { ids: ['a'], logMemoryBytes: 0 });
    await write(cluster, cluster.get('a'), ...'123456');
    await cluster.stop('a');
    const { node, notebook } = await cluster.start('a');
    await cluster.settled(node.ready());
    expect(notebook.lines).toEqual([...'123456']);
  });
});
