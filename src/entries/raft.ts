/**
 * Raft consensus: a replicated log with one leader at a time. Includes the protocol as a state machine, and a node that
 * runs it.
 *
 * @module raft
 */
export * from './raft/core.ts';
export { isEntry } from '../replication/consensus/leader-log/entry.ts';
export { NotLeaderError } from '../replication/log/log-errors.ts';
export { NotReadyError, type ReadyOptions } from '../replication/log/ready.ts';
export type { LogNode, ReplicatedLog } from '../replication/log/replicated-log.ts';
export type { AnyStateMachine, CommittedCommand, StateMachine } from '../replication/log/state-machine.ts';
export { checkSeed, seedNewCluster } from '../replication/consensus/leader-log/new-cluster.ts';
export type { NewClusterOptions, SeededGroup } from '../replication/consensus/leader-log/new-cluster.ts';
export { raftCodec } from '../replication/raft/message-codec.ts';
export { RaftNode, type RaftNodeEvents } from '../replication/raft/node.ts';
export type { LastSnapshot, SnapshotFailure } from '../replication/log/snapshot-taking.ts';
export type { RaftNodeStatus, RaftPeerStatus, RaftQueues } from '../replication/raft/node.ts';
export type { RaftNodeOptions } from '../replication/raft/node-options.ts';
export type { Leadership } from '../replication/consensus/leader-log/node/leadership.ts';
export type { LeaderLogEvents } from '../replication/consensus/leader-log/node/node.ts';
export type { FailbackOptions } from '../replication/consensus/leader-log/node/failback.ts';
export type { LeaderLogNodeOptions } from '../replication/consensus/leader-log/node/options.ts';
export type {
  FollowerStatus,
  LeaderLogQueues,
  LeaderLogStatus,
} from '../replication/consensus/leader-log/node/status.ts';
export { isQuorateError, QuorateError } from '../base/core/errors.ts';
