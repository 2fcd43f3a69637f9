/**
 * Raft consensus: a replicated log with one leader at a time. Includes the protocol as a state machine, and a node that
 * runs it.
 *
 * @module raft
 */
export * from './raft/core.ts';
export { isEntry } from '../raft/leader-log/entry.ts';
export { NotLeaderError } from '../host/log/log-errors.ts';
export { NotReadyError, type ReadyOptions } from '../host/log/ready.ts';
export type { LogNode, ReplicatedLog } from '../host/log/replicated-log.ts';
export type { AnyStateMachine, CommittedCommand, StateMachine } from '../host/log/state-machine.ts';
export { checkSeed, seedNewCluster } from '../raft/leader-log/new-cluster.ts';
export type { NewClusterOptions, SeededGroup } from '../raft/leader-log/new-cluster.ts';
export { raftCodec } from '../raft/message-codec.ts';
export { RaftNode, type RaftNodeEvents } from '../raft/node.ts';
export type { LastSnapshot, SnapshotFailure } from '../host/log/snapshot-taking.ts';
export type { RaftNodeStatus, RaftPeerStatus, RaftQueues } from '../raft/node.ts';
export type { RaftNodeOptions } from '../raft/node-options.ts';
export type { Leadership } from '../raft/leader-log/node/leadership.ts';
export type { LeaderLogEvents } from '../raft/leader-log/node/node.ts';
export type { FailbackOptions } from '../raft/leader-log/node/failback.ts';
export type { LeaderLogNodeOptions } from '../raft/leader-log/node/options.ts';
export type { FollowerStatus, LeaderLogQueues, LeaderLogStatus } from '../raft/leader-log/node/status.ts';
export { isQuorateError, QuorateError } from '../core/errors.ts';
