import { describe, expect, it, vi } from 'vitest';
import { seededRandom } from '../../../src/entries/core.ts';
import type { LogNodeOptions } from '../../../src/entries/host.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode, seedNewCluster } from '../../../src/entries/raft.ts';
import { defineState, map } from '../../../src/entries/state.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { ClusterGate } from '../../../src/host/log/cluster-gate.ts';
import { CLUSTER_ID_KEY } from '../../../src/host/log/cluster-id.ts';
import { ClientCluster } from '../../../src/host/log/cluster-requests.ts';
import { internalsOf } from '../../../src/host/log/node-internals.ts';
import { openRequests } from '../../../src/host/requests/request.ts';
import { LeaderRoute, serveClients } from '../../../src/host/sessions/leader-route.ts';
import { leaderLogCodec } from '../../../src/raft/leader-log/message-codec.ts';
import { StateCluster } from '../../replication/state/cluster.ts';
import { seedsFor } from '../../support/budget.ts';
import { line, startLogCluster, write } from '../../support/log-cluster.ts';

type Options = LogNodeOptions<string> & { readonly heartbeatIntervalMs?: number };
type Node = RaftNode<string> | ZabNode<string> | MultiPaxosNode<string>;

const IDS = ['a', 'b', 'c'];

describe.each<[string, (options: Options) => Promise<Node>]>([
  ['Raft', (options) => RaftNode.open(options)],
  ['Zab', (options) => ZabNode.open(options)],
  ['Multi-Paxos', (options) => MultiPaxosNode.open(options)],
])('the cluster id with %s', (_, open) => {
  async function start(text: string, ids = IDS) {
    const onError = vi.fn();
    const cluster = await startLogCluster<Node, Options>(open, { ids, onError, heartbeatIntervalMs: 25 });
    await write(cluster, await cluster.leader(), text);
    await cluster.run(60);
    return Object.assign(cluster, {
      onError,
      idOf: (id: string) => internalsOf(cluster.get(id).node).clusterId!.final,
    });
  }

  it('reaches a new member, and survives a snapshot and a restart', async () => {
    const cluster = await start('x', ['a']);
    await cluster.start('b', { members: {} });
    await cluster.settled(cluster.get('a').node.changeMembers({ type: 'add', member: { id: 'b', address: null } }));
    await cluster.settled(cluster.get('b').node.snapshot());
    await cluster.stop('b');
    await cluster.start('b', { members: {} });
    expect(cluster.idOf('a')).toBeGreaterThan(0);
    expect(cluster.idOf('b')).toBe(cluster.idOf('a'));
  });

  it.each([true, false])(
    'the `journal-lost` error says whether the member has writes that the cluster lacks: %s',
    async (hasWritten) => {
      const cluster = await start('ours');
      const alone = await start('lost', ['a']);
      await alone.stop('a');
      await cluster.stop('a');
      const journal = new MemoryJournal(hasWritten ? { store: alone.store('a') } : {});
      const { node } = await cluster.start('a', { journal, members: { a: null } });
      await cluster.until('the failure', () => Boolean(node.status().failed));
      const [error] = cluster.onError.mock.calls.find(([{ code }]) => code === 'journal-lost')!;
      expect(String(error).includes('the cluster lacks')).toBe(hasWritten);
    },
  );

  it.each(seedsFor(1, 30))(
    "keeps clusters' data apart when a member gets an empty or foreign disk, seed %i",
    async (seed) => {
      const random = seededRandom(seed);
      const cluster = await start('ours');
      const other = await start('theirs');
      for (const id of IDS) await other.stop(id);
      const written = ['ours'];
      for (const fault of ['foreign', 'empty']) {
        const id = IDS[Math.floor(random() * IDS.length)]!;
        await cluster.stop(id);
        const journal = new MemoryJournal(fault === 'foreign' ? { store: other.store(id) } : {});
        const { notebook } = await cluster.start(id, { journal, members: { [id]: null } });
        await cluster.run(random() * 200);
        await write(cluster, await cluster.leader([id]), fault);
        written.push(fault);
        await cluster.run(60);
        expect(notebook.lines.filter((text) => text !== 'theirs')).toEqual([]);
        const reason = fault === 'foreign' ? 'other-cluster' : 'journal-lost';
        expect(cluster.get(id).node.status().problems[0]).toMatchObject({ reason });
        await cluster.stop(id);
        await cluster.start(id);
        await cluster.until('catch-up', () => cluster.get(id).notebook.lines.length >= written.length);
      }
      for (const id of IDS) expect(cluster.get(id).notebook.lines).toEqual(written);
      expect(cluster.onError).toHaveBeenCalledWith(expect.objectContaining({ code: 'wrong-cluster' }));
    },
  );

  it('a member rejects calls from a `LeaderRoute` that has used another cluster', async () => {
    const cluster = await start('x', ['a']);
    const { clock } = cluster;
    const serve = ({ transport, node } = cluster.get('a')) =>
      serveClients(openRequests(transport.channel('calls'), { clock }), node);
    const transport = cluster.network.transport('client');
    const requests = openRequests(transport.channel('calls'), { clock });
    const route = new LeaderRoute({ transport, requests, members: ['a'] });
    serve();
    await cluster.settled(route.propose(line('y')));
    await cluster.stop('a');
    cluster.wipe('a');
    serve(await cluster.start('a'));
    await cluster.run(5);
    expect(await cluster.failure(route.propose(line('z')))).toMatchObject({ code: 'not-served', outcome: 'failed' });
    expect(cluster.get('a').notebook.lines).toEqual([]);
  });
});

