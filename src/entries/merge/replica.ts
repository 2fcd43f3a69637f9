/**
 * Keeps the CRDTs from `quorate/merge` in sync between processes, over any transport.
 *
 * @module merge/replica
 */
export { MergeReplica, openMergeReplica } from '../../replication/merge/replica/replica.js';
export type { MergeReplicaEvents } from '../../replication/merge/replica/replica.js';
export type { MergeReplicaStatus } from '../../replication/merge/replica/status.js';
export type { MergePeers, MergeReplicaOptions } from '../../replication/merge/replica/options.js';
export type { MergeChange } from '../../replication/merge/replica/changed-keys.js';
