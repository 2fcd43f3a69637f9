/**
 * Load balancing strategies, which choose a server for each request. They do not send the request.
 *
 * @module balancer
 */
export { AgentWeights, parseAgentReport, type AgentReport } from '../traffic/balancer/agent-weights.ts';
export { deterministicAperture, type ApertureOptions } from '../traffic/balancer/aperture.ts';
export { NoNodeError } from '../traffic/balancer/balancer.ts';
export type {
  Balancer,
  Lease,
  Nodes,
  NodesLike,
  NodeState,
  PickView,
  RequestResult,
} from '../traffic/balancer/balancer.ts';
export type { WaitOptions } from '../traffic/resilience/policy.ts';
export { EarliestDeadlineFirst } from '../traffic/balancer/earliest-deadline-first.ts';
export type { EarliestDeadlineFirstOptions } from '../traffic/balancer/earliest-deadline-first.ts';
export { followEndpoints } from '../traffic/balancer/endpoints/follow-endpoints.ts';
export { EndpointsRefusedError } from '../traffic/members/follow-source.ts';
export type { FollowEndpointsOptions } from '../traffic/balancer/endpoints/follow-endpoints.ts';
export type { LatencyOptions } from '../traffic/balancer/latency-choices.ts';
export { LatencyQuantile, type LatencyQuantileOptions } from '../traffic/balancer/latency-quantile.ts';
export { LeastConnections } from '../traffic/balancer/least-connections.ts';
export { LeastOutstanding, type LeastOutstandingOptions } from '../traffic/balancer/least-outstanding.ts';
export { NginxLeastConnections } from '../traffic/balancer/nginx-least-connections.ts';
export { PeakEwma, type PeakEwmaOptions } from '../traffic/balancer/peak-ewma.ts';
export { PowerOfTwoChoices, type PowerOfTwoChoicesOptions } from '../traffic/balancer/power-of-two-choices.ts';
export { ConsistentHashing, type ConsistentHashingOptions } from '../traffic/balancer/consistent-hashing.ts';
export { clientAddress, clientNetwork, trustedProxies } from '../traffic/balancer/keys/client-address.ts';
export type { ClientAddressOptions, ClientConnection } from '../traffic/balancer/keys/client-address.ts';
export { cookieKey, headerKey, uriKey, urlParameter } from '../traffic/balancer/keys/http-request.ts';
export type {
  HeaderFields,
  HeaderKeyOptions,
  HttpRequest,
  UriKeyOptions,
} from '../traffic/balancer/keys/http-request.ts';
export { parseProxyHeader, type ProxyEndpoint, type ProxyHeader } from '../traffic/balancer/keys/proxy-header.ts';
export { rdpCookie } from '../traffic/balancer/keys/rdp-cookie.ts';
export { NginxIpHash, type NginxIpHashOptions } from '../traffic/balancer/nginx-ip-hash.ts';
export { Random, type RandomOptions } from '../traffic/balancer/random.ts';
export { RoundRobin, type RoundRobinOptions } from '../traffic/balancer/round-robin.ts';
export { SmoothWeightedRoundRobin } from '../traffic/balancer/smooth-weighted-round-robin.ts';
export { StaticRoundRobin, type StaticRoundRobinOptions } from '../traffic/balancer/static-round-robin.ts';
export { WeightedRandom, type WeightedRandomOptions } from '../traffic/balancer/random.ts';
export { replaceNodes } from '../traffic/balancer/replace-nodes.ts';
export { ReportedWeights, type LoadReport, type ReportedWeightsOptions } from '../traffic/balancer/reported-weights.ts';