it('a restored cluster keeps its id', async () => {
  const cluster = await startLogCluster<Node, Options>((options) => RaftNode.open(options), { ids: ['a'] });
  const old = cluster.get('a');
  await write(cluster, old, 'x', 'y');
  await cluster.stop('a');
  const journal = new MemoryJournal();
  await seedNewCluster(old.journal, journal, { node: 'a', members: { a: null } });
  const { node } = await cluster.start('a', { journal });
  expect(internalsOf(node).clusterId!.matches(internalsOf(old.node).clusterId!.final!)).toBe(true);
});

describe('a client', () => {
  it('reports `wrong-cluster` when its single-member cluster is recreated with an empty journal', async () => {
    const state = defineState(
      { seats: map<string, string>() },
      { book: ({ seats }, user: string) => void seats.set('1A', user) },
      { owner: ({ seats }) => seats.get('1A') },
    );
    const cluster = new StateCluster<typeof state>();
    const bootstrap = () => cluster.open('a', state, { members: { a: null }, journal: new MemoryJournal() });
    const onError = vi.fn();
    await bootstrap();
    const client = cluster.client(state, { members: ['a'], onError, callTimeoutMs: 300 });
    await cluster.settled(client.state.book('ann'));
    await cluster.crash('a');
    const empty = await bootstrap();
    expect(String(await cluster.rejection(client.state.owner()))).toMatch(/cluster \w{12}, but .* cluster \w{12}/);
    await cluster.rejection(client.state.book('bob'));
    expect(empty.local.owner()).toBeUndefined();
    await cluster.clock.run(3000);
    await cluster.settled(client.state.book('cy'));
    expect(empty.local.owner()).toBe('cy');
    expect(onError.mock.calls).toMatchObject([[{ code: 'wrong-cluster' }]]);
  });

  it('adopts the first cluster id that a member reports, and ignores non-members', () => {
    const called = new ClientCluster(new Set(IDS), new VirtualClock());
    ['stranger', 'a', 'b'].forEach((id, i) => called.onClusterId(id, i + 1));
    expect(['stranger', 'a', 'b'].map((id) => called.expectedId(id))).toEqual([undefined, 2, 2]);
  });

  it.each([
    ['a1 a2 b2 c2', 2],
    ['a1 a2 b2 b2', 1],
    ['a1 a2 b3 c2', 1],
    ['a1 a2 b2 a1 c2', 1],
    ['a1 a2 b2 c2 a1', 2],
  ])('adopts a new cluster id only when all members report it (replies %s, expected id %i)', (answers, expected) => {
    const called = new ClientCluster(new Set(IDS), new VirtualClock());
    for (const answer of answers.split(' ')) called.onClusterId(answer[0]!, Number(answer[1]));
    expect(called.expectedId('a')).toBe(expected);
  });
});

