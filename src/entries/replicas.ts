/**
 * Sends reads to PostgreSQL, MariaDB and MySQL replicas that have the caller's own writes, or that lag by no more than
 * a given time. Writes go to the primary, even after a failover.
 *
 * @module replicas
 */
export type { ReadRouteOptions, ReplicaRouterOptions, RouteOptions } from '../services/replicas/options.ts';
export { openReplicaRouter, type ReplicaRouter } from '../services/replicas/router.ts';
export type { ReplicaRouterStatus, RoutedServerStatus } from '../services/replicas/status.ts';
