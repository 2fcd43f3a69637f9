/**
 * Causal broadcast over any transport: every member of a group receives a message before the replies to it.
 *
 * @module clock/broadcast
 */
export { CausalBroadcast } from '../../replication/broadcast/causal-broadcast.js';
export type {
  CausalBroadcastEvents,
  CausalBroadcastOptions,
  CausalBroadcastStatus,
} from '../../replication/broadcast/causal-broadcast.js';
export { CausalBroadcastMachine, create, type BroadcastOptions } from '../../replication/broadcast/machine.js';
export { parseMessage } from '../../replication/broadcast/messages.js';
export type {
  BroadcastMessage,
  BroadcastMissing,
  BroadcastSeen,
  BroadcastValue,
} from '../../replication/broadcast/messages.js';
export { initialState } from '../../replication/broadcast/state.js';
export type {
  BroadcastCommand,
  BroadcastOutput,
  BroadcastPeer,
  BroadcastState,
  Delivered,
  Gap,
  Lost,
  Resumed,
} from '../../replication/broadcast/state.js';
export type { Transport } from '../../base/core/transport.js';
