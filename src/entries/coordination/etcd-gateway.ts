/**
 * Serves etcd's JSON gateway from an embedded store, so that programs in other languages can use the store. Runs
 * anywhere.
 *
 * @module coordination/etcd-gateway
 */
export { etcdGateway, type GatewayHandler } from '../../services/coordination/etcd-gateway/gateway.ts';
export type { GatewayOptions } from '../../services/coordination/etcd-gateway/request-guard.ts';
