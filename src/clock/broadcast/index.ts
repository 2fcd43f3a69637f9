/**
 * Causal broadcast: all members of a group get an answer after what it answers, over any transport.
 *
 * @module clock/broadcast
 */
export { CausalBroadcast } from './causal-broadcast.js';
export type { CausalBroadcastEvents, CausalBroadcastOptions } from './causal-broadcast.js';
export { CausalBroadcastMachine, create } from './machine.js';
export type { BroadcastOptions } from './machine.js';
export { parseMessage } from './messages.js';
export type { BroadcastMessage, BroadcastMissing, BroadcastSeen, BroadcastValue } from './messages.js';
export { initialState } from './state.js';
export type {
  BroadcastCommand,
  BroadcastOutput,
  BroadcastPeer,
  BroadcastState,
  Delivered,
  Gap,
  Lost,
  Resumed,
} from './state.js';
