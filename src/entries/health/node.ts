/**
 * TCP and HTTP health checks, and DNS service discovery. Needs Node.js; `quorate/health` runs anywhere.
 *
 * @module health/node
 */
export { dnsEndpoints, DnsError } from '../../traffic/health/node/dns-endpoints.js';
export type { DnsEndpoints, DnsEndpointsOptions } from '../../traffic/health/node/dns-endpoints.js';
export type { AddressRecord, DnsResolver } from '../../traffic/health/node/dns-records.js';
export { HealthCheckError, tcpCheck, type TcpCheckOptions } from '../../traffic/health/node/checks.js';
export type { HostPort } from '../../base/core/address.js';
export { httpCheck, type HttpCheckOptions, type HttpExpectation } from '../../traffic/health/node/http-check.js';
