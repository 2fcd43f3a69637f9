/**
 * All primitives that run anywhere, one namespace each. To keep a bundle small, import a primitive by its own subpath,
 * such as `quorate/raft`. Modules that need Node.js have only a subpath: `quorate/transport/tcp`,
 * `quorate/storage/file`, `quorate/id/node` and others. The test tools are in `quorate/testing` and
 * `quorate/state/testing`.
 *
 * @module quorate
 */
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
