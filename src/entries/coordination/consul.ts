/**
 * Coordination on Consul, through its HTTP API. Runs anywhere with `fetch`.
 *
 * @module coordination/consul
 */
export { connectConsul, type ConsulOptions } from '../../services/coordination/consul/connect.js';
export type { Fetch } from '../../services/coordination/requests/fetch.js';
