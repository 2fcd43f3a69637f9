/**
 * Health checks by TCP and HTTP, and servers from DNS. Needs Node.js; `quorate/health` runs anywhere.
 *
 * @module health/node
 */
export { dnsEndpoints, DnsError } from './node/dns-endpoints.js';
export type { DnsEndpoints, DnsEndpointsOptions } from './node/dns-endpoints.js';
export type { AddressRecord, DnsResolver } from './node/dns-records.js';
export { HealthCheckError, tcpCheck } from './node/checks.js';
export type { HostPort } from '../core/index.js';
export { httpCheck } from './node/http-check.js';
export type { HttpCheckOptions, HttpExpectation } from './node/http-check.js';
export type { TcpCheckOptions } from './node/checks.js';
