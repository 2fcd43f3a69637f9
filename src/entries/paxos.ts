/**
 * The Paxos family: consensus on a single value, leaderless registers (CASPaxos), and a replicated log (Multi-Paxos).
 *
 * @module paxos
 */
export * from './paxos/core.js';
export { NotLeaderError } from '../replication/log/log-errors.js';
export { NotReadyError, type ReadyOptions } from '../replication/log/ready.js';
export type { LogNode, ReplicatedLog } from '../replication/log/replicated-log.js';
export type { AnyStateMachine, CommittedCommand, StateMachine } from '../replication/log/state-machine.js';
export type { LastSnapshot, SnapshotFailure } from '../replication/log/snapshot-taking.js';
export { multiPaxosCodec } from '../replication/paxos/multi-paxos/message-codec.js';
export { MultiPaxosNode, type MultiPaxosNodeEvents } from '../replication/paxos/multi-paxos/node.js';
export type { MultiPaxosNodeOptions } from '../replication/paxos/multi-paxos/node-options.js';
export type {
  MultiPaxosNodeStatus,
  MultiPaxosPeerStatus,
  MultiPaxosQueues,
} from '../replication/paxos/multi-paxos/node-status.js';
export { PaxosNode } from '../replication/paxos/single-decree/node.js';
export type { PaxosNodeEvents, PaxosNodeOptions, PaxosNodeStatus } from '../replication/paxos/single-decree/node.js';
export type { Once } from '../replication/paxos/register/commands.js';
export { ChangeRejectedError } from '../replication/paxos/register/errors.js';
export { RegisterNode } from '../replication/paxos/register/node.js';
export type {
  ChangeArguments,
  ChangeOptions,
  RegisterNodeEvents,
  RegisterNodeOptions,
  RegisterNodeStatus,
  RegisterValue,
} from '../replication/paxos/register/node.js';
export type { ChangeFunction, ChangeFunctions } from '../replication/paxos/register/options.js';
export { isQuorateError, QuorateError } from '../base/core/errors.js';
