// Programs that pass arrays and objects, and use the part afterwards.
import { DatabaseSync } from 'node:sqlite';
import * as balancer from '../../../src/entries/balancer.ts';
import * as layers from '../../../src/entries/balancer/layers.ts';
import { FleetCache } from '../../../src/entries/cache/fleet.ts';
import { HybridClock } from '../../../src/entries/clock.ts';
import { CausalBroadcast } from '../../../src/entries/clock/broadcast.ts';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import * as c from '../../../src/entries/coordination.ts';
import { openStoreReplica, transact } from '../../../src/entries/coordination/embedded.ts';
import { Histogram } from '../../../src/entries/core.ts';
import { Heartbeats } from '../../../src/entries/detector/heartbeats.ts';
import * as hashing from '../../../src/entries/hashing.ts';
import { ShardMap } from '../../../src/entries/hashing/sharding.ts';
import { memoryJobs } from '../../../src/entries/jobs/embedded.ts';
import { Membership } from '../../../src/entries/membership.ts';
import { counter } from '../../../src/entries/merge.ts';
import { openMergeReplica } from '../../../src/entries/merge/replica.ts';
import * as metrics from '../../../src/entries/metrics.ts';
import { MultiPaxosNode, PaxosNode, RegisterNode } from '../../../src/entries/paxos.ts';
import * as quorum from '../../../src/entries/quorum.ts';
import { Strategy } from '../../../src/entries/quorum/analysis.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import * as rpc from '../../../src/entries/rpc.ts';
import { defineState, openClient, openReplica } from '../../../src/entries/state.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { Aggregate, memoryStreams } from '../../../src/entries/stream.ts';
import * as t from '../../../src/entries/transaction.ts';
import { CommitNode } from '../../../src/entries/transaction/commit.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { memoryNodeOptions, noopStateMachine } from '../../host/log/house-scenes.ts';
import { nextTurn } from '../../support/next-turn.ts';
import type { Loans } from './rule.ts';

const transport = () => new MemoryNetwork().transport('a');
const gpid = { ip: '10.0.0.1', port: 1, startTimeUs: 1, pid: 1 };
const sqlite = () => t.sqliteDatabase(new DatabaseSync(':memory:'));
/** Resolves with a part in a later turn of the event loop. */
const later = async <Part>(part: Part): Promise<Part> => (await nextTurn(), part);

const STRATEGIES = [balancer.RoundRobin, balancer.WeightedRandom, balancer.PeakEwma, balancer.StaticRoundRobin];
const HASHES = [hashing.HashRing, hashing.JumpHash, hashing.Maglev, hashing.MementoHash, hashing.RendezvousHash];

const balancing: Loans = {
  async 'the servers of a strategy'(lend) {
    const all = await later(STRATEGIES.map((Type) => new Type(lend({ a: 1, b: 2 }))));
    return all.map((one) => [one.pick().node, one.nodes]);
  },
  async 'the servers of `replaceNodes`'(lend) {
    const gate = new layers.HealthGate(new balancer.RoundRobin());
    balancer.replaceNodes(gate, lend(['a', 'b']));
    return (await later(gate)).pick().node;
  },
  async 'the nodes of a hash'(lend) {
    const all = await later(HASHES.map((Type) => new Type(lend(['a', 'b']))));
    return all.map((one) => [one.get('k'), one.nodes]);
  },
  async 'the bounds, nodes and JSON of a shard map'(lend) {
    const map = ShardMap.byRange(lend(['m']))
      .assign(0, lend(['a']))
      .assign(1, lend(['a']));
    const copy = await later(ShardMap.from(lend(map.toJSON())));
    return [map.toJSON(), copy.locate('k')];
  },
  async 'the members of a quorum system'(lend) {
    const systems = [
      quorum.majority(lend(['a', 'b', 'c'])),
      quorum.weighted(lend({ a: 1, b: 2 })),
      quorum.grid(
        lend([
          ['a', 'b'],
          ['c', 'd'],
        ]),
      ),
    ];
    return await later(systems);
  },
  async 'the quorums and capacities of a strategy'(lend) {
    const [reads, members] = [lend([[['a'], 1]] as const), lend({ a: { latencyMs: 1 } })];
    const strategy = await later(new Strategy({ system: quorum.majority(['a']), reads, members }));
    return [strategy.reads, strategy.latencyMs()];
  },
};

