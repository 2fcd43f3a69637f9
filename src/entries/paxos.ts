/**
 * The Paxos family: consensus on a single value, leaderless registers (CASPaxos), and a replicated log (Multi-Paxos).
 *
 * @module paxos
 */
export * from './paxos/core.ts';
export { NotLeaderError } from '../host/log/log-errors.ts';
export { NotReadyError, type ReadyOptions } from '../host/log/ready.ts';
export type { LogNode, ReplicatedLog } from '../host/log/replicated-log.ts';
export type { AnyStateMachine, CommittedCommand, StateMachine } from '../host/log/state-machine.ts';
export type { LastSnapshot, SnapshotFailure } from '../host/log/snapshot-taking.ts';
export { multiPaxosCodec } from '../paxos/multi-paxos/message-codec.ts';
export { MultiPaxosNode, type MultiPaxosNodeEvents } from '../paxos/multi-paxos/node.ts';
export type { MultiPaxosNodeOptions } from '../paxos/multi-paxos/node-options.ts';
export type { MultiPaxosNodeStatus, MultiPaxosPeerStatus, MultiPaxosQueues } from '../paxos/multi-paxos/node-status.ts';
export { PaxosNode } from '../paxos/single-decree/node.ts';
export type { PaxosNodeEvents, PaxosNodeOptions, PaxosNodeStatus } from '../paxos/single-decree/node.ts';
export type { Once } from '../paxos/register/commands.ts';
export { ChangeRejectedError } from '../paxos/register/errors.ts';
export { RegisterNode } from '../paxos/register/node.ts';
export type {
  ChangeArguments,
  ChangeOptions,
  RegisterNodeEvents,
  RegisterNodeOptions,
  RegisterNodeStatus,
  RegisterValue,
} from '../paxos/register/node.ts';
export type { ChangeFunction, ChangeFunctions } from '../paxos/register/options.ts';
export { isQuorateError, QuorateError } from '../core/errors.ts';