describe('ClusterGate', () => {
  function open(stored: number, reign = 0) {
    const clock = new VirtualClock();
    const state = {
      leaderTerm: reign,
      leader: null as string | null,
      acquaintances: { [CLUSTER_ID_KEY]: String(stored) },
    };
    const report = vi.fn();
    const gate = new ClusterGate<{ type: string; entries?: unknown[] }>(
      {
        transport: { id: 'a' },
        clock,
        identity: '000000000007ff',
        electionTimeoutMs: 100,
        machine: { state: () => state },
        divergenceChecks: { leaderTerm: () => state.leaderTerm },
        senders: {
          isLeader: ({ type }) => type === 'append',
          isFollower: ({ type }) => type === 'reply',
          provesLoss: () => false,
        },
        currentMembers: () => IDS.map((id) => ({ id, address: null })),
      },
      report,
      (note) => (state.acquaintances[CLUSTER_ID_KEY] = note),
    );
    const hear = (from: string, type: string, $clusterId?: number) => gate.admits(from, { type }, { $clusterId });
    return { gate, clock, state, report, hear, noted: () => Number(state.acquaintances[CLUSTER_ID_KEY]) };
  }

  it('finalizes a proposed id only when all members have confirmed it in the current term', () => {
    const { hear, noted, state } = open(-5, 1);
    hear('b', 'reply', -5);
    hear('c', 'reply', -6);
    state.leaderTerm = 2;
    hear('c', 'reply', -5);
    expect(noted()).toBe(-5);
    hear('b', 'reply', -5);
    expect(noted()).toBe(5);
  });

  it('lets a leader adopt a final id from a follower, but not from a non-member', () => {
    const { gate, hear, noted } = open(0, 1);
    expect(gate.id.stamp).toBe(-7);
    hear('z', 'reply', 4);
    hear('b', 'reply', 5);
    expect(noted()).toBe(5);
  });

  it("confirms the leader's proposed id only once it is durable", async () => {
    const { gate, hear } = open(0);
    hear('b', 'append', -5);
    hear('c', 'vote', 6);
    const append = gate.id.watch(Promise.resolve());
    expect(gate.id.stamp).toBe(0);
    await append;
    expect(gate.id).toMatchObject({ stamp: -5, final: undefined });
    expect([5, 6].map((id) => gate.id.matches(id))).toEqual([true, false]);
  });

  it('does not replace a final id that is being written', () => {
    const { hear, noted } = open(0);
    hear('b', 'append', 5);
    hear('c', 'append', -6);
    expect(noted()).toBe(5);
  });

  it('reports the id to clients only while the member has a leader', () => {
    const { gate, state } = open(5);
    expect(gate.id.advertised).toBeUndefined();
    state.leader = 'b';
    expect(gate.id.advertised).toBe(5);
  });

  it('rejects a peer with a different final cluster id, and lists it for ten election timeouts', async () => {
    const { gate, hear, report, clock } = open(5);
    expect([undefined, 0, -6, 5, 6, 6].filter((stamp) => !hear('b', 'append', stamp))).toEqual([6, 6]);
    expect(report).toHaveBeenCalledOnce();
    await clock.run(999);
    expect(gate.problems).toMatchObject([{ member: 'b', reason: 'other-cluster' }]);
    await clock.run(1);
    expect(gate.problems).toEqual([]);
  });

  it('tracks at most 256 senders from other clusters', () => {
    const { gate, hear } = open(5);
    for (let i = 0; i < 256; i++) hear(`n${i}`, 'vote', 6);
    expect(gate.problems).toHaveLength(256);
    hear('last', 'vote', 6);
    expect(gate.problems).toHaveLength(1);
  });

  it('sends the cluster id in the binary format', () => {
    const { gate } = open(5);
    const codec = leaderLogCodec();
    const entries = Array.from({ length: 20 }, (_, i) => ({ type: 'noop', index: i + 1, term: 1, data: null }));
    const append = {
      type: 'appendEntries',
      term: 1,
      prevLogIndex: 0,
      prevLogTerm: 0,
      leaderCommit: 0,
      round: 0,
      entries,
    };
    const sent = (to: string) => codec.encode(gate.stamp(to, append));
    expect(sent('b')[0]).toBe(0x7f);
    expect(codec.decode(sent('b'))).toEqual({ ...append, $clusterId: 5 });
  });
});
