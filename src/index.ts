/**
 * The main primitives by name, as in `import { HashRing, RaftNode } from 'quorate'`, and namespaces for most modules
 * that run anywhere. Tree-shaking works as well for these named imports as for subpath imports, but esbuild bundles a
 * namespace in full.
 *
 * Modules that need Node.js have only a subpath: `quorate/transport/tcp`, `quorate/storage/file`, `quorate/id/node` and
 * others. The test tools are in `quorate/testing` and `quorate/state/testing`.
 *
 * @module quorate
 */

// Balancers
export {
  AgentWeights,
  clientAddress,
  clientNetwork,
  ConsistentHashing,
  cookieKey,
  deterministicAperture,
  EarliestDeadlineFirst,
  EndpointsRefusedError,
  followEndpoints,
  headerKey,
  LatencyQuantile,
  LeastConnections,
  LeastOutstanding,
  NginxIpHash,
  NginxLeastConnections,
  NoNodeError,
  parseAgentReport,
  parseProxyHeader,
  PeakEwma,
  PowerOfTwoChoices,
  Random,
  rdpCookie,
  replaceNodes,
  ReportedWeights,
  RoundRobin,
  SmoothWeightedRoundRobin,
  StaticRoundRobin,
  trustedProxies,
  uriKey,
  urlParameter,
  WeightedRandom,
  type Balancer,
  type ClientAddressOptions,
  type ConsistentHashingOptions,
  type EarliestDeadlineFirstOptions,
  type FollowEndpointsOptions,
  type HeaderKeyOptions,
  type LatencyQuantileOptions,
  type Lease,
  type LeastOutstandingOptions,
  type NginxIpHashOptions,
  type NodeState,
  type Nodes,
  type NodesLike,
  type PeakEwmaOptions,
  type PowerOfTwoChoicesOptions,
  type RandomOptions,
  type ReportedWeightsOptions,
  type RequestResult,
  type RoundRobinOptions,
  type StaticRoundRobinOptions,
  type UriKeyOptions,
  type WeightedRandomOptions,
} from './entries/balancer.ts';
export {
  Backups,
  ConnectionLimits,
  CookieSessions,
  HealthGate,
  hedged,
  Layer,
  LayerOrderError,
  OutlierEjection,
  pickExcept,
  PreferLocal,
  PriorityLevels,
  RequestScheduler,
  RetryBudget,
  retrying,
  SessionTable,
  SessionUnavailableError,
  SlowStart,
  TwoLevels,
  type BackupsOptions,
  type ConnectionLimitsOptions,
  type CookieSessionsOptions,
  type CookieSessionsStatus,
  type HealthGateOptions,
  type HedgeOptions,
  type PreferLocalOptions,
  type PriorityLevelsOptions,
  type RequestSchedulerOptions,
  type RetryBudgetOptions,
  type RetryOptions,
  type SessionTableOptions,
  type SessionTableStatus,
  type SlowStartOptions,
  type TwoLevelsOptions,
} from './entries/balancer/layers.ts';

// Hashing
export {
  AnchorHash,
  BoundedLoads,
  hashKey128,
  hashKey32,
  HashRing,
  jump,
  JumpHash,
  KetamaRing,
  Maglev,
  MementoHash,
  MultiProbe,
  NginxRing,
  RendezvousHash,
  spreadOverZones,
  type AnchorHashOptions,
  type BoundedLoadsOptions,
  type ConsistentHash,
  type HashRingOptions,
  type JumpHashOptions,
  type KetamaRingOptions,
  type Key,
  type KeyHash,
  type KeyLike,
  type MaglevOptions,
  type MementoHashOptions,
  type MultiProbeOptions,
  type RendezvousHashOptions,
  type WeightedNode,
} from './entries/hashing.ts';

// Failure detectors
export {
  Bertier,
  ChenNfdE,
  ChenNfdS,
  configureNfdE,
  configureNfdS,
  empiricalDelay,
  exponentialDelay,
  ExponentialPhi,
  FixedTimeout,
  LinkStatistics,
  LogisticPhi,
  MissedChecks,
  NormalPhi,
  qualityOfNfdE,
  qualityOfNfdS,
  TwoWindow,
  UnattainableQualityError,
  type BertierOptions,
  type ChenNfdEOptions,
  type ChenNfdSOptions,
  type DeviationPhiOptions,
  type ExponentialPhiOptions,
  type FailureDetector,
  type FixedTimeoutOptions,
  type LinkStatisticsOptions,
  type MissedChecksOptions,
  type TwoWindowOptions,
} from './entries/detector.ts';
export {
  Heartbeats,
  type HeartbeatsEvents,
  type HeartbeatsOptions,
  type HeartbeatsStatus,
} from './entries/detector/heartbeats.ts';

