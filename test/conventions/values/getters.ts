// The instances and arguments with which `values.system.test.ts` reads each property and method that returns data.
import { DatabaseSync } from 'node:sqlite';
import * as balancer from '../../../src/entries/balancer.ts';
import * as c from '../../../src/entries/coordination.ts';
import { Histogram } from '../../../src/entries/core.ts';
import { NginxRing } from '../../../src/entries/hashing.ts';
import { ketamaRing } from '../../../src/entries/hashing/node.ts';
import { memoryJobs } from '../../../src/entries/jobs/embedded.ts';
import { Membership } from '../../../src/entries/membership.ts';
import { document, MergeState } from '../../../src/entries/merge.ts';
import { RangeSet } from '../../../src/entries/merge/ranges.ts';
import { MultiPaxosNode, PaxosNode, RegisterNode } from '../../../src/entries/paxos.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { memoryStreams } from '../../../src/entries/stream.ts';
import { Outbox, sqliteDatabase } from '../../../src/entries/transaction.ts';
import { CommitNode } from '../../../src/entries/transaction/commit.ts';
import { memoryNodeOptions, noopStateMachine } from '../../host/log/house-scenes.ts';
import type { RowFixture } from '../table.ts';

const bytes = Uint8Array.of(1);
const instance = { address: 'a:1', metadata: { zone: 'a' } };
const gpid = { ip: '10.0.0.1', port: 1, startTimeUs: 1, pid: 1 };

/** Resolves with a part after it has been used. */
async function used<Part>(created: Part | Promise<Part>, use: (part: Part) => unknown): Promise<Part> {
  const part = await created;
  await use(part);
  return part;
}

const streamOf = ({ keep }: RowFixture) =>
  used(keep(memoryStreams()).stream('a'), (stream) => stream.append({ data: 1 }));

/** Instances that hold data. Any other instance comes from `make` in `tables`. */
export const INSTANCES: Readonly<Record<string, (fixture: RowFixture) => unknown>> = {
  Histogram: () => new Histogram([1]),
  NginxRing: () => new NginxRing(['a']),
  ketamaRing: () => ketamaRing(['a']),
  RangeSet: () => new RangeSet(),
  Registration: ({ keep }) => new c.Registry(keep(c.memoryStore())).register('a', instance),
  Queue: ({ keep }) => used(keep(memoryJobs()).queue('a'), (queue) => queue.add([1], { id: 'a' })),
  Worker: ({ keep }) =>
    keep(memoryJobs())
      .queue('a')
      .work(() => {}),
  Stream: (fixture) => streamOf(fixture),
  Consumer: async (fixture) => (await streamOf(fixture)).consume('a', () => {}),
  Group: async (fixture) => (await streamOf(fixture)).group('a'),
  async Relay() {
    const outbox = new Outbox(sqliteDatabase(new DatabaseSync(':memory:')));
    await outbox.createTable();
    return outbox.relay(() => {});
  },
  MergedDocument() {
    const { data } = new MergeState({ text: document((updates) => updates[0]!) }, { id: 'a' });
    return used(data.text, (text) => text.update(bytes));
  },
  AgentWeights: () => new balancer.AgentWeights(new balancer.RoundRobin()),
  LeastConnections: () => new balancer.LeastConnections(),
  NginxLeastConnections: () => new balancer.NginxLeastConnections(),
  SmoothWeightedRoundRobin: () => new balancer.SmoothWeightedRoundRobin(),
  PaxosNode: () => used(PaxosNode.open(memoryNodeOptions('a')), (node) => node.propose(bytes)),
  RegisterNode: () =>
    used(RegisterNode.open({ ...memoryNodeOptions('a'), changes: { set: () => [1] } }), (node) =>
      node.change('a', 'set'),
    ),
  MultiPaxosNode: () =>
    used(MultiPaxosNode.open({ ...memoryNodeOptions('a'), stateMachine: noopStateMachine }), (node) => node.ready()),
  CommitNode() {
    const participant = { prepare: () => 'yes' as const, commit() {}, abort() {} };
    const { transport, journal } = memoryNodeOptions('a');
    return used(CommitNode.open({ transport, journal, participant }), (node) => node.commit('t', ['a']));
  },
  memoryStore: () => used(c.memoryStore(), (store) => store.put('a', bytes)),
  Registry: ({ keep }) => used(new c.Registry(keep(c.memoryStore())), (one) => one.register('a', instance).then(keep)),
  MemberRegistry({ keep }) {
    const member = keep(new Membership({ transport: memoryNodeOptions('a').transport, gpid }));
    return used(new c.MemberRegistry(member), (registry) => registry.register('a', instance));
  },
  Mutex: ({ keep }) => used(new c.Mutex(keep(c.memoryStore()), 'a'), async (mutex) => (await mutex.lock()).release()),
  Fence: () => new c.Fence(),
  MemoryJournal: () => used(new MemoryJournal(), (journal) => journal.append([{ group: 'a', index: 1, data: bytes }])),
};

/** The arguments of methods, by name. Other methods are called without arguments. */
export const ARGUMENTS: Readonly<Record<string, readonly unknown[]>> = {
  ...Object.fromEntries(
    'stateOf locate member peer consume look get list ownerOf load'.split(' ').map((name) => [name, ['a']]),
  ),
  getN: ['a', 1],
  shard: [0],
  pickRead: [() => 0],
  pickWrite: [() => 0],
  'PaxosNode.propose': [bytes],
  'Queue.list': ['waiting'],
  'Queue.add': [1],
  'Queue.addMany': [[{ input: 1 }]],
  'Queue.whyWaiting': [[]],
  'Stream.append': [{ data: 1 }],
};

