/**
 * The Paxos family: a value on which several nodes agree, registers without a leader, and a replicated log.
 *
 * @module paxos
 */
export * from './core.js';
export { NotLeaderError } from '../host/index.js';
export type { LastSnapshot, SnapshotFailure } from '../host/index.js';
export { multiPaxosCodec } from './multi-paxos/message-codec.js';
export { MultiPaxosNode } from './multi-paxos/node.js';
export type { MultiPaxosNodeEvents } from './multi-paxos/node.js';
export type { MultiPaxosNodeOptions } from './multi-paxos/node-options.js';
export type { MultiPaxosNodeStatus, MultiPaxosPeerStatus, MultiPaxosQueues } from './multi-paxos/node-status.js';
export { PaxosNode } from './single-decree/node.js';
export type { PaxosNodeEvents, PaxosNodeOptions, PaxosNodeStatus } from './single-decree/node.js';
export type { Once } from './register/commands.js';
export { ChangeRejectedError } from './register/errors.js';
export { RegisterNode } from './register/node.js';
export type {
  ChangeArguments,
  ChangeOptions,
  RegisterNodeEvents,
  RegisterNodeOptions,
  RegisterNodeStatus,
  RegisterValue,
} from './register/node.js';
export type { ChangeFunction, ChangeFunctions } from './register/options.js';