// Quorums
export {
  and,
  choose,
  committedIndex,
  disjointQuorums,
  DisjointQuorumsError,
  dissemination,
  dual,
  fastPaxos,
  fastPaxosSizes,
  flexible,
  formatSystem,
  gather,
  grid,
  hierarchical,
  Hints,
  isQuorum,
  joint,
  majority,
  majoritySize,
  masking,
  or,
  QuorumNotReachedError,
  reached,
  readRepair,
  readWrite,
  readWriteCounts,
  readWriteGrid,
  requireIntersection,
  sloppyQuorum,
  tally,
  tree,
  wall,
  weighted,
  type GatherOptions,
  type Gathered,
  type HintsOptions,
  type HintsStatus,
  type QuorumSystem,
  type ReadRepairOptions,
  type ReadWriteSystem,
  type SloppyQuorumOptions,
  type VoteResult,
} from './entries/quorum.ts';

// Ids
export {
  compareGpids,
  compareMessageIds,
  formatGpid,
  formatMessageId,
  isRestartOf,
  messageIds,
  parseGpid,
  parseMessageId,
  type Gpid,
  type MessageId,
  type MessageIds,
  type MessageIdsOptions,
} from './entries/id.ts';

// Consensus
export {
  NotLeaderError,
  RaftNode,
  type RaftNodeEvents,
  type RaftNodeOptions,
  type RaftNodeStatus,
} from './entries/raft.ts';
export {
  ChangeRejectedError,
  MultiPaxosNode,
  PaxosNode,
  RegisterNode,
  type MultiPaxosNodeEvents,
  type MultiPaxosNodeOptions,
  type MultiPaxosNodeStatus,
  type PaxosNodeEvents,
  type PaxosNodeOptions,
  type PaxosNodeStatus,
  type RegisterNodeEvents,
  type RegisterNodeOptions,
  type RegisterNodeStatus,
} from './entries/paxos.ts';
export { ZabNode, type ZabNodeEvents, type ZabNodeOptions, type ZabNodeStatus } from './entries/zab.ts';
export {
  NotReadyError,
  type AnyStateMachine,
  type CommittedCommand,
  type Member,
  type MemberProblem,
  type ReplicatedLog,
  type StateMachine,
} from './entries/host.ts';

// Transports and journals
export { createTransport, type CustomTransport, type CustomTransportOptions } from './entries/transport/custom.ts';
export { MemoryNetwork, type MemoryNetworkOptions } from './entries/transport/memory.ts';
export { MemoryJournal, MemoryStore, type MemoryJournalOptions } from './entries/storage/memory.ts';

// Errors, and the interfaces that all parts share
export {
  ClosedError,
  httpStatusOf,
  InvalidOptionError,
  isFinal,
  isQuorateError,
  isTemporary,
  MalformedError,
  meaningOf,
  OverloadedError,
  QuorateError,
  seededRandom,
  systemClock,
  TimeoutError,
  wasNotSent,
  type Channel,
  type Clock,
  type Codec,
  type ErrorCode,
  type Journal,
  type JournalRecord,
  type NodeId,
  type Outcome,
  type QuorateErrorOptions,
  type Transport,
} from './entries/core.ts';

// Whole modules
export * as balancer from './entries/balancer.ts';
export * as balancerLayers from './entries/balancer/layers.ts';
export * as cache from './entries/cache.ts';
export * as fleetCache from './entries/cache/fleet.ts';
export * as clock from './entries/clock.ts';
export * as causalBroadcast from './entries/clock/broadcast.ts';
export * as codec from './entries/codec.ts';
export * as config from './entries/config.ts';
export * as coordination from './entries/coordination.ts';
export * as embeddedCoordination from './entries/coordination/embedded.ts';
export * as core from './entries/core.ts';
export * as detector from './entries/detector.ts';
export * as heartbeats from './entries/detector/heartbeats.ts';
export * as health from './entries/health.ts';
export * as http from './entries/http.ts';
export * as hashing from './entries/hashing.ts';
export * as host from './entries/host.ts';
export * as sessions from './entries/host/sessions.ts';
export * as id from './entries/id.ts';
export * as jobs from './entries/jobs.ts';
export * as jobsEmbedded from './entries/jobs/embedded.ts';
export * as membership from './entries/membership.ts';
export * as merge from './entries/merge.ts';
export * as mergeReplica from './entries/merge/replica.ts';
export * as mergeRanges from './entries/merge/ranges.ts';
export * as metrics from './entries/metrics.ts';
export * as quorum from './entries/quorum.ts';
export * as paxos from './entries/paxos.ts';
export * as primaryBackup from './entries/primary-backup.ts';
export * as raft from './entries/raft.ts';
export * as replicas from './entries/replicas.ts';
export * as resilience from './entries/resilience.ts';
export * as rpc from './entries/rpc.ts';
export * as rpcHttp from './entries/rpc/http.ts';
export * as sessionToken from './entries/session-token.ts';
export * as shards from './entries/shards.ts';
export * as state from './entries/state.ts';
export * as stream from './entries/stream.ts';
export * as streamEmbedded from './entries/stream/embedded.ts';
export * as memoryStorage from './entries/storage/memory.ts';
export * as transaction from './entries/transaction.ts';
export * as commit from './entries/transaction/commit.ts';
export * as customTransport from './entries/transport/custom.ts';
export * as memoryTransport from './entries/transport/memory.ts';
export * as webSocketTransport from './entries/transport/websocket.ts';
export * as workerTransport from './entries/transport/worker.ts';
export * as zab from './entries/zab.ts';
