/**
 * Serves etcd's gRPC API and its JSON gateway from a member of an embedded store: for etcdctl, etcd's clients and
 * Kubernetes. Needs Node.js.
 *
 * @module coordination/etcd-server
 */
export {
  openEtcdServer,
  type EtcdServer,
  type EtcdServerOptions,
} from '../../services/coordination/etcd-server/server.ts';
