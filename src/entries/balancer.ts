/**
 * Load balancing strategies, which choose a server for each request. They do not send the request.
 *
 * @module balancer
 */
export { AgentWeights, parseAgentReport, type AgentReport } from '../balancer/agent-weights.ts';
export { deterministicAperture, type ApertureOptions } from '../balancer/aperture.ts';
export { NoNodeError } from '../balancer/balancer.ts';
export type { Balancer, Lease, Nodes, NodesLike, NodeState, PickView, RequestResult } from '../balancer/balancer.ts';
export type { WaitOptions } from '../core/calls/policy.ts';
export { EarliestDeadlineFirst } from '../balancer/earliest-deadline-first.ts';
export type { EarliestDeadlineFirstOptions } from '../balancer/earliest-deadline-first.ts';
export { followEndpoints } from '../balancer/endpoints/follow-endpoints.ts';
export { EndpointsRefusedError } from '../host/members/follow-source.ts';
export type { FollowEndpointsOptions } from '../balancer/endpoints/follow-endpoints.ts';
export type { LatencyOptions } from '../balancer/latency-choices.ts';
export { LatencyQuantile, type LatencyQuantileOptions } from '../balancer/latency-quantile.ts';
export { LeastConnections } from '../balancer/least-connections.ts';
export { LeastOutstanding, type LeastOutstandingOptions } from '../balancer/least-outstanding.ts';
export { NginxLeastConnections } from '../balancer/nginx-least-connections.ts';
export { PeakEwma, type PeakEwmaOptions } from '../balancer/peak-ewma.ts';
export { PowerOfTwoChoices, type PowerOfTwoChoicesOptions } from '../balancer/power-of-two-choices.ts';
export { ConsistentHashing, type ConsistentHashingOptions } from '../balancer/consistent-hashing.ts';
export { clientAddress, clientNetwork, trustedProxies } from '../balancer/keys/client-address.ts';
export type { ClientAddressOptions, ClientConnection } from '../balancer/keys/client-address.ts';
export { cookieKey, headerKey, uriKey, urlParameter } from '../balancer/keys/http-request.ts';
export type { HeaderFields, HeaderKeyOptions, HttpRequest, UriKeyOptions } from '../balancer/keys/http-request.ts';
export { parseProxyHeader, type ProxyEndpoint, type ProxyHeader } from '../balancer/keys/proxy-header.ts';
export { rdpCookie } from '../balancer/keys/rdp-cookie.ts';
export { NginxIpHash, type NginxIpHashOptions } from '../balancer/nginx-ip-hash.ts';
export { Random, type RandomOptions } from '../balancer/random.ts';
export { RoundRobin, type RoundRobinOptions } from '../balancer/round-robin.ts';
export { SmoothWeightedRoundRobin } from '../balancer/smooth-weighted-round-robin.ts';
export { StaticRoundRobin, type StaticRoundRobinOptions } from '../balancer/static-round-robin.ts';
export { WeightedRandom, type WeightedRandomOptions } from '../balancer/random.ts';
export { replaceNodes } from '../balancer/replace-nodes.ts';
export { ReportedWeights, type LoadReport, type ReportedWeightsOptions } from '../balancer/reported-weights.ts';
