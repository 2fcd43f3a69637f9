import replication from './replication.ts';
import { resourceRows } from './resources.ts';
import type { ClosingRows } from './scene.ts';
import services from './services.ts';
import traffic from './traffic.ts';

export const rows: ClosingRows = { ...replication, ...services, ...traffic };

/** The closable exports that need no row, by reason. `rules.test.ts` still overlaps the closings of most of them. */
const EXEMPT = {
  'it is the class that a function with a row returns': 'BalancedFetch Coordinator MergeReplica',
  'it is a building block of the nodes that have rows': `ChannelDriver Driver`,
  'it has no calls that wait, and only unsubscribes or closes files': `Distances HealthGate memorySegmentFiles
    openJournalBackup`,
  'it adds a TCP transport to a client that has a row': 'connect connectJobs connectStore connectStreams',
  'it is the store of `createStore` on another engine, whose conformance suite closes it': `connectConsul connectEtcd
    connectNats connectPostgres connectRedis connectZooKeeper`,
  'it is `Jobs` or `Streams` on another engine, whose conformance suite closes it': `connectNatsStreams
    connectPostgresJobs connectPostgresStreams connectRedisJobs connectRedisStreams kafkaStreams`,
  'the conformance suite for transports closes it': 'createTransport openPortTransport RecordingTransport',
  'it lies under the rows of Kubernetes': 'connectKubernetes',
  'it needs real sockets, and the tests in its own folder close it under load': 'grpcClient reverseProxy tcpProxy',
  'it is a simulation with a clock of its own, and nothing lies under it': 'openTestApp openTestCluster openTestState',
};

/** The exports that have a row, or a reason to have none. */
export const closableNames: readonly string[] = [
  ...Object.keys({ ...rows, ...resourceRows }).map((title) => title.split(':')[0]!),
  ...Object.values(EXEMPT).flatMap((names) => names.split(/\s+/)),
];
