/**
 * Coordination on ZooKeeper. Needs Node.js and the package `node-zookeeper-client`.
 *
 * @module coordination/zookeeper
 */
export { connectZooKeeper, type ZooKeeperOptions } from '../../services/coordination/zookeeper/connect.ts';