/** The getters that are not read, by reason: `Export.getter`, all of an `Export`, or a `.getter` of any export. */
export const EXEMPT_GETTERS: Readonly<Record<string, string>> = {
  'protocol machines and their parts document that they return their live state': `
    BaseMachine CausalBroadcastMachine HeartbeatMachine MembershipMachine RaftMachine ZabMachine PrimaryBackupMachine
    MultiPaxosMachine PaxosMachine RegisterMachine create createMultiPaxos createFastPaxos createPaxos twoPhaseCommit
    paxosCommit threePhaseCommit threePhaseCommitThatMaySplit`,
  'a building block for custom nodes, engines and policies, which its owner does not expose': `
    ChannelDriver Lru Sieve WTinyLfu gcra slidingCounter
    slidingLog LeaderRoute.propose withSessions.apply storeGroups memorySegmentFiles DecisionTable replicatedDecisions
    replicatedTransactions MemoryTransactionStore TransactionTable positionsOf counter.reader OutgoingCall`,
  'only a node calls its methods, and `db` is a connection': `sqliteStateMachine`,
  'it returns views of a buffer, as documented': `ByteReader ByteWriter .encodeShared`,
  'the journal contract forbids changing a record, so that the log copies no entry': `
    MemoryJournal.read openFileJournal.read EncryptedJournal.read .readCheckpoint`,
  'a readonly constant that describes the part': `
    .caps .rule .metrics .labels .commands .parts .ids Strategy uniformStrategy optimalStrategy Simulation`,
  'it returns the moves that it was given, and the same step each time, which programs compare by identity': `Rebalancer`,
  'a view with methods, or functions': `.data .service openApp.state defineModel HeldLocks lockAll`,
  'a new value, which is computed from the arguments or from other getters': `
    .receive .keys .encode .verdict .read countLines expressRateLimitStore SimulatedDisk casRegisterModel keyValueModel
    lockModel registerModel queueModel .backUp .rotateKey .previous .enqueue`,
  'a new value, which is decoded from the response of a server or a database': `
    .clusterStatus .queues .failing .about .recover .report AgentClient TransactionOperator HalfMessages.status
    Notifications.status Outbox.status dnsEndpoints kubernetesEndpoints openStoreClient openStoreReplica
    openStoreReplicaOn connectStore connectEtcd connectConsul connectPostgres connectZooKeeper connectRedis connectNats
    sqlStore connectPostgresJobs`,
  'another row reads the same code': `
    Config DnsEndpoints SharedRateLimiter WrappedPolicy KubernetesEndpoints GroupMember Agent RpcServer GrpcServer
    RpcClient GrpcClient SqlJobs Shards SqlStreams FileJournal Ring Layer newerMap MergeReplica BalancedFetch wrap openStreamsClient openStreamsReplica connectStreams
    Entities sqlStreams.streams connectPostgresStreams connectRedisStreams connectNatsStreams`,
  'it returns the values of users, and has a row in values.test.ts': `
    Settings Aggregate MergedMultiRegister .query .run inDatabase Tasks.get`,
};

/** The generic exports that have no row in `values.test.ts`, by reason. */
export const EXEMPT_GENERICS: Readonly<Record<string, string>> = {
  'a collection that holds references, as a Map does': `Cache Secret secret`,
  'it has a test in values-edits.test.ts': `Hints`,
  'a pure function, or a wrapper that passes a value on within one call': `
    dottedValues
    mergeDotted writeDotted resultOf gather readRepair sloppyQuorum pickExcept retrying hedged Fallback
    wrap WrappedPolicy fake authentication groupByContent connectionOf openReplicaRouter upcasting expiresAt`,
  'the type parameter is the context of a pick, which is not kept': `
    ConsistentHashing NginxIpHash Layer HealthGate OutlierEjection Backups PreferLocal PriorityLevels SlowStart
    TwoLevels SessionTable CookieSessions ConnectionLimits`,
  'the type parameter is the source of metrics or events': `logEvents raftMetrics counter gauge histogram collector`,
  'a building block for custom nodes, which passes on its owner’s values': `
    BaseMachine ChannelDriver Driver LeaderRoute`,
  'commands are bytes, and the result comes from the local state machine; see the row of withSessions': `
    RaftNode ZabNode MultiPaxosNode PrimaryBackupNode AsyncPrimaryBackupNode sqliteStateMachine`,
  'it runs the code of another row': `
    Queue Stream Group MergedMap MergedMultiRegister MergedRegister MergeReplica openMergeReplica openClient openReplica openReplicaOn connect openMember openMemberOn openTestCluster
    openStoreReplicaOn openApp openTestApp implementSharded Projection consumeRabbitMq toRabbitMq`,
  'its state is a live view, which `evolve` may change in place': `MemoryProjection`,
  'its values are strings and numbers': `set MergedSet`,
  'a schema defines the values': `openConfig Config protobufService`,
  'a test tool, which works on the objects of the test': `
    machineCases SimulatedDisk explore exploreMachines always eventually sometimes formatPath defineModel shrink
    simulate Simulation checkLinearizability HistoryRecorder renderTimeline`,
};
