import { followEndpoints, RoundRobin } from '../../../src/entries/balancer.ts';
import { FleetCache } from '../../../src/entries/cache/fleet.ts';
import { CausalBroadcast } from '../../../src/entries/clock/broadcast.ts';
import type { FixedMembers, Members } from '../../../src/entries/core.ts';
import { Heartbeats } from '../../../src/entries/detector/heartbeats.ts';
import { HashRing } from '../../../src/entries/hashing.ts';
import { openRequests } from '../../../src/entries/host.ts';
import { LeaderRoute } from '../../../src/entries/host/sessions.ts';
import { balancedFetch, type ServerStatus } from '../../../src/entries/http.ts';
import { reverseProxy } from '../../../src/entries/http/node.ts';
import { tcpProxy } from '../../../src/entries/balancer/node.ts';
import { counter } from '../../../src/entries/merge.ts';
import { openMergeReplica } from '../../../src/entries/merge/replica.ts';
import { MultiPaxosNode, PaxosNode, RegisterNode } from '../../../src/entries/paxos.ts';
import { majority } from '../../../src/entries/quorum.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { rpcClient } from '../../../src/entries/rpc.ts';
import { grpcClient } from '../../../src/entries/rpc/grpc.ts';
import { defineState, openClient, openReplica } from '../../../src/entries/state.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { A, namesIn, type Consumer, type OpenConsumer, type Scene } from './scene.ts';
import { stateMachine } from './sources.ts';

function following(target: HashRing | RoundRobin, members: Members, { options }: Scene): Consumer {
  const controller = new AbortController();
  followEndpoints(target, members, { signal: controller.signal, onError: options.onError }).catch(() => {});
  return { names: () => target.nodes, close: () => controller.abort() };
}

/** The records of the table have each name as its own address, so the HTTP parts list the same names. */
function pool(open: (options: never) => { status(): ServerStatus[]; close(): unknown }): OpenConsumer {
  return (servers, { options }) => {
    const part = open({ ...options, servers } as never);
    const names = () => part.status().map(({ url }) => url.replace(/^http:\/\/(.*)/, '$1:80'));
    return { names, close: () => part.close() };
  };
}

const onTransport = (scene: Scene) => ({ ...scene.options, transport: scene.consumerTransport() });

/** The parts that take all three forms, by the name of an export, which may be followed by a colon and a detail. */
export const consumers: Record<string, OpenConsumer> = {
  'followEndpoints: a ring': (members, scene) => following(new HashRing(), members, scene),
  'followEndpoints: a balancer': (members, scene) => following(new RoundRobin(), members, scene),
  balancedFetch: pool(balancedFetch),
  reverseProxy: pool(reverseProxy),
  tcpProxy: pool(tcpProxy),
  grpcClient(servers, { options }) {
    const part = grpcClient({ ...options, servers: servers as never });
    return { names: () => part.status().servers.map(({ address }) => address), close: () => part.close() };
  },
  rpcClient(servers, scene) {
    const part = rpcClient({ ...onTransport(scene), servers });
    return { names: () => part.status().servers.map(({ id }) => id), close: () => part.close() };
  },
  FleetCache(members, scene) {
    const part = new FleetCache({
      ttlMs: Infinity,
      ...onTransport(scene),
      members,
      channelName: scene.newChannel(),
      load: () => 1,
    });
    return { names: () => part.status().members, close: () => part.close() };
  },
  CausalBroadcast(members, scene) {
    const part = new CausalBroadcast({ ...onTransport(scene), members, channelName: scene.newChannel() });
    return { names: () => [A, ...part.status().peers], close: () => part.close() };
  },
  async openMergeReplica(members, scene) {
    const shape = { sales: counter() };
    const part = await openMergeReplica({ ...onTransport(scene), members, shape, group: scene.newChannel() });
    return { names: () => [A, ...part.status().peers], close: () => part.close() };
  },
  Heartbeats(members, scene) {
    const part = new Heartbeats({
      ...onTransport(scene),
      members,
      gpid: scene.gpid(),
      channelName: scene.newChannel(),
    });
    return { names: () => [A, ...part.peers().map(({ id }) => id)], close: () => part.close() };
  },
};

type Node = { status(): { members: readonly string[] }; close(): unknown };

function node(open: (options: never) => Node | Promise<Node>, extra: object): OpenConsumer<FixedMembers> {
  return async (members, scene) => {
    const part = await open({ ...onTransport(scene), journal: new MemoryJournal(), members, ...extra } as never);
    return { names: () => part.status().members, close: () => part.close() };
  };
}

const state = defineState({}, {}, {});

/**
 * The parts that take a list or a record, and no source. The members of a consensus group change only by consensus,
 * and its clients learn them from the group.
 */
export const fixedConsumers: Record<string, OpenConsumer<FixedMembers>> = {
  RaftNode: node((options) => RaftNode.open(options), { stateMachine }),
  MultiPaxosNode: node((options) => MultiPaxosNode.open(options), { stateMachine }),
  ZabNode: node((options) => ZabNode.open(options), { stateMachine }),
  PaxosNode: node((options) => PaxosNode.open(options), {}),
  async RegisterNode(members, scene) {
    const part = await RegisterNode.open({ ...onTransport(scene), journal: new MemoryJournal(), members, changes: {} });
    return { names: () => [A, ...part.status().waitingFor], close: () => part.close() };
  },
  openReplica: node(openReplica, { state }),
  openClient(members, scene) {
    const part = openClient({ ...onTransport(scene), members, state });
    return { names: () => part.status().members, close: () => part.close() };
  },
  LeaderRoute(members, scene) {
    const transport = scene.consumerTransport();
    const requests = openRequests(transport.channel('clients'), scene.options);
    const route = new LeaderRoute({ transport, requests, members });
    return { names: () => route.members, close: () => requests.close() };
  },
  majority: (members) => ({ names: () => majority(members).members, close() {} }),
};

/** The exports that take members and need no row, by reason. */
const EXEMPT = {
  'it is the class that a function with a row returns': 'BalancedFetch MergeReplica',
  'it reads its members with the function that `majority` uses': 'dissemination fastPaxos masking readWriteCounts tree',
  'it reads its members with the function that `RaftNode` uses': `AsyncPrimaryBackupNode CommitNode PrimaryBackupNode
    seedNewCluster`,
  'it passes its members to `openReplica` or `openClient`': `openJobsClient openJobsReplica openStoreClient
    openStoreReplica openStreamsClient openStreamsReplica`,
  'it opens a TCP transport, which needs both the id and the address of each member': `connect connectJobs connectStore
    connectStreams`,
  'it takes the addresses of seeds, and finds the members by gossip': 'openMembership',
  'it is a bare machine or a pure function, and takes plain ids': `CausalBroadcastMachine create createFastPaxos
    createPaxos initialRegisterState PaxosMachine pruneVector RegisterMachine`,
  'its servers are those of another system, or are only written into a document': `connectNats connectNatsStreams
    connectZooKeeper dnsEndpoints openApiOf openReplicaRouter`,
  'its `members` are their capacities and latencies': 'capacity load optimalStrategy Strategy uniformStrategy',
  'it creates the members itself': 'openTestApp openTestCluster',
  'its targets are a fixed order of preference, not a group': 'Failover',
};

export const consumerNames = namesIn({ ...consumers, ...fixedConsumers }, EXEMPT);
