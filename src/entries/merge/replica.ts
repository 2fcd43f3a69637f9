/**
 * Keeps the CRDTs from `quorate/merge` in sync between processes, over any transport.
 *
 * @module merge/replica
 */
export { MergeReplica, openMergeReplica } from '../../replication/merge/replica/replica.ts';
export type { MergeReplicaEvents } from '../../replication/merge/replica/replica.ts';
export type { MergeReplicaStatus } from '../../replication/merge/replica/status.ts';
export type { MergePeers, MergeReplicaOptions } from '../../replication/merge/replica/options.ts';
export type { MergeChange } from '../../replication/merge/replica/changed-keys.ts';
