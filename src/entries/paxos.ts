/**
 * The Paxos family: consensus on a single value, leaderless registers (CASPaxos), and a replicated log (Multi-Paxos).
 *
 * @module paxos
 */
export * from './paxos/core.ts';
export { NotLeaderError } from '../replication/log/log-errors.ts';
export { NotReadyError, type ReadyOptions } from '../replication/log/ready.ts';
export type { LogNode, ReplicatedLog } from '../replication/log/replicated-log.ts';
export type { AnyStateMachine, CommittedCommand, StateMachine } from '../replication/log/state-machine.ts';
export type { LastSnapshot, SnapshotFailure } from '../replication/log/snapshot-taking.ts';
export { multiPaxosCodec } from '../replication/paxos/multi-paxos/message-codec.ts';
export { MultiPaxosNode, type MultiPaxosNodeEvents } from '../replication/paxos/multi-paxos/node.ts';
export type { MultiPaxosNodeOptions } from '../replication/paxos/multi-paxos/node-options.ts';
export type {
  MultiPaxosNodeStatus,
  MultiPaxosPeerStatus,
  MultiPaxosQueues,
} from '../replication/paxos/multi-paxos/node-status.ts';
export { PaxosNode } from '../replication/paxos/single-decree/node.ts';
export type { PaxosNodeEvents, PaxosNodeOptions, PaxosNodeStatus } from '../replication/paxos/single-decree/node.ts';
export type { Once } from '../replication/paxos/register/commands.ts';
export { ChangeRejectedError } from '../replication/paxos/register/errors.ts';
export { RegisterNode } from '../replication/paxos/register/node.ts';
export type {
  ChangeArguments,
  ChangeOptions,
  RegisterNodeEvents,
  RegisterNodeOptions,
  RegisterNodeStatus,
  RegisterValue,
} from '../replication/paxos/register/node.ts';
export type { ChangeFunction, ChangeFunctions } from '../replication/paxos/register/options.ts';
export { isQuorateError, QuorateError } from '../base/core/errors.ts';
