/**
 * All primitives that run anywhere, one namespace each. Import a primitive by its own subpath (`quorate/raft`) where
 * size matters, what needs Node by its subpath only (`quorate/transport/tcp`, `quorate/storage/file`,
 * `quorate/id/node`), and the test tools as `quorate/testing` and `quorate/state/testing`.
 *
 * @module quorate
 */
export * as balancer from './balancer.js';
export * as balancerLayers from './balancer/layers.js';
export * as cache from './cache.js';
export * as fleetCache from './cache/fleet.js';
export * as clock from './clock.js';
export * as causalBroadcast from './clock/broadcast.js';
export * as codec from './codec.js';
export * as config from './config.js';
export * as coordination from './coordination.js';
export * as embeddedCoordination from './coordination/embedded.js';
export * as core from './core.js';
export * as detector from './detector.js';
export * as heartbeats from './detector/heartbeats.js';
export * as health from './health.js';
export * as http from './http.js';
export * as hashing from './hashing.js';
export * as host from './host.js';
export * as sessions from './host/sessions.js';
export * as id from './id.js';
export * as membership from './membership.js';
export * as merge from './merge.js';
export * as mergeReplica from './merge/replica.js';
export * as mergeRanges from './merge/ranges.js';
export * as metrics from './metrics.js';
export * as quorum from './quorum.js';
export * as paxos from './paxos.js';
export * as raft from './raft.js';
export * as resilience from './resilience.js';
export * as rpc from './rpc.js';
export * as rpcHttp from './rpc/http.js';
export * as sessionToken from './session-token.js';
export * as state from './state.js';
export * as memoryStorage from './storage/memory.js';
export * as transaction from './transaction.js';
export * as commit from './transaction/commit.js';
export * as customTransport from './transport/custom.js';
export * as memoryTransport from './transport/memory.js';
export * as webSocketTransport from './transport/websocket.js';
export * as workerTransport from './transport/worker.js';
