/**
 * Raft consensus: a replicated log with one leader at a time. Includes the protocol as a state machine, and a node that
 * runs it.
 *
 * @module raft
 */
export * from './raft/core.js';
export { isEntry } from '../replication/consensus/leader-log/entry.js';
export { NotLeaderError } from '../replication/log/log-errors.js';
export { NotReadyError, type ReadyOptions } from '../replication/log/ready.js';
export type { LogNode, ReplicatedLog } from '../replication/log/replicated-log.js';
export type { AnyStateMachine, CommittedCommand, StateMachine } from '../replication/log/state-machine.js';
export { raftCodec } from '../replication/raft/message-codec.js';
export { checkSeed, seedNewCluster } from '../replication/consensus/leader-log/new-cluster.js';
export type { NewClusterOptions, SeededGroup } from '../replication/consensus/leader-log/new-cluster.js';
export { RaftNode, type RaftNodeEvents } from '../replication/raft/node.js';
export type { LastSnapshot, SnapshotFailure } from '../replication/log/snapshot-taking.js';
export type { RaftNodeStatus, RaftPeerStatus, RaftQueues } from '../replication/raft/node.js';
export type { RaftNodeOptions } from '../replication/raft/node-options.js';
export type { Leadership } from '../replication/consensus/leader-log/node/leadership.js';
export type { LeaderLogEvents } from '../replication/consensus/leader-log/node/node.js';
export type { FailbackOptions } from '../replication/consensus/leader-log/node/failback.js';
export type { LeaderLogNodeOptions } from '../replication/consensus/leader-log/node/options.js';
export type {
  FollowerStatus,
  LeaderLogQueues,
  LeaderLogStatus,
} from '../replication/consensus/leader-log/node/status.js';
export { isQuorateError, QuorateError } from '../base/core/errors.js';
