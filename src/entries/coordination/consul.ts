/**
 * Coordination on Consul, through its HTTP API. Runs anywhere with `fetch`.
 *
 * @module coordination/consul
 */
export { connectConsul, type ConsulOptions } from '../../services/coordination/consul/connect.ts';
export type { Fetch } from '../../services/coordination/requests/fetch.ts';
