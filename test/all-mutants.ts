import { sessionMutants } from './balancer/layers/sessions/mutants.js';
import { groupMutants, layerMutants } from './balancer/layers/groups-mutants.js';
import { requestsMutants } from './balancer/layers/requests-mutants.js';
import { slowStartMutants } from './balancer/layers/slow-start-mutants.js';
import { balancerMutants } from './balancer/mutants.js';
import { cacheMutants } from './cache/mutants.js';
import { clockMutants } from './clock/mutants.js';
import { codecMutants } from './codec/mutants.js';
import { configMutants } from './config/mutants.js';
import { coordinationMutants } from './coordination/mutants.js';
import { heartbeatMutants } from './detector/heartbeats/mutants.js';
import { detectorMutants } from './detector/mutants.js';
import { hashingMutants } from './hashing/mutants.js';
import { dnsMutants } from './health/dns-mutants.js';
import { healthMutants } from './health/mutants.js';
import { outlierMutants } from './health/outlier-mutants.js';
import { httpMutants } from './http/mutants.js';
import { inspectMutants } from './inspect/mutants.js';
import { hostMutants } from './host/log/mutants.js';
import { clientSessionMutants } from './host/sessions/mutants.js';
import { rangesMutants } from './merge/ranges/mutants.js';
import { mergeMutants } from './merge/mutants.js';
import { membershipMutants } from './membership/mutants.js';
import type { Mutant } from './mutants.js';
import { paxosMutants } from './paxos/single-decree/mutants.js';
import { registerMutants } from './paxos/register/mutants.js';
import { multiPaxosMutants } from './paxos/multi-paxos/mutants.js';
import { quorumMutants } from './quorum/mutants.js';
import { foundMutants } from './raft/found-mutants.js';
import { lineMutants } from './raft/line-mutants.js';
import { raftMutants } from './raft/mutants.js';
import { nodeMutants } from './raft/node-mutants.js';
import { resilienceMutants } from './resilience/mutants.js';
import { rpcMutants } from './rpc/mutants.js';
import { sessionTokenMutants } from './session-token/mutants.js';
import { stateMutants } from './state/mutants.js';
import { storageMutants } from './storage/mutants.js';
import { tooLargeMutants } from './raft/too-large-mutants.js';
import { supervisorMutants } from './supervisor/mutants.js';
import { testingMutants } from './testing/mutants.js';
import { branchesMutants } from './transaction/branches-mutants.js';
import { coordinatorMutants } from './transaction/coordinator/mutants.js';
import { messagesMutants } from './transaction/messages/mutants.js';
import { commitMutants } from './transaction/commit/mutants.js';
import { paxosCommitMutants } from './transaction/paxos-commit/mutants.js';
import { transportMutants } from './transport/mutants.js';
import { waitingMutants } from './waiting/mutants.js';

/** The bugs that are known of each primitive. */
export const allMutants: Readonly<Record<string, readonly Mutant[]>> = {
  waiting: waitingMutants,
  raft: [...raftMutants, ...foundMutants, ...tooLargeMutants, ...nodeMutants, ...lineMutants],
  paxos: paxosMutants,
  registers: registerMutants,
  'multi-paxos': multiPaxosMutants,
  host: hostMutants,
  sessions: clientSessionMutants,
  state: stateMutants,
  merge: mergeMutants,
  'session-token': sessionTokenMutants,
  coordination: coordinationMutants,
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
  http: httpMutants,
  rpc: rpcMutants,
  inspect: inspectMutants,
  supervisor: supervisorMutants,
  cache: cacheMutants,
  clock: clockMutants,
  'merge-ranges': rangesMutants,
  codec: codecMutants,
  storage: storageMutants,
  testing: testingMutants,
  messages: messagesMutants,
  transport: transportMutants,
  commit: commitMutants,
  'paxos-commit': paxosCommitMutants,
  sagas: coordinatorMutants,
  branches: branchesMutants,
};
