/**
 * All primitives that run anywhere, one namespace each. Import a primitive by its own subpath (`quorate/raft`) where
 * size matters, what needs Node by its subpath only (`quorate/transport/tcp`, `quorate/storage/file`,
 * `quorate/id/node`), and the test tools as `quorate/testing`.
 *
 * @module quorate
 */
export * as balancer from './balancer/index.js';
export * as balancerLayers from './balancer/layers.js';
export * as cache from './cache/index.js';
export * as fleetCache from './cache/fleet/index.js';
export * as clock from './clock/index.js';
export * as causalBroadcast from './clock/broadcast/index.js';
export * as codec from './codec/index.js';
export * as config from './config/index.js';
export * as coordination from './coordination/index.js';
export * as embeddedCoordination from './coordination/embedded.js';
export * as core from './core/index.js';
export * as detector from './detector/index.js';
export * as heartbeats from './detector/heartbeats.js';
export * as health from './health/index.js';
export * as http from './http/index.js';
export * as hashing from './hashing/index.js';
export * as host from './host/index.js';
export * as sessions from './host/sessions.js';
export * as id from './id/index.js';
export * as membership from './membership/index.js';
export * as merge from './merge/index.js';
export * as mergeReplica from './merge/replica/index.js';
export * as mergeRanges from './merge/ranges/index.js';
export * as metrics from './metrics/index.js';
export * as quorum from './quorum/index.js';
export * as paxos from './paxos/index.js';
export * as raft from './raft/index.js';
export * as resilience from './resilience/index.js';
export * as rpc from './rpc/index.js';
export * as rpcHttp from './rpc/http.js';
export * as sessionToken from './session-token/index.js';
export * as state from './state/index.js';
export * as memoryStorage from './storage/memory.js';
export * as transaction from './transaction/index.js';
export * as commit from './transaction/commit.js';
export * as customTransport from './transport/custom.js';
export * as memoryTransport from './transport/memory.js';
export * as webSocketTransport from './transport/websocket.js';
export * as workerTransport from './transport/worker.js';