const LOGS = [RaftNode, ZabNode, MultiPaxosNode];

const replication: Loans = {
  async 'the members and the membership change of a log'(lend, { keep }) {
    for (const Type of LOGS) {
      const options = { ...memoryNodeOptions('a'), members: lend({ a: null }), stateMachine: noopStateMachine };
      const node = keep(await Type.open(options));
      await node.ready();
      await node.changeMembers(lend({ type: 'add', member: { id: 'b', address: null }, role: 'learner' } as const));
      node.status();
    }
  },
  async 'the members of a Paxos node and of registers'(lend, { keep }) {
    const paxos = keep(await PaxosNode.open({ ...memoryNodeOptions('a'), members: lend({ a: null }) }));
    const changes = { set: () => 1 };
    const registers = keep(await RegisterNode.open({ ...memoryNodeOptions('a'), members: lend({ a: null }), changes }));
    await registers.change('k', 'set', undefined, { once: lend({ client: 'c', sequence: 1 }) });
    return [await paxos.propose(Uint8Array.of(1)), paxos.status()];
  },
  async 'the members of a client, a merge replica, a broadcast, a cache and heartbeats'(lend, { keep }) {
    const members = () => lend(['a']);
    keep(openClient({ transport: transport(), members: lend(['b']), state: defineState({}, {}) }));
    const broadcast = keep(new CausalBroadcast({ transport: transport(), members: members() }));
    const cache = keep(new FleetCache({ ttlMs: Infinity, transport: transport(), members: members(), load: () => 1 }));
    const heartbeats = keep(new Heartbeats({ transport: transport(), gpid }));
    const replica = keep(
      await openMergeReplica({ transport: transport(), members: lend({ a: null }), shape: { n: counter() } }),
    );
    broadcast.setMembers(members());
    replica.setMembers(lend({ a: null }));
    await later(broadcast.send(1));
    return [await cache.fetch('k'), cache.status(), replica.status(), heartbeats.status()];
  },
  async 'the argument of a command and of a query, from the client of a state'(lend, { keep }) {
    const [network, state] = [
      new MemoryNetwork({ codec: messagePackCodec() }),
      defineState({}, { echo: (_, list: number[]) => list }, { size: (_, list: number[]) => list.length }),
    ];
    const client = keep(openClient({ transport: network.transport('client'), members: ['a'], state }));
    keep(await openReplica({ ...memoryNodeOptions('a', ['a'], network), state }));
    const { echo, size } = client.state;
    return Promise.all([echo(lend([1])), size(lend([2]))]);
  },
  async 'a transaction of an embedded store'(lend, { keep }) {
    const store = keep(await openStoreReplica(memoryNodeOptions('a')));
    return transact(store, lend({ then: [{ put: 'k', value: 'v' }] }));
  },
  async 'the gpid, metadata, seeds and coordinate of a member'(lend, { keep }) {
    const member = keep(new Membership({ transport: transport(), gpid: lend(gpid), metadata: lend({ zone: 'a' }) }));
    member.setMetadata(lend({ zone: 'b' }));
    member.locate(lend([1, 2, 3]));
    await member.join(lend(['a']));
    return (await later(member)).status();
  },
  async 'the timestamp that a clock receives'(lend) {
    const clock = new HybridClock();
    clock.receive(lend({ ...clock.now() }));
    return (await later(clock)).last;
  },
  async 'the records of a journal'(lend) {
    const journal = new MemoryJournal();
    await journal.append(lend([{ group: 'g', index: 1, data: Uint8Array.of(1) }]));
    return journal.read('g', 1, 1);
  },
};

