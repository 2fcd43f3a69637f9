/**
 * Coordination on etcd, through its JSON gateway. Runs anywhere with `fetch`.
 *
 * @module coordination/etcd
 */
export { connectEtcd, type EtcdOptions } from '../../services/coordination/etcd/connect.ts';
export type { Fetch } from '../../services/coordination/requests/fetch.ts';
