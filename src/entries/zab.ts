/**
 * Zab, ZooKeeper's atomic broadcast protocol: a replicated log with one leader at a time. Includes the protocol as a
 * state machine, and a node that runs it. It uses Raft's log, so the types of entries, records and commands are in
 * `quorate/raft`.
 *
 * @module zab
 */
export { configurationOf } from '../raft/leader-log/configuration.ts';
export type { Leadership } from '../raft/leader-log/node/leadership.ts';
export { replay, replaySnapshot } from '../raft/leader-log/state.ts';
export { NotLeaderError } from '../host/log/log-errors.ts';
export { create, ZabMachine, type ZabOutput } from '../replication/zab/machine.ts';
export { parseMessage } from '../replication/zab/messages.ts';
export type { Vote, ZabMessage, Zxid } from '../replication/zab/messages.ts';
export { ZabNode, type ZabNodeEvents, type ZabNodeOptions, type ZabNodeStatus } from '../replication/zab/node.ts';
export type { ZabOptions } from '../replication/zab/options.ts';
export { initialState, type Election, type ZabRole, type ZabState } from '../replication/zab/state.ts';
