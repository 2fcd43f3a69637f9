import { sessionMutants } from './traffic/balancer/layers/sessions/mutants.js';
import { groupMutants, layerMutants } from './traffic/balancer/layers/groups-mutants.js';
import { requestsMutants } from './traffic/balancer/layers/requests-mutants.js';
import { slowStartMutants } from './traffic/balancer/layers/slow-start-mutants.js';
import { balancerMutants } from './traffic/balancer/mutants.js';
import { cacheMutants } from './traffic/cache/mutants.js';
import { clockMutants } from './base/clock/mutants.js';
import { codecMutants } from './base/codec/mutants.js';
import { configMutants } from './base/config/mutants.js';
import { etcdMutants } from './services/coordination/etcd-server/mutants.js';
import { coordinationMutants } from './services/coordination/mutants.js';
import { redisJobsMutants } from './services/jobs/redis/mutants.js';
import { appMutants } from './services/app/mutants.js';
import { embeddedAppMutants } from './services/app/embedded/mutants.js';
import { embeddedStreamMutants } from './services/stream/embedded/mutants.js';
import { kafkaStreamMutants } from './services/stream/kafka/mutants.js';
import { redisStreamMutants } from './services/stream/redis/mutants.js';
import { heartbeatMutants } from './traffic/detector/heartbeats/mutants.js';
import { detectorMutants } from './traffic/detector/mutants.js';
import { hashingMutants } from './base/hashing/mutants.js';
import { dnsMutants } from './traffic/health/dns-mutants.js';
import { healthMutants } from './traffic/health/mutants.js';
import { outlierMutants } from './traffic/health/outlier-mutants.js';
import { httpMutants } from './traffic/http/mutants.js';
import { endpointSliceMutants } from './traffic/kubernetes/mutants.js';
import { tcpMutants } from './traffic/tcp/mutants.js';
import { servingMutants } from './traffic/http/serving-mutants.js';
import { inspectMutants } from './tools/inspect/mutants.js';
import { jobsMutants } from './services/jobs/mutants.js';
import { eventMutants } from './services/stream/events/mutants.js';
import { streamMutants } from './services/stream/mutants.js';
import { hostMutants } from './replication/log/mutants.js';
import { clientSessionMutants } from './replication/sessions/mutants.js';
import { rangesMutants } from './replication/merge/ranges/mutants.js';
import { mergeMutants } from './replication/merge/mutants.js';
import { membershipMutants } from './replication/membership/mutants.js';
import type { Mutant } from './mutants.js';
import { paxosMutants } from './replication/paxos/single-decree/mutants.js';
import { registerMutants } from './replication/paxos/register/mutants.js';
import { multiPaxosMutants } from './replication/paxos/multi-paxos/mutants.js';
import { primaryBackupMutants } from './services/primary-backup/mutants.js';
import { quorumMutants } from './base/quorum/mutants.js';
import { overlapMutants } from './replication/raft/overlap-mutants.js';
import { lineMutants } from './replication/raft/line-mutants.js';
import { raftMutants } from './replication/raft/mutants.js';
import { nodeMutants } from './replication/raft/node-mutants.js';
import { zabMutants } from './replication/zab/mutants.js';
import { resilienceMutants } from './traffic/resilience/mutants.js';
import { rpcMutants } from './traffic/rpc/mutants.js';
import { embeddedJobsMutants } from './services/jobs/embedded/mutants.js';
import { scheduleMutants } from './services/jobs/schedules/mutants.js';
import { sqlJobsMutants } from './services/jobs/sql/mutants.js';
import { sqlStreamMutants } from './services/stream/sql/mutants.js';
import { sessionTokenMutants } from './replication/session-token/mutants.js';
import { replicasMutants } from './services/replicas/mutants.js';
import { leaseMutants } from './services/kubernetes/mutants.js';
import { shardsMutants } from './services/shards/mutants.js';
import { stateMutants } from './replication/state/mutants.js';
import { statefulSetMutants } from './replication/state/stateful-set/mutants.js';
import { updateMutants } from './replication/state/update-mutants.js';
import { sqlMutants } from './io/sql/mutants.js';
import { storageMutants } from './io/storage/mutants.js';
import { tooLargeMutants } from './replication/raft/too-large-mutants.js';
import { supervisorMutants } from './tools/supervisor/mutants.js';
import { metricsMutants } from './tools/metrics/mutants.js';
import { cliMutants } from './tools/cli/mutants.js';
import { testingMutants } from './tools/testing/mutants.js';
import { branchesMutants } from './services/transaction/branches-mutants.js';
import { coordinatorMutants } from './services/transaction/coordinator/mutants.js';
import { messagesMutants } from './services/transaction/messages/mutants.js';
import { commitMutants } from './services/transaction/commit/mutants.js';
import { paxosCommitMutants } from './services/transaction/paxos-commit/mutants.js';
import { transportMutants } from './io/transport/mutants.js';
import { waitingMutants } from './base/waiting/mutants.js';

