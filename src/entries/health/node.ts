/**
 * TCP and HTTP health checks, DNS service discovery, and graceful shutdown on signals. Needs Node.js; `quorate/health`
 * runs anywhere.
 *
 * @module health/node
 */
export { dnsEndpoints, DnsError } from '../../traffic/health/node/dns-endpoints.ts';
export type { DnsEndpoints, DnsEndpointsOptions } from '../../traffic/health/node/dns-endpoints.ts';
export type { AddressRecord, DnsResolver } from '../../traffic/health/node/dns-records.ts';
export { HealthCheckError, tcpCheck, type TcpCheckOptions } from '../../traffic/health/node/checks.ts';
export type { HostPort } from '../../core/address.ts';
export { httpCheck, type HttpCheckOptions, type HttpExpectation } from '../../traffic/health/node/http-check.ts';
export { stopOnSignals, type StopOnSignalsOptions } from '../../core/waiting/shutdown.ts';
