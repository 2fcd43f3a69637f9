import { describe, expect, it, onTestFinished } from 'vitest';
import { openStoreReplica, openStoreReplicaOn } from '../../../src/entries/coordination/embedded.ts';
import type { LogNodeOptions } from '../../../src/entries/host.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { defineState, map, openReplica, openReplicaOn } from '../../../src/entries/state.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { line, Notebook, startLogCluster, type LogCluster, type MemberOptions } from '../../support/log-cluster.ts';
import { catchWarnings } from '../../support/warnings.ts';

type Options = LogNodeOptions<string> & { readonly electionTimeoutMs?: number; readonly leaseReads?: boolean };
type Node = RaftNode<string> | ZabNode<string> | MultiPaxosNode<string>;

const protocols: [string, (options: Options) => Promise<Node>][] = [
  ['Raft', (options) => RaftNode.open(options)],
  ['Zab', (options) => ZabNode.open(options)],
  ['Multi-Paxos', (options) => MultiPaxosNode.open(options)],
];

const members = { a: null };
const b = { id: 'b', address: null };

/** Node options with a clock that never advances. */
const nodeOptions = () => ({
  transport: new MemoryNetwork().transport('a'),
  journal: new MemoryJournal(),
  clock: new VirtualClock(),
});

const nextEvent = (node: object, event: 'leader' | 'role'): Promise<unknown> =>
  new Promise((resolve) => (node as RaftNode).once(event, (...args) => resolve(args[0])));

describe.each(protocols)('%s: the only voter', (_, open) => {
  const start = (options: MemberOptions<Options> & { readonly ids?: string[] }): Promise<LogCluster<Node, Options>> =>
    startLogCluster<Node, Options>(open, options);

  async function openAlone(stateMachine = new Notebook()): Promise<Node> {
    const node = await open({ ...nodeOptions(), members, stateMachine });
    onTestFinished(() => node.close());
    return node;
  }

  it('accepts a proposal immediately after opening', async () => {
    const node = await openAlone();
    expect(await node.propose(line('one'))).toBe('1: one');
  });

  it.each(['read', 'ready'] as const)('resolves `%s()` immediately after opening', async (call) => {
    const node = await openAlone();
    await node[call]();
    expect(node.status()).toMatchObject({ role: 'leader', leader: 'a', problems: [] });
  });

  it('emits `leader` and `role` to listeners added right after opening', async () => {
    const node = await openAlone();
    const args = await Promise.all([nextEvent(node, 'leader'), nextEvent(node, 'role')]);
    expect(args).toMatchObject(['a', { role: 'leader', leader: 'a' }]);
  });

  it('starts a new log with `firstCommand`', async () => {
    const node = await openAlone(Object.assign(new Notebook(), { firstCommand: () => line('first') }));
    expect(await node.propose(line('one'))).toBe('2: one');
  });

  it.each([false, true])('becomes leader immediately after a restart (leaseReads: %s)', async (leaseReads) => {
    const cluster = await start({ ids: ['a'], leaseReads });
    await cluster.get('a').node.propose(line('one'));
    await cluster.stop('a');
    const { node, notebook } = await cluster.start('a');
    await node.read();
    expect(notebook.lines).toEqual(['one']);
    expect(await node.propose(line('two'))).toBe('2: two');
  });

  it('becomes leader immediately, while a learner or joining node stays a follower', async () => {
    const cluster = await start({ ids: ['a'] });
    const joining = await cluster.start('b', { members: {} });
    await cluster.run(0);
    expect(joining.node.status()).toMatchObject({ role: 'follower', leader: null });
    await cluster.settled(cluster.get('a').node.changeMembers({ type: 'add', member: b, role: 'learner' }));
    await cluster.run(50);
    await cluster.stop('a');
    await cluster.stop('b');
    const learner = await cluster.start('b', { members: {} });
    await cluster.run(0);
    expect(learner.node.status()).toMatchObject({ role: 'follower', leader: null });
    const { node } = await cluster.start('a');
    expect(await node.propose(line('one'))).toBe('1: one');
  });

  it('waits for an election once there are other voters, whatever `members` says', async () => {
    const cluster = await start({ ids: ['a'] });
    await cluster.start('b', { members: {} });
    await cluster.settled(cluster.get('a').node.changeMembers({ type: 'add', member: b }));
    await cluster.run(50);
    await cluster.stop('a');
    const { node } = await cluster.start('a');
    await cluster.run(0);
    expect(node.status()).toMatchObject({ role: 'follower', leader: null });
  });

  it('fails with `journal-lost` if it is wiped and bootstraps again after the cluster has grown', async () => {
    const cluster = await start({ ids: ['a'] });
    for (const id of ['b', 'c']) {
      await cluster.start(id, { members: {} });
      await cluster.settled(cluster.get('a').node.changeMembers({ type: 'add', member: { id, address: null } }));
    }
    await cluster.run(50);
    await cluster.stop('a');
    cluster.wipe('a');
    const leader = await cluster.leader();
    const { node } = await cluster.start('a');
    (node as unknown as RaftNode).on('failed', () => {});
    await cluster.run(500);
    expect(node.status().failed?.cause).toMatchObject({ code: 'journal-lost' });
    expect(await cluster.settled(leader.node.propose(line('one')))).toBe('1: one');
  });

  it.each([
    [false, 'leader'],
    [true, 'follower'],
  ])('with `leaseReads` %s, restarts as %s after the former leader has left the cluster', async (leaseReads, role) => {
    catchWarnings();
    const cluster = await start({ ids: ['a', 'b'], leaseReads });
    const leader = await cluster.leader();
    const other = cluster.others(leader.id)[0]!;
    await cluster.settled(leader.node.changeMembers({ type: 'remove', member: leader.id }));
    await cluster.run(5);
    await cluster.stop(leader.id);
    await cluster.stop(other);
    const { node } = await cluster.start(other);
    await cluster.run(0);
    expect(node.status().role).toBe(role);
    await cluster.settled(node.ready());
  });
});

describe('a single-member cluster whose clock never advances', () => {
  const state = defineState(
    { seats: map<string, boolean>() },
    { hold: ({ seats }, id: string) => void seats.set(id, true) },
  );

  it('a Raft replica emits `leader` and applies a command', async () => {
    await using replica = await openReplica({ ...nodeOptions(), members, state });
    expect(await Promise.all([nextEvent(replica.node, 'leader'), replica.state.hold('1A')])).toEqual(['a', undefined]);
  });

  it('a Multi-Paxos replica emits `leader` and applies a command', async () => {
    await using replica = await openReplicaOn({ ...nodeOptions(), state }, (options) =>
      MultiPaxosNode.open({ ...options, members }),
    );
    expect(await Promise.all([nextEvent(replica.node, 'leader'), replica.state.hold('1A')])).toEqual(['a', undefined]);
  });

  it('a Raft store emits `leader` and accepts a write', async () => {
    await using store = await openStoreReplica({ ...nodeOptions(), members });
    expect(await nextEvent(store.node, 'leader')).toBe('a');
    await store.put('key', 'value');
  });

  it('a Multi-Paxos store emits `leader` and accepts a write', async () => {
    await using store = await openStoreReplicaOn(nodeOptions(), (options) =>
      MultiPaxosNode.open({ ...options, members }),
    );
    expect(await nextEvent(store.node, 'leader')).toBe('a');
    await store.put('key', 'value');
  });
});
