/**
 * Load balancing strategies, which choose a server for each request. They do not send the request.
 *
 * @module balancer
 */
export { AgentWeights, parseAgentReport, type AgentReport } from '../traffic/balancer/agent-weights.js';
export { deterministicAperture, type ApertureOptions } from '../traffic/balancer/aperture.js';
export { NoNodeError } from '../traffic/balancer/balancer.js';
export type { Balancer, Lease, Nodes, NodesLike, NodeState, RequestResult } from '../traffic/balancer/balancer.js';
export type { WaitOptions } from '../traffic/resilience/policy.js';
export { EarliestDeadlineFirst } from '../traffic/balancer/earliest-deadline-first.js';
export type { EarliestDeadlineFirstOptions } from '../traffic/balancer/earliest-deadline-first.js';
export { followEndpoints } from '../traffic/balancer/endpoints/follow-endpoints.js';
export { EndpointsRefusedError } from '../traffic/members/follow-source.js';
export type { FollowEndpointsOptions } from '../traffic/balancer/endpoints/follow-endpoints.js';
export type { LatencyOptions } from '../traffic/balancer/latency-choices.js';
export { LatencyQuantile, type LatencyQuantileOptions } from '../traffic/balancer/latency-quantile.js';
export { LeastConnections } from '../traffic/balancer/least-connections.js';
export { LeastOutstanding, type LeastOutstandingOptions } from '../traffic/balancer/least-outstanding.js';
export { NginxLeastConnections } from '../traffic/balancer/nginx-least-connections.js';
export { PeakEwma, type PeakEwmaOptions } from '../traffic/balancer/peak-ewma.js';
export { PowerOfTwoChoices, type PowerOfTwoChoicesOptions } from '../traffic/balancer/power-of-two-choices.js';
export { ConsistentHashing, type ConsistentHashingOptions } from '../traffic/balancer/consistent-hashing.js';
export { clientAddress, clientNetwork, trustedProxies } from '../traffic/balancer/keys/client-address.js';
export type { ClientAddressOptions, ClientConnection } from '../traffic/balancer/keys/client-address.js';
export { cookieKey, headerKey, uriKey, urlParameter } from '../traffic/balancer/keys/http-request.js';
export type {
  HeaderFields,
  HeaderKeyOptions,
  HttpRequest,
  UriKeyOptions,
} from '../traffic/balancer/keys/http-request.js';
export { parseProxyHeader, type ProxyEndpoint, type ProxyHeader } from '../traffic/balancer/keys/proxy-header.js';
export { rdpCookie } from '../traffic/balancer/keys/rdp-cookie.js';
export { NginxIpHash, type NginxIpHashOptions } from '../traffic/balancer/nginx-ip-hash.js';
export { Random, type RandomOptions } from '../traffic/balancer/random.js';
export { RoundRobin, type RoundRobinOptions } from '../traffic/balancer/round-robin.js';
export { SmoothWeightedRoundRobin } from '../traffic/balancer/smooth-weighted-round-robin.js';
export { StaticRoundRobin, type StaticRoundRobinOptions } from '../traffic/balancer/static-round-robin.js';
export { WeightedRandom, type WeightedRandomOptions } from '../traffic/balancer/weighted-random.js';
export { replaceNodes } from '../traffic/balancer/replace-nodes.js';
export { ReportedWeights, type LoadReport, type ReportedWeightsOptions } from '../traffic/balancer/reported-weights.js';
