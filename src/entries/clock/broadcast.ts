/**
 * Causal broadcast: all members of a group get an answer after what it answers, over any transport.
 *
 * @module clock/broadcast
 */
export { CausalBroadcast } from '../../replication/broadcast/causal-broadcast.js';
export type { CausalBroadcastEvents, CausalBroadcastOptions } from '../../replication/broadcast/causal-broadcast.js';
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
