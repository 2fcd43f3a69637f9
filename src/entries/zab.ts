/**
 * Zab, ZooKeeper's atomic broadcast protocol: a replicated log with one leader at a time. Includes the protocol as a
 * state machine, and a node that runs it. It uses Raft's log, so the types of entries, records and commands are in
 * `quorate/raft`.
 *
 * @module zab
 */
export { configurationOf } from '../replication/consensus/leader-log/configuration.js';
export type { Leadership } from '../replication/consensus/leader-log/node/leadership.js';
export { replay, replaySnapshot } from '../replication/consensus/leader-log/state.js';
export { NotLeaderError } from '../replication/log/log-errors.js';
export { create, ZabMachine, type ZabOutput } from '../replication/zab/machine.js';
export { parseMessage } from '../replication/zab/messages.js';
export type {
  AckEpoch,
  ElectionMessage,
  FollowerInfo,
  LeaderInfo,
  Notification,
  ObserverInfo,
  Vote,
  ZabMessage,
  Zxid,
} from '../replication/zab/messages.js';
export { ZabNode, type ZabNodeEvents, type ZabNodeOptions, type ZabNodeStatus } from '../replication/zab/node.js';
export type { ZabOptions } from '../replication/zab/options.js';
export { initialState, type Election, type ZabRole, type ZabState } from '../replication/zab/state.js';
