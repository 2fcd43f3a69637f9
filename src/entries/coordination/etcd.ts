/**
 * Coordination on etcd, through its JSON gateway. Runs anywhere with `fetch`.
 *
 * @module coordination/etcd
 */
export { connectEtcd, type EtcdOptions } from '../../services/coordination/etcd/connect.js';
export type { Fetch } from '../../services/coordination/requests/fetch.js';
