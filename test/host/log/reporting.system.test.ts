import { describe, expect, it, vi } from 'vitest';
import { unlessAborted } from '../../../src/core/waiting/index.ts';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import { openRequests, type LogNodeOptions } from '../../../src/entries/host.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { uncaughtDuring } from '../../raft/node-cluster.ts';
import { openOnStore } from '../../services/primary-backup/node-store.ts';
import {
  line,
  numberedLines,
  Notebook,
  startLogCluster,
  write,
  type MemberOptions,
} from '../../support/log-cluster.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { memoryNodeOptions } from './house-scenes.ts';

type Node = RaftNode<string>;
type Options = LogNodeOptions<string> & { readonly trailingEntries?: number; readonly maxTrailingEntries?: number };

const raft = (options: Options): Promise<Node> => RaftNode.open(options);
const zab = (options: Options) => ZabNode.open(options) as Promise<unknown> as Promise<Node>;
const primaryBackup = (options: Options) => openOnStore(options) as Promise<unknown> as Promise<Node>;
const multiPaxos = (options: Options) => MultiPaxosNode.open(options) as Promise<unknown> as Promise<Node>;

describe.each([
  ['Raft', raft, { forwardProposals: true }],
  ['Zab', zab, { forwardProposals: true }],
  ['primary-backup', primaryBackup, { forwardProposals: true }],
  ['Multi-Paxos', multiPaxos, {}],
])('a %s node', (_, open, withSecondChannel) => {
  async function start(options: MemberOptions<Options> = {}) {
    const onError = vi.fn();
    const cluster = await startLogCluster<Node, Options>(open, { onError, ...options });
    const leader = await cluster.leader();
    await write(cluster, leader, 'first');
    return { cluster, leader, onError, follower: cluster.others(leader.id)[0]! };
  }
  const diskFull = new Error('no room');

  it('reports a failed automatic snapshot to `onError` unless there is a `snapshotFailed` listener', async () => {
    const { cluster, leader, onError } = await start({ snapshotEveryEntries: 10 });
    vi.spyOn(leader.journal, 'checkpoint').mockRejectedValue(diskFull);
    expect(await cluster.failure(leader.node.snapshot())).toBe(diskFull);
    expect(onError).not.toHaveBeenCalled();
    await write(cluster, leader, ...numberedLines(21));
    expect(onError.mock.calls).toEqual([[diskFull], [diskFull]]);
    leader.node.on('snapshotFailed', () => {});
    await write(cluster, leader, ...numberedLines(10));
    expect(onError).toHaveBeenCalledTimes(2);
  });

  it("reports a failure to store the leader's snapshot, and requests it again", async () => {
    const { cluster, leader, onError, follower } = await start({ trailingEntries: 0, maxTrailingEntries: 0 });
    cluster.isolate(follower);
    await write(cluster, leader, ...numberedLines(5));
    for (const id of cluster.others(follower)) await cluster.settled(cluster.get(id).node.snapshot());
    vi.spyOn(cluster.get(follower).journal, 'checkpoint').mockRejectedValueOnce(diskFull);
    cluster.rejoin(follower);
    await cluster.until('it has all', () => cluster.get(follower).notebook.lines.length === 6);
    expect(onError.mock.calls).toEqual([[diskFull]]);
  });

  it('passes its failure to `onError` and throws it if it has no listener, and lists it in `problems`', async () => {
    const { cluster, leader, onError } = await start();
    leader.notebook.beforeApply = () => Promise.reject(new QuorateError('malformed', 'install the new program'));
    (leader.node as RaftNode).removeAllListeners('failed');
    const uncaught = await uncaughtDuring(async () => {
      expect(await cluster.failure(leader.node.propose(line('x')))).toMatchObject({ code: 'node-failed' });
    });
    const error = { code: 'state-machine', message: expect.stringMatching(/install the new program$/) };
    expect(uncaught).toMatchObject([error]);
    expect(onError.mock.calls).toMatchObject([[error]]);
    expect(leader.node.status().problems).toMatchObject([{ reason: 'failed' }]);
  });

  it('reports no error on failover, and counts leader changes and proposals', async () => {
    const { cluster, leader, onError } = await start();
    await cluster.stop(leader.id);
    const next = await cluster.leader();
    await write(cluster, next, 'one', 'two');
    expect(onError).not.toHaveBeenCalled();
    expect(next.node.status().metrics).toMatchObject({ leaderChanges: 2, proposalSeconds: { count: 2 } });
  });

  it("accepts a request handler's context as call options without a warning", async () => {
    const { cluster, leader } = await start();
    const [warnings, { clock }] = [catchWarnings(), cluster];
    openRequests(leader.transport.channel('c'), { clock, handler: (_, context) => leader.node.read(context) });
    await cluster.settled(openRequests(cluster.network.transport('z').channel('c'), { clock }).request(leader.id, 1));
    expect(warnings).toEqual([]);
  });

  it.each([
    [{ stateMachine: Object.assign(new Notebook(), { firstCommand: () => 'text' }) }, 'firstCommand'],
    [
      { transport: new MemoryNetwork({ codec: messagePackCodec() }).transport('a', { maxMessageBytes: 1000 }) },
      'fits into one message',
    ],
  ])('releases all its channels when `open()` fails: case %#', async (wrong, message) => {
    const options = { ...memoryNodeOptions('a'), stateMachine: new Notebook(), ...withSecondChannel };
    await expect(open({ ...options, ...(wrong as object) })).rejects.toThrow(message);
    await (await open(options)).close();
  });
});

it('a handler aborted by its caller is not reported to `onError`', async () => {
  const [network, onError, giveUp] = [new MemoryNetwork(), vi.fn(), new AbortController()];
  await using server = openRequests(network.transport('a').channel('c'), { onError });
  server.serve((_, { signal }) => (giveUp.abort(), unlessAborted(new Promise(() => {}), signal)));
  await using client = openRequests(network.transport('b').channel('c'));
  await client.request('a', 1, { signal: giveUp.signal }).catch(() => {});
  await expect.poll(() => server.status()).toMatchObject({ served: 1, serving: 0 });
  expect(onError).not.toHaveBeenCalled();
});