const services: Loans = {
  async 'a service instance and its changes'(lend, { keep }) {
    const member = keep(new Membership({ transport: transport(), gpid }));
    for (const registry of [new c.Registry(keep(c.memoryStore())), new c.MemberRegistry(member)]) {
      await using registration = await registry.register('api', lend({ address: 'a:1', metadata: { a: '1' } }));
      await registration.update(lend({ metadata: { a: '2' } }));
      await registration.drain();
    }
  },
  async 'the mutexes of `lockAll`'(lend, { keep }) {
    const store = keep(c.memoryStore());
    await using _held = await c.lockAll(lend([new c.Mutex(store, 'b'), new c.Mutex(store, 'a')]));
  },
  async 'the jobs, ids, children and rules of a queue'(lend, { keep }) {
    const queue = keep(memoryJobs()).queue('q', {
      keep: lend({ done: { maxCount: 5 } }),
      limits: lend({ rate: { limit: 5, windowMs: 10 } }),
    });
    await queue.addMany(lend([{ input: { a: 1 }, id: 'a' }]));
    await queue.add(1, { children: lend([queue.child(2)]) });
    for (const call of ['runNow', 'cancel', 'retry', 'remove'] as const) await queue[call](lend(['a']));
    const { id } = await queue.add(1);
    keep(queue.work(() => 1));
    return queue.result(id);
  },
  async 'the records and headers of a stream'(lend, { keep }) {
    const stream = keep(memoryStreams()).stream('s');
    await stream.append(lend([{ data: { a: 1 }, headers: { a: '1' } }]));
    return stream.read({ follow: false }).next();
  },
  async 'the headers of a command'(lend, { keep }) {
    const stream = keep(memoryStreams()).stream<number>('s', { versioned: true });
    const aggregate = new Aggregate(stream, { initial: () => 0, decide: () => 1, evolve: () => 1 });
    return aggregate.execute('k', null, { headers: lend({ a: '1' }) });
  },
  async 'the operation of a fence, and the message of an inbox or an outbox'(lend) {
    const database = sqlite();
    const [fence, inbox, outbox] = [new t.BranchFence(database), new t.Inbox(database), new t.Outbox(database)];
    const half = new t.HalfMessages({ producer: 'p', outbox, fence });
    for (const part of [fence, inbox, outbox, half]) await part.createTable();
    const operation = (name: string) => lend({ transaction: name, branch: 'b', operation: 'run' });
    await fence.run(operation('a'), () => 1);
    await fence.settle(operation('b'));
    await database.transaction((query) => fence.enter(query, { ...operation('c') }));
    await inbox.run(lend({ consumer: 'c', id: '1' }), () => 1);
    await half.send(lend({ key: 'k', body: { a: 1 } }), () => 1);
  },
  async 'the sagas of a coordinator'(lend, { keep }) {
    const saga = t.saga('s', () => 1);
    const coordinator = keep(t.openCoordinator({ store: new t.MemoryTransactionStore() }));
    coordinator.work(lend([saga]));
    return coordinator.run(saga, 'a');
  },
  async 'the participants of a commit'(lend, { keep }) {
    const participant = { prepare: () => 'yes' as const, commit() {}, abort() {} };
    const node = keep(await CommitNode.open({ transport: transport(), journal: new MemoryJournal(), participant }));
    return node.commit('t', lend(['a']));
  },
  async 'the services, middleware, servers and metadata of a call'(lend, { keep }) {
    const [network, service] = [new MemoryNetwork(), rpc.defineService('s', { run: rpc.method() })];
    const implemented = rpc.implement(service, { run() {} });
    const client = keep(rpc.rpcClient({ transport: network.transport('c'), servers: lend(['s']) }));
    keep(rpc.rpcServer({ services: lend([implemented]), middleware: lend([rpc.tracing()]) })).listen(
      network.transport('s'),
    );
    return (await later(client)).service(service).run(undefined, { metadata: lend({ a: '1' }) });
  },
  async 'the labels of metrics, and the limits of a histogram'(lend) {
    const all = new metrics.Metrics({ labels: lend({ zone: 'a' }) });
    const gauge = metrics.gauge('size', 'The size.', lend(['kind']), () => [['a', 1]]);
    all.add(
      metrics.collector(() => 1, [gauge]),
      lend({ name: 'a' }),
    );
    const histogram = await later(new Histogram(lend([1, 2])));
    return [all.render(), histogram.status()];
  },
};

export const loans: Loans = { ...balancing, ...replication, ...services };
