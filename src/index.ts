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
} from './entries/balancer.js';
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
} from './entries/balancer/layers.js';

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
} from './entries/hashing.js';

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
} from './entries/detector.js';
export {
  Heartbeats,
  type HeartbeatsEvents,
  type HeartbeatsOptions,
  type HeartbeatsStatus,
} from './entries/detector/heartbeats.js';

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
} from './entries/quorum.js';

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
} from './entries/id.js';

// Consensus
export {
  NotLeaderError,
  RaftNode,
  type RaftNodeEvents,
  type RaftNodeOptions,
  type RaftNodeStatus,
} from './entries/raft.js';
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
} from './entries/paxos.js';
export { ZabNode, type ZabNodeEvents, type ZabNodeOptions, type ZabNodeStatus } from './entries/zab.js';
export {
  NotReadyError,
  type AnyStateMachine,
  type CommittedCommand,
  type Member,
  type MemberProblem,
  type ReplicatedLog,
  type StateMachine,
} from './entries/host.js';

// Transports and journals
export { createTransport, type CustomTransport, type CustomTransportOptions } from './entries/transport/custom.js';
export { MemoryNetwork, type MemoryNetworkOptions } from './entries/transport/memory.js';
export { MemoryJournal, MemoryStore, type MemoryJournalOptions } from './entries/storage/memory.js';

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
} from './entries/core.js';

// Whole modules
export * as balancer from './entries/balancer.js';
export * as balancerLayers from './entries/balancer/layers.js';
export * as cache from './entries/cache.js';
export * as fleetCache from './entries/cache/fleet.js';
export * as clock from './entries/clock.js';
export * as causalBroadcast from './entries/clock/broadcast.js';
export * as codec from './entries/codec.js';
export * as config from './entries/config.js';
export * as coordination from './entries/coordination.js';
export * as embeddedCoordination from './entries/coordination/embedded.js';
export * as core from './entries/core.js';
export * as detector from './entries/detector.js';
export * as heartbeats from './entries/detector/heartbeats.js';
export * as health from './entries/health.js';
export * as http from './entries/http.js';
export * as hashing from './entries/hashing.js';
export * as host from './entries/host.js';
export * as sessions from './entries/host/sessions.js';
export * as id from './entries/id.js';
export * as jobs from './entries/jobs.js';
export * as jobsEmbedded from './entries/jobs/embedded.js';
export * as membership from './entries/membership.js';
export * as merge from './entries/merge.js';
export * as mergeReplica from './entries/merge/replica.js';
export * as mergeRanges from './entries/merge/ranges.js';
export * as metrics from './entries/metrics.js';
export * as quorum from './entries/quorum.js';
export * as paxos from './entries/paxos.js';
export * as primaryBackup from './entries/primary-backup.js';
export * as raft from './entries/raft.js';
export * as replicas from './entries/replicas.js';
export * as resilience from './entries/resilience.js';
export * as rpc from './entries/rpc.js';
export * as rpcHttp from './entries/rpc/http.js';
export * as sessionToken from './entries/session-token.js';
export * as shards from './entries/shards.js';
export * as state from './entries/state.js';
export * as stream from './entries/stream.js';
export * as streamEmbedded from './entries/stream/embedded.js';
export * as memoryStorage from './entries/storage/memory.js';
export * as transaction from './entries/transaction.js';
export * as commit from './entries/transaction/commit.js';
export * as customTransport from './entries/transport/custom.js';
export * as memoryTransport from './entries/transport/memory.js';
export * as webSocketTransport from './entries/transport/websocket.js';
export * as workerTransport from './entries/transport/worker.js';
export * as zab from './entries/zab.js';
