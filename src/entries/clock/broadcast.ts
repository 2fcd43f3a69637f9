/**
 * Causal broadcast over any transport: every member of a group receives a message before the replies to it.
 *
 * @module clock/broadcast
 */
export { CausalBroadcast } from '../../replication/broadcast/causal-broadcast.ts';
export type {
  CausalBroadcastEvents,
  CausalBroadcastOptions,
  CausalBroadcastStatus,
} from '../../replication/broadcast/causal-broadcast.ts';
export { CausalBroadcastMachine, create, type BroadcastOptions } from '../../replication/broadcast/machine.ts';
export { parseMessage } from '../../replication/broadcast/messages.ts';
export type { BroadcastMessage } from '../../replication/broadcast/messages.ts';
export { initialState } from '../../replication/broadcast/state.ts';
export type { BroadcastCommand, BroadcastOutput, BroadcastState } from '../../replication/broadcast/state.ts';
export type { Transport } from '../../core/transport.ts';