/** The bugs that are known of each primitive. */
export const allMutants: Readonly<Record<string, readonly Mutant[]>> = {
  waiting: waitingMutants,
  raft: [...raftMutants, ...overlapMutants, ...tooLargeMutants, ...nodeMutants, ...lineMutants],
  zab: zabMutants,
  paxos: paxosMutants,
  registers: registerMutants,
  'multi-paxos': multiPaxosMutants,
  'primary-backup': primaryBackupMutants,
  host: hostMutants,
  sessions: clientSessionMutants,
  replicas: replicasMutants,
  shards: shardsMutants,
  leases: leaseMutants,
  state: stateMutants,
  'stateful-set': statefulSetMutants,
  'state-updates': updateMutants,
  merge: mergeMutants,
  'session-token': sessionTokenMutants,
  coordination: coordinationMutants,
  etcd: etcdMutants,
  'jobs-embedded': embeddedJobsMutants,
  schedules: scheduleMutants,
  jobs: jobsMutants,
  stream: streamMutants,
  'stream-embedded': embeddedStreamMutants,
  app: appMutants,
  'app-embedded': embeddedAppMutants,
  'stream-events': eventMutants,
  'jobs-redis': redisJobsMutants,
  'stream-redis': redisStreamMutants,
  'stream-kafka': kafkaStreamMutants,
  config: configMutants,
  quorum: quorumMutants,
  hashing: hashingMutants,
  detector: detectorMutants,
  heartbeats: heartbeatMutants,
  membership: membershipMutants,
  balancer: balancerMutants,
  layers: [...slowStartMutants, ...groupMutants, ...layerMutants, ...requestsMutants, ...sessionMutants],
  resilience: resilienceMutants,
  health: [...healthMutants, ...outlierMutants, ...dnsMutants],
  http: [...httpMutants, ...servingMutants],
  'tcp-proxy': tcpMutants,
  rpc: rpcMutants,
  inspect: inspectMutants,
  supervisor: supervisorMutants,
  metrics: metricsMutants,
  cli: cliMutants,
  cache: cacheMutants,
  'kubernetes-api': endpointSliceMutants,
  clock: clockMutants,
  'merge-ranges': rangesMutants,
  codec: codecMutants,
  sql: sqlMutants,
  'jobs-sql': sqlJobsMutants,
  'stream-sql': sqlStreamMutants,
  storage: storageMutants,
  testing: testingMutants,
  messages: messagesMutants,
  transport: transportMutants,
  commit: commitMutants,
  'paxos-commit': paxosCommitMutants,
  sagas: coordinatorMutants,
  branches: branchesMutants,
};

/** The mutants in a folder of `src`, by primitive. */
export function mutantsIn(folder: string): typeof allMutants {
  const groups = Object.entries(allMutants).map(
    ([name, mutants]) => [name, mutants.filter(({ file }) => file.startsWith(`${folder}/`))] as const,
  );
  return Object.fromEntries(groups.filter(([, mutants]) => mutants.length > 0));
}
